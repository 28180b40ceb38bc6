/** The steps of `npm test`. */
import { listTestFiles } from "./test-files.mjs";

/** @typedef {import("./run-phase.mjs").Phase} Phase */

/**
 * Lists the steps of `npm test`. The lists in `parallel` run in parallel, each in order. The smoke tests run last, because
 * they must not compete for the host.
 * @param {string} root
 * @returns {{ parallel: Phase[][], smoke: Phase }}
 */
export function listSteps(root) {
  return {
    parallel: [
      [
        { name: "types", command: ["typescript-native/bin/tsc", "--noEmit"] },
        { name: "format", command: ["oxfmt/bin/oxfmt", "--check"] },
        { name: "lint", command: ["oxlint/bin/oxlint"] },
        { name: "knip", command: ["knip/bin/knip.js", "--no-progress"] },
      ],
      // One process more than a small host has cores, because many tests wait for the disk or for timers.
      [{ name: "unit", files: listTestFiles(root).unit, concurrency: 3, timeoutSeconds: 300, sharesProcesses: true }],
    ],
    smoke: {
      name: "smoke",
      files: ["test/engine/smoke.test.ts", "test/engine/package.test.ts"],
      needs: ["pulumi", "etcd"],
      concurrency: 2,
      timeoutSeconds: 600,
    },
  };
}

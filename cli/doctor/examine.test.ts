import assert from "node:assert/strict";
import { test } from "node:test";
import { Problem } from "../../toolchain/installer/scripts.ts";
import { examineProgram } from "./examine.ts";

test("suggests fixing the environment variable if it names an unusable program", async () => {
  const finding = await examineProgram("etcd 3.6", "npx quorumkit tools", () =>
    Promise.reject(new Problem("Finding etcd", "QUORUMKIT_ETCD is /no, but it fails to run", ["set it", "unset it"])),
  );
  assert.deepEqual(finding, {
    name: "etcd 3.6",
    state: "missing",
    found: "QUORUMKIT_ETCD is /no, but it fails to run",
    fix: "set it, or unset it",
  });
});

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { test } from "node:test";
import { getProcessSettings } from "./tuned-process.ts";

const flags = (...own: string[]) => [
  "--max-semi-space-size=4",
  ...own,
  "--expose-gc",
  "--no-allocation-site-pretenuring",
  "--fast-properties-soft-limit=64",
];
const memory = {
  flags: flags("--heap-growing-percent=30", "--no-maglev", "--no-sparkplug", "--no-short-builtin-calls"),
  environment: { MALLOC_ARENA_MAX: "1", MALLOC_MMAP_THRESHOLD_: "131072" },
  ballastBytes: 0,
};
const gateway = {
  flags: flags(
    "--heap-growing-percent=30",
    "--no-maglev",
    "--no-wasm-tier-up",
    "--no-wasm-dynamic-tiering",
    "--max-inlined-bytecode-size=920",
    "--max-inlined-bytecode-size-cumulative=4000",
    "--max-inlined-bytecode-size-absolute=9200",
    "--external-memory-accounted-in-global-limit",
  ),
  environment: { MALLOC_ARENA_MAX: "2" },
  ballastBytes: 96 * 1024 * 1024,
};
const blobs = {
  flags: flags("--heap-growing-percent=100", "--external-memory-accounted-in-global-limit"),
  environment: { MALLOC_ARENA_MAX: "2" },
  ballastBytes: 0,
};

test("selects the profile of the system, in any config format", () => {
  assert.deepEqual(getProcessSettings([]), memory);
  assert.deepEqual(getProcessSettings(["system: coordinator\n", "node: { id: ollamamax }\n"]), memory);
  assert.deepEqual(getProcessSettings(["# system: ollamamax\nsystem: grape\n"]), memory);
  for (const text of ["node: { id: a }\nsystem: ollamamax\n", "system: 'ollamamax'", '{\n  "system": "ollamamax" }'])
    assert.deepEqual(getProcessSettings([text]), gateway, text);
  assert.deepEqual(getProcessSettings(["node: { id: a }\n", '{"system":"ollamamax"}']), gateway);
  assert.deepEqual(getProcessSettings(["system: ollamamax\n", "system: maif\n"]), blobs);
});

test("responses keep fast properties regardless of when the first full GCs run", () => {
  const script = `
    const answer = () => new http.ServerResponse({ method: "GET", headers: {} });
    for (let n = 0; n < 6; n += 1) answer();
    for (let n = 0; n < 3; n += 1) gc();
    answer();
    console.log(%HasFastProperties(answer()));`;
  const words = [...getProcessSettings([]).flags, "--allow-natives-syntax", "--eval", script];
  assert.equal(execFileSync(process.execPath, words, { encoding: "utf8", env: {} }), "true\n");
});

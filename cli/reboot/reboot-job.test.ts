import assert from "node:assert/strict";
import { test } from "node:test";
import { parseJobStatus } from "./reboot-job.ts";

const bootId = "6c5f1f0e-3c0b-4c55-9d0c-0a6f3f1b2c4d";

test("a host is busy while its job runs, while it shuts down, and if systemd does not respond", () => {
  const cases = [
    ["inactive", "running", "idle"],
    ["inactive", "starting", "idle"],
    ["failed", "degraded", "failed"],
    ["active", "running", "busy"],
    ["failed", "stopping", "busy"],
    ["inactive", "stopping", "busy"],
    ["", "", "busy"],
  ];
  for (const [job, system, state] of cases) {
    assert.deepEqual(parseJobStatus(`${bootId}\n${job}\n${system}\n3\n`), { bootId, state, logLines: 3 });
  }
});

test("a missing boot ID is not taken for a new one", () => {
  assert.equal(parseJobStatus("\ninactive\nrunning\n0\n"), "it did not report its boot ID");
});

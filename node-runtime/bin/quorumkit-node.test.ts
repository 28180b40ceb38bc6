import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { version } from "@quorumkit/schema/internal/version.ts";

const program = fileURLToPath(new URL("quorumkit-node.ts", import.meta.url));

test("exits after the command completes, even with open handles", async () => {
  // Simulates a pending connection to an unreachable host.
  const open = "--import=data:text/javascript,setInterval(()=>{},1e6)";
  const { stdout } = await promisify(execFile)(process.execPath, [open, program, "--version"]);
  assert.equal(stdout, `${version}\n`);
});

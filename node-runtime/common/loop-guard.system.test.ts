import assert from "node:assert/strict";
import { test } from "node:test";
import { tryRun } from "../../test/support/command.ts";

test("terminates PID 1 of a container although it cannot be killed from inside", async () => {
  const program = `import { guardEventLoop } from ${JSON.stringify(new URL("loop-guard.ts", import.meta.url))};
    guardEventLoop({ beatMilliseconds: 50, limitMilliseconds: 1000 }); setTimeout(() => { for (;;); }, 300);`;
  const own = ["--pid", "--fork", "--kill-child=KILL", "--mount-proc"];
  const node = [process.execPath, "--input-type=module", "--eval", program];
  const running = tryRun("unshare", [...own, ...node], { timeout: 60_000 });
  await assert.rejects(running, /was ended by SIGTRAP\n[^]*the event loop has been blocked for 1 s/);
});

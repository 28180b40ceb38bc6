import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { test } from "node:test";
import { fileURLToPath } from "node:url";

const guard = fileURLToPath(new URL("loop-guard.ts", import.meta.url));

/** Runs a program under the watchdog with a one-second limit. */
async function run(program: string): Promise<{ ended: unknown[]; said: string }> {
  const start = `import { guardEventLoop } from ${JSON.stringify(guard)};
    guardEventLoop({ beatMilliseconds: 50, limitMilliseconds: 1000 });`;
  const child = spawn(process.execPath, ["--input-type=module", "--eval", start + program]);
  let output = "";
  child.stderr.setEncoding("utf8").on("data", (text: string) => {
    output += text;
  });
  return { ended: await once(child, "close"), said: output };
}

test("kills a process whose event loop stalls, and logs the reason", async () => {
  const { ended, said: output } = await run("setTimeout(() => { for (;;); }, 300);");
  assert.deepEqual(ended, [null, "SIGKILL"]);
  assert.match(output, /the event loop has been blocked for 1 s/);
});

test("lets a process with a responsive event loop exit normally", async () => {
  assert.deepEqual(await run("setTimeout(() => undefined, 2000);"), { ended: [0, null], said: "" });
});

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import process from "node:process";
import { test } from "node:test";
import { capture } from "./process.mjs";

/** Its exit code is the number of SIGINTs that it got. */
const child = `let count = 0;
process.on("SIGINT", () => console.log(++count)).on("SIGTERM", () => process.exit(count));
console.log("ready");
setTimeout(() => {}, 60_000);`;

const parent = `import { runInForeground } from ${JSON.stringify(new URL("process.mjs", import.meta.url))};
process.exitCode = await runInForeground(process.execPath, ["-e", ${JSON.stringify(child)}]);`;

test("says that a command has exceeded its timeout", async () => {
  assert.equal((await capture("sleep", ["60"], { timeout: 10 })).stderr, "sleep did not finish within 0.01 s\n");
});

for (const [target, sign] of [
  ["process", 1],
  ["process group", -1],
]) {
  test(`without a terminal, a SIGINT to the ${target} reaches the command once`, async () => {
    const started = spawn(process.execPath, ["--input-type=module", "-e", parent], { detached: true });
    await once(started.stdout, "data");
    process.kill(sign * started.pid, "SIGINT");
    await once(started.stdout, "data");
    started.kill("SIGTERM");
    assert.deepEqual(await once(started, "close"), [1, null]);
  });
}

import assert from "node:assert/strict";
import { execFileSync, spawnSync } from "node:child_process";
import { test } from "node:test";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { folderFor } from "../../test/support/temporary.ts";
import { getProcessSettings } from "./tuned-process.ts";

test("selects the profile of the system, in any config format", (t) => {
  const folder = folderFor(t);
  const select = (...texts: string[]) =>
    getProcessSettings(
      texts.flatMap((text, index) => {
        const file = join(folder, String(index));
        writeFileSync(file, text);
        return index === 0 ? ["start", "--watch", "-c", file] : [`--config=${file}`];
      }),
    );
  const standard = select();
  const proxy = select("system: ollamamax");
  const blobs = select("system: maif");
  const queue = select("system: coordinator");
  assert.equal(new Set([standard, proxy, blobs, queue]).size, 4);
  assert.equal(select("system: coordinator\n", "node:\n  labels:\n    system: ollamamax\n"), queue);
  assert.equal(select("# system: ollamamax\nsystem: grape\n"), standard);
  assert.equal(select("\uFEFFsystem: 'ollamamax'\r\n", "node: { id: a }\n"), proxy);
  assert.equal(select('{"node":{"id":"a"},"system":"ollamamax"}'), proxy);
  assert.equal(select("system: ollamamax\n", "system: maif\n"), blobs);
  assert.equal(select("[: }", ""), standard);
  assert.equal(getProcessSettings(["start", "--config", join(folder, "missing"), "--config"]), standard);
  for (const { flags } of [proxy, blobs, queue]) execFileSync(process.execPath, [...flags, "--eval", "0"]);
});

test("responses keep fast properties regardless of when the first full GCs run", () => {
  const script = `
    const createResponse = () => new http.ServerResponse({ method: "GET", headers: {} });
    for (let n = 0; n < 6; n += 1) createResponse();
    for (let n = 0; n < 3; n += 1) gc();
    createResponse();
    console.log(%HasFastProperties(createResponse()));`;
  const words = [...getProcessSettings([]).flags, "--expose-gc", "--allow-natives-syntax", "--eval", script];
  assert.equal(execFileSync(process.execPath, words, { encoding: "utf8", env: {} }), "true\n");
});

test(
  "lookups of ten unresponsive names do not delay that of another name",
  { skip: process.platform !== "linux" },
  (t) => {
    // glibc opens this file before it queries DNS for a name without dots, and a FIFO without a writer blocks it.
    const aliases = join(folderFor(t), "aliases");
    execFileSync("mkfifo", [aliases]);
    const script = `
    const exit = (text) => (fs.writeSync(1, text), process.kill(process.pid, "SIGKILL"));
    for (let n = 0; n < 10; n += 1) dns.lookup("unresponsive" + n, () => exit("not blocked"));
    dns.lookup("localhost", () => exit("resolved"));`;
    const env = { ...getProcessSettings([]).environment, HOSTALIASES: aliases };
    const options = { env, encoding: "utf8", timeout: 30_000, killSignal: "SIGKILL" } as const;
    assert.equal(spawnSync(process.execPath, ["--eval", script], options).stdout, "resolved");
  },
);

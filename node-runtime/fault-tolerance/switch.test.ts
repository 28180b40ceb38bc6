import assert from "node:assert/strict";
import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test, type TestContext } from "node:test";
import { LiveConfig } from "../config/live-config.ts";
import { loadConfig } from "../config/load.ts";
import { ConfigError } from "../config/problems.ts";
import { Overrides, switchFaultTolerance } from "./switch.ts";

async function setUp(t: TestContext, texts: readonly string[]) {
  const directory = await mkdtemp(join(tmpdir(), "quorumkit-switch-"));
  t.after(() => rm(directory, { recursive: true, force: true }));
  const files = texts.map((_, number) => join(directory, `${number}.yaml`));
  for (const [number, file] of files.entries()) await writeFile(file, texts[number] ?? "");
  const load = () => loadConfig({ file: files });
  const config = new LiveConfig(await load(), { load, log: { info: () => undefined, error: () => undefined } });
  const overrides = new Overrides();
  config.useOverlay(overrides);
  let notified = 0;
  config.subscribe(() => {
    notified += 1;
  });
  const enabled = () => config.current.faultTolerance.enabled;
  const toggle = (wanted: boolean) => switchFaultTolerance({ config, configFile: files, overrides }, wanted);
  return { files, config, overrides, enabled, toggle, notified: () => notified };
}

const base = "system: coordinator\nnode: { id: node-1 } # mine\n";

test("writes to the last config file and preserves its comments", async (t) => {
  const { files, toggle, enabled } = await setUp(t, [
    base,
    "# the last word\nfault_tolerance:\n  max_retries: 6 # six\n",
  ]);
  const result = await toggle(false);
  assert.deepEqual([result.outcome, enabled()], ["written", false]);
  assert.equal(await readFile(files[0] ?? "", "utf8"), base);
  assert.equal(
    await readFile(files[1] ?? "", "utf8"),
    "# the last word\nfault_tolerance:\n  max_retries: 6 # six\n  enabled: false\n",
  );
  assert.equal((await toggle(false)).outcome, "unchanged");
  assert.equal((await toggle(true)).outcome, "written");
  assert.equal(enabled(), true);
});

test("keeps the switch in memory until the next reload if another change in the file needs a restart", async (t) => {
  const { files, config, toggle, enabled, notified } = await setUp(t, [base]);
  await writeFile(files[0] ?? "", `${base}api: { port: 9999 }\n`);
  const result = await toggle(false);
  assert.ok(result.outcome === "memory");
  assert.match(result.detail, /the reload was rejected: needs a restart: api.port/);
  assert.deepEqual([enabled(), config.configured.faultTolerance.enabled], [false, true]);
  assert.ok(notified() > 0);
  assert.match(await readFile(files[0] ?? "", "utf8"), /enabled: false/);
});

test("keeps the switch in memory and gives the reason if the file is not writable", async (t) => {
  const { files, config, overrides, enabled } = await setUp(t, [base]);
  const replace = () => Promise.reject(Object.assign(new Error("read-only file system"), { code: "EROFS" }));
  const result = await switchFaultTolerance({ config, configFile: files, overrides, replace }, false);
  assert.deepEqual(result, { outcome: "memory", detail: "0.yaml cannot be written (EROFS)" });
  assert.equal(enabled(), false);
  const back = await switchFaultTolerance({ config, configFile: files, overrides, replace }, true);
  assert.deepEqual([back.outcome, enabled(), overrides.enabled], ["memory", true, undefined]);
});

test("rejects a switch that would make the config invalid, and writes nothing", async (t) => {
  const text = `${base}fault_tolerance:\n  enabled: false\n  predictive_detection: { enabled: false }\n`;
  const { files, toggle, enabled } = await setUp(t, [text]);
  await assert.rejects(
    toggle(true),
    (error) =>
      error instanceof ConfigError && /predictive self-healing requires predictive detection/.test(error.message),
  );
  assert.equal(await readFile(files[0] ?? "", "utf8"), text);
  assert.equal(enabled(), false);
});

import assert from "node:assert/strict";
import { mkdir, rename, rm, symlink, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { test, type TestContext } from "node:test";
import { until } from "../cluster/testing/etcd-members.ts";
import { recordingLog, temporaryDirectory } from "../node/testing/in-process-node.ts";
import { LiveConfig } from "./live-config.ts";
import { loadConfig } from "./load.ts";
import { ConfigWatcher, fingerprintContents, getReferencedFiles } from "./watch.ts";

/** Mimics a kubelet ConfigMap mount: files are symlinks into `..data`, which is retargeted atomically. */
class MountedVolume {
  readonly directory: string;
  #version = 0;

  constructor(directory: string) {
    this.directory = directory;
  }

  async swap(files: Readonly<Record<string, string>>): Promise<void> {
    this.#version += 1;
    const name = `..version-${this.#version}`;
    await mkdir(join(this.directory, name), { recursive: true });
    for (const [file, text] of Object.entries(files)) {
      await writeFile(join(this.directory, name, file), text);
      await symlink(join("..data", file), join(this.directory, file)).catch(() => undefined);
    }
    await symlink(name, join(this.directory, "..data-new"));
    await rename(join(this.directory, "..data-new"), join(this.directory, "..data"));
    await rm(join(this.directory, `..version-${this.#version - 1}`), { recursive: true, force: true });
  }
}

const base = "system: coordinator\nnode: { id: node-1 }\n";

async function startWatcher(t: TestContext) {
  const cold = new MountedVolume(await temporaryDirectory(t));
  const hot = new MountedVolume(await temporaryDirectory(t));
  const paths = [join(cold.directory, "node.yaml"), join(hot.directory, "node-1.yaml")];
  const token = join(cold.directory, "token");
  await cold.swap({
    "node.yaml": `${base}security: { admin_token_file: ${token} }\n`,
    token: "the-first-token-of-this-test",
  });
  await hot.swap({ "node-1.yaml": "{}" });
  const { log, records } = recordingLog();
  const load = () => loadConfig({ file: paths });
  const live = new LiveConfig(await load(), { log, load });
  const files = () => [...paths, ...getReferencedFiles(live.current)];
  let reloads = 0;
  const watch = new ConfigWatcher({
    files,
    content: await fingerprintContents(files()),
    reload: (steady) =>
      live.reloadIf(async () => {
        const counts = await steady();
        if (counts) reloads += 1;
        return counts;
      }),
    onError: (error) => {
      log.error({ err: error }, "watch failed");
    },
    intervalMilliseconds: 20,
    settleMilliseconds: 10,
  });
  t.after(() => watch.close());
  const output = (message: string) => records.filter(({ msg }) => msg === message).length;
  return { cold, hot, live, token, said: output, reloads: () => reloads };
}

test("reloads after a volume swap, but not if the content is unchanged", async (t) => {
  const { hot, live, reloads } = await startWatcher(t);
  await hot.swap({ "node-1.yaml": "monitoring: { log_level: debug }\n" });
  await until(() => live.generation === 2);
  assert.equal(live.current.monitoring.logLevel, "debug");
  await hot.swap({ "node-1.yaml": "monitoring: { log_level: debug }\n" });
  await hot.swap({ "node-1.yaml": "monitoring: { log_level: warn }\n" });
  await until(() => live.generation === 3);
  assert.equal(reloads(), 2);
});

test("rejects an inapplicable change once and applies the next valid one", async (t) => {
  const { hot, live, said: output, reloads } = await startWatcher(t);
  await hot.swap({ "node-1.yaml": "api: { port: 8099 }\n" });
  await until(() => live.lastReload?.ok === false);
  assert.match(live.lastReload?.error ?? "", /needs a restart: api\.port/);
  await hot.swap({ "node-1.yaml": "api: { port: 8099 }\n" });
  await hot.swap({ "node-1.yaml": "monitoring: { log_level: }}\n" });
  await until(() => live.lastReload?.error?.includes("not valid") === true);
  assert.equal(live.generation, 1);
  assert.equal(output("config reload rejected"), reloads());
  await hot.swap({ "node-1.yaml": "{}" });
  await until(() => live.lastReload?.ok === true);
  assert.equal(live.generation, 1);
});

test("also reloads the files that the config references", async (t) => {
  const { cold, live, token } = await startWatcher(t);
  assert.equal(live.credentials.adminToken, "the-first-token-of-this-test");
  await cold.swap({
    "node.yaml": `${base}security: { admin_token_file: ${token} }\n`,
    token: "the-second-token-of-this-test",
  });
  await until(() => live.credentials.adminToken === "the-second-token-of-this-test");
  assert.equal(live.generation, 1);
});

test("picks up a change that happens during a read", async (t) => {
  const volume = new MountedVolume(await temporaryDirectory(t));
  const path = join(volume.directory, "node.yaml");
  await volume.swap({ "node.yaml": base });
  const { log } = recordingLog();
  let after: (() => Promise<void>) | undefined = () =>
    volume.swap({ "node.yaml": `${base}monitoring: { log_level: error }\n` });
  const load = async () => {
    const loaded = await loadConfig({ file: path });
    const change = after;
    after = undefined;
    await change?.();
    return loaded;
  };
  const live = new LiveConfig(await loadConfig({ file: path }), { log, load });
  const watch = new ConfigWatcher({
    files: () => [path],
    content: await fingerprintContents([path]),
    reload: (steady) => live.reloadIf(steady),
    onError: () => undefined,
    intervalMilliseconds: 20,
    settleMilliseconds: 10,
  });
  t.after(() => watch.close());
  await volume.swap({ "node.yaml": `${base}monitoring: { log_level: debug }\n` });
  await until(() => live.lastReload !== null);
  assert.equal(live.current.monitoring.logLevel, "error");
  assert.equal(live.generation, 2, "what was replaced meanwhile is never taken over");
});

/** Partial contents that a reload may see during an in-place write. */
const halfWritten = { "can't be run": "", "could be run": base };

for (const [kind, half] of Object.entries(halfWritten)) {
  test(`applies a file only once it is complete, if the partial content read during the write ${kind}`, async (t) => {
    const path = join(await temporaryDirectory(t), "node.yaml");
    const withLevel = (level: string) => `${base}monitoring: { log_level: ${level} }\n`;
    await writeFile(path, withLevel("warn"));
    const { log, records } = recordingLog();
    let disturbed = false;
    const load = async () => {
      if (disturbed) return loadConfig({ file: path });
      disturbed = true;
      await writeFile(path, half);
      return loadConfig({ file: path }).finally(() => writeFile(path, withLevel("debug")));
    };
    const live = new LiveConfig(await loadConfig({ file: path }), { log, load });
    const content = await fingerprintContents([path]);
    // Same as the final content: content that was never applied still counts as a change.
    await writeFile(path, withLevel("debug"));
    const watch = new ConfigWatcher({
      files: () => [path],
      content,
      reload: (steady) => live.reloadIf(steady),
      onError: () => undefined,
      intervalMilliseconds: 20,
      settleMilliseconds: 10,
    });
    t.after(() => watch.close());
    await until(() => live.lastReload !== null);
    assert.equal(live.current.monitoring.logLevel, "debug");
    assert.deepEqual(
      records.map(({ msg }) => msg),
      ["config reloaded"],
    );
  });
}

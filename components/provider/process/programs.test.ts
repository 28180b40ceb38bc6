import assert from "node:assert/strict";
import { mkdtemp, readFile, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, beforeEach, test } from "node:test";
import { readNodeConfig, type NodeConfig } from "@quorumkit/schema";
import { Problem } from "../../../toolchain/installer/scripts.ts";
import { providePrograms } from "./programs.ts";

const directory = await mkdtemp(join(tmpdir(), "quorumkit-programs-"));
const context = { log: () => Promise.resolve(), signal: new AbortController().signal };
let requested: (string | undefined)[];

const providers = {
  etcd: ({ before }: { before?: string | undefined } = {}) => {
    requested.push(before);
    return Promise.resolve("/cache/etcd");
  },
  engine: (binary: string) => Promise.resolve(`/cache/${binary}`),
};

beforeEach(() => {
  requested = [];
});

after(() => rm(directory, { recursive: true }));

function config(name: string, changes: Record<string, unknown> = {}): NodeConfig {
  const { value, errors } = readNodeConfig({
    node: { id: name },
    system: "coordinator",
    storage: { data_dir: join(directory, name) },
    ...changes,
  });
  if (value === undefined) throw new Error(JSON.stringify(errors));
  return value;
}

const member = (name: string, consensus: Record<string, unknown> = {}) =>
  config(name, { consensus: { engine: "etcd", ...consensus } });

test("provides nothing for a node that starts no programs", async () => {
  assert.deepEqual(await providePrograms(context, [config("alone")], providers, {}), {});
  assert.deepEqual(requested, []);
});

test("provides etcd for a member and records it in the data directory", async () => {
  const programs = { QUORUMKIT_ETCD: "/cache/etcd" };
  assert.deepEqual(await providePrograms(context, [member("member")], providers, {}), programs);
  assert.equal(await readFile(join(directory, "member", "etcd-program"), "utf8"), "/cache/etcd\n");
  assert.deepEqual(await providePrograms(context, [member("member")], providers, {}), programs);
  assert.deepEqual(requested, [undefined, "/cache/etcd"]);
});

test("provides no etcd if the config or the environment specifies one", async () => {
  const named = member("named", { binary: "/opt/etcd" });
  assert.deepEqual(await providePrograms(context, [named], providers, {}), {});
  assert.deepEqual(await providePrograms(context, [member("named")], providers, { QUORUMKIT_ETCD: "/opt/etcd" }), {});
  assert.deepEqual(requested, []);
  assert.deepEqual(await providePrograms(context, [member("named"), named], providers, {}), {
    QUORUMKIT_ETCD: "/cache/etcd",
  });
});

test("provides a model server that the node manages", async () => {
  const node = config("models", { system: "ollamamax", inference: { model_server: { managed: true } } });
  assert.deepEqual(await providePrograms(context, [node], providers, {}), { QUORUMKIT_OLLAMA: "/cache/ollama" });
  assert.deepEqual(await providePrograms(context, [node], { ...providers, engine: () => undefined }, {}), {});
});

test("serializes nodes, explains a failure and retries for the next node", async () => {
  let running = 0;
  const failing = {
    ...providers,
    etcd: async () => {
      assert.equal(++running, 1);
      await Promise.resolve();
      running--;
      throw new Problem("Getting etcd", "no network", ["install it yourself"]);
    },
  };
  const first = providePrograms(context, [member("a")], failing, {});
  const second = providePrograms(context, [member("b")], failing, {});
  const third = providePrograms(context, [member("c")], providers, {});
  const expected = { message: "Getting etcd failed\n  no network\nWhat to do:\n  - install it yourself" };
  await assert.rejects(first, expected);
  await assert.rejects(second, expected);
  assert.deepEqual(await third, { QUORUMKIT_ETCD: "/cache/etcd" });
});

test("stops waiting on cancellation", async () => {
  const cancellation = new AbortController();
  const endless = { ...providers, etcd: () => new Promise<string>(() => undefined) };
  const result = providePrograms({ ...context, signal: cancellation.signal }, [member("d")], endless, {});
  cancellation.abort();
  await assert.rejects(result, /^Error: cancelled before the node was started/);
});

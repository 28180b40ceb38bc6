import assert from "node:assert/strict";
import { test } from "node:test";
import { nodeProcessInputs } from "../../resources/host/inputs/nodes.ts";
import { locateRuntime } from "../process/programs.ts";
import { nodeProcess } from "../process/handler.ts";
import { toStateOnlyHandlers } from "./state-only.ts";
import type { Context, Properties } from "./handler.ts";

const context: Context = {
  urn: "urn:pulumi:dev::project::quorumkit:host:NodeProcess::node-1",
  log: () => Promise.resolve(),
  signal: new AbortController().signal,
  unknowns: new Set(),
};

const handler = toStateOnlyHandlers(new Map([["node", nodeProcess()]])).get("node");
assert.ok(handler);

/** Inputs of a node that is not running, which any live check would detect. */
const inputs = (level: string): Properties =>
  nodeProcessInputs.parse({
    configFile: "/nowhere/node-1/node.yaml",
    config: { system: "coordinator", node: { id: "node-1" }, monitoring: { log_level: level } },
  });
const recorded = { ...inputs("info"), status: "running", runtimeVersion: locateRuntime(undefined).version };

/** Returns a preview's changes for recorded properties and new inputs. */
async function preview(old: Properties, news: Properties): Promise<[string, unknown][]> {
  assert.deepEqual(await handler?.check?.(context, old, news), []);
  const completed = { ...news, ...(await handler?.completeInputs?.(context, old, news)) };
  const { changes = [] } = (await handler?.diff(context, "id", old, completed)) ?? {};
  return changes.map(({ path }) => [
    path,
    (completed["onChange"] as Properties | undefined)?.[path.split('"')[1] ?? ""],
  ]);
}

test("neither starts nor replaces a node that it cannot inspect", async () => {
  assert.deepEqual(await preview(recorded, inputs("info")), []);
});

test("reports a changed option with its effect", async () => {
  assert.deepEqual(await preview(recorded, inputs("debug")), [
    ["config.monitoring.log_level", undefined],
    ['onChange["monitoring.log_level"]', "hot, reloaded without a restart"],
  ]);
});

test("reports a changed runtime", async () => {
  assert.deepEqual(await preview({ ...recorded, runtimeVersion: "0.0.1" }, inputs("info")), [
    ["runtimeVersion", undefined],
  ]);
});

test("rejects every change", async () => {
  const rejection =
    /QUORUMKIT_PREVIEW_BY_STATE is set, but it is only for previews\. Nothing was changed\. Fix: unset it/;
  await assert.rejects(Promise.resolve(handler.create(context, inputs("info"))), rejection);
  await assert.rejects(Promise.resolve(handler.update(context, "id", recorded, inputs("info"))), rejection);
  await assert.rejects(Promise.resolve(handler.delete(context, "id", recorded)), rejection);
});

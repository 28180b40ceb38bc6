/** Passes the inputs that the shipped stacks register, with their secrets as Pulumi records them, to the provider's checks. */
import assert from "node:assert/strict";
import { test } from "node:test";
import * as pulumi from "@pulumi/pulumi";
import {
  implicitDefaults,
  clusterSpecSchema,
  layer,
  listOptions,
  mapAt,
  nodeConfigSchema,
  valueAt,
  wirePath,
} from "@quorumkit/schema";
import { unwrap as unwrapSchema } from "@quorumkit/schema/internal/kit/walk.ts";
import { ignoredByNode } from "@quorumkit/schema/internal/rules/ignored-options/lookup.ts";
import * as z from "zod";
import { createCluster, fixTarget } from "../../stacks/cluster.ts";
import { KubernetesCluster, type StackArgs } from "../../components/index.ts";
import { argsFromWire } from "../../components/plan/args/wire.ts";
import { listStacks } from "../../components/plan/stack-file/project.ts";
import type { Properties } from "../../components/provider/core/handler.ts";
import { toStateOnlyHandlers } from "../../components/provider/core/state-only.ts";
import { unwrap } from "../../components/provider/core/values.ts";
import { testContext } from "../../components/provider/kubernetes/testing/fake-kubernetes.ts";
import { getRecordedConfig } from "../../components/provider/node/inputs.ts";
import { handlers } from "../../components/provider/registry.ts";
import { readStackCluster } from "../support/stack-files.ts";
import { root } from "../support/toolchain.ts";
import { captureRegistrations } from "./mocks.ts";

interface Resource {
  type: string;
  name: string;
  inputs: Properties;
}

const checkedTypes = /:(?:MembersBefore|NodeProcess|NodeUnit|NodeConfigFile|FixedOptions|ClusterPreflight)$/;
const offlineHandlers = toStateOnlyHandlers(handlers);
const readStack = (stack: string) => readStackCluster(stack, { regions: true });
const listMigrateOptions = (schema: z.ZodType) =>
  listOptions(schema).filter(({ details }) => details.apply === "migrate");

function withOption(wire: Properties, option: string, value: unknown): Properties {
  return layer(wire, mapAt(option.split(".").reduceRight((inner, key) => ({ [key]: inner }), value)));
}

async function register(wire: Properties): Promise<Resource[]> {
  const requests = await captureRegistrations(() => {
    const args = mapAt(argsFromWire(wire));
    // The stacks' program would contact Kubernetes.
    if (mapAt(args, "target")["kind"] !== "kubernetes") return createCluster("cluster", args as unknown as StackArgs);
    fixTarget("cluster", args as unknown as StackArgs);
    const secret =
      args["regions"] === undefined ? {} : { regions: { secret: pulumi.secret("0123456789abcdef".repeat(4)) } };
    return new KubernetesCluster("cluster", layer(args, secret) as unknown as StackArgs);
  });
  return requests
    .filter((request) => checkedTypes.test(request.getType()))
    .map((request) => ({
      type: request.getType(),
      name: request.getName(),
      inputs: unwrap(request.getObject()?.toJavaScript() ?? {}).properties,
    }));
}

/** Returns the provider's rejections or, if there are none, its warnings. */
async function check({ type, inputs }: Resource, olds: Properties | undefined): Promise<string> {
  const { context, lines } = testContext();
  const handler = offlineHandlers.get(type);
  assert.ok(handler?.check);
  const failures = await handler.check(context, olds, inputs);
  if (failures.length === 0) await handler.completeInputs?.(context, olds, inputs);
  return [...failures.map(({ reason }) => reason), ...lines].join("\n");
}

async function checkUpdate(before: Properties, after: Properties): Promise<string> {
  const olds = await register(before);
  const news = await register(after);
  const results = news.map((resource) =>
    check(resource, olds.find(({ type, name }) => type === resource.type && name === resource.name)?.inputs),
  );
  return (await Promise.all(results)).join("");
}

function chooseOtherValue(schema: z.core.$ZodType, current: unknown): unknown {
  const inner = unwrapSchema(schema);
  const candidates = inner instanceof z.ZodEnum ? inner.options : ["other", "other/", "/other", 12_345, true, false];
  return candidates.find((value) => value !== current && z.safeParse(schema, value).success);
}

for (const stack of listStacks(root)) {
  const { mode, here } = mapAt(readStack(stack), "regions");
  // The global stack has no nodes.
  if (mode !== undefined && here === undefined) continue;

  test(`${stack} rejects every migrate option of its nodes, and warns about a shorter retention`, async () => {
    const nodes = (await register(readStack(stack))).filter(({ inputs }) => "config" in inputs);
    assert.notEqual(nodes.length, 0);
    for (const node of nodes) {
      const { type, inputs } = node;
      const config = getRecordedConfig(inputs);
      assert.ok(config);
      // The recorded value is varied, because a different new value could be rejected merely for being invalid.
      const changeFrom = (option: string, value: unknown, base: Properties = {}) =>
        check(node, { ...inputs, config: withOption(layer(base, mapAt(inputs, "config")), option, value) });
      assert.equal(await check(node, inputs), "");
      const deletion = /^warning: this change deletes data: backup\.retention/;
      assert.equal(deletion.test(await changeFrom("backup.retention", "3000d")), config.backup.enabled);
      // The component does not record the options with implicit values, so only this check can report them.
      for (const [option, value, applies] of [
        ["backup.keep.minimum", 100, config.backup.enabled],
        ["tasks.retention.failed_tasks", "300d", config.system === "coordinator"],
        ["artifacts.garbage_collection.undelete_window", "300d", config.system === "maif"],
      ] as const) {
        assert.equal((await changeFrom(option, value)).includes(`deletes data: ${option} is lowered`), applies, option);
      }
      for (const { path, schema } of listMigrateOptions(nodeConfigSchema)) {
        const option = wirePath(path);
        const value = chooseOtherValue(schema, valueAt(config, path) ?? implicitDefaults[path.join(".")]?.(config));
        const base = path[0] === "multiRegion" ? { multi_region: { mode: "standby", region: "a", primary: "a" } } : {};
        const followsService = option === "node.address" && type.endsWith("MembersBefore") && !("elsewhere" in inputs);
        const grows: boolean =
          option === "consensus.engine" && config.system === "grape" && config.cluster.peers.length > 0;
        // The tests of `rejectMigrations` cover the options that a node ignores.
        if (ignoredByNode(config)(path)) continue;
        const result = await changeFrom(option, value, base);
        assert.equal(
          result.includes(`${option} cannot change`),
          !followsService && !grows,
          `${node.name}, ${option}: ${result}`,
        );
      }
    }
  });
}

const production = readStack("prod-us-west");
const replaceInProduction = (from: string, to: string) =>
  mapAt(JSON.parse(JSON.stringify(production).replaceAll(from, to)));
const systemd = withOption(readStack("dev"), "target.single_node.run_on", "systemd");

/** The migrate options that are not in the node config: a spec, and the option's new value or the whole new spec. */
const specChanges: [string, Properties, string | number | Properties][] = [
  ["name", production, "other"],
  ["target.kind", readStack("dev"), "local-cluster"],
  ["target.single_node.run_on", readStack("dev"), "systemd"],
  ["target.single_node.systemd.host", systemd, "other.test"],
  ["target.local_cluster.port_step", readStack("dev-cluster"), 20],
  ["target.kubernetes.namespace", production, "other"],
  ["target.kubernetes.cloud", production, "on_premises"],
  ["model_servers.placement", readStack("ollamamax-compose"), "external"],
  ["model_servers.placement", readStack("ollamamax-kubernetes"), "external"],
  ["regions.mode", production, withOption(readStackCluster("prod-us-west"), "backup.storage.bucket", "backups")],
  ["regions.here", production, "us-east"],
  ["regions.list.[].name", production, replaceInProduction('"us-west"', '"pacific"')],
  ["regions.list.[].provider", production, replaceInProduction('"provider":"aws"', '"provider":"on_premises"')],
  ["regions.list.[].domain", production, replaceInProduction("us-west.internal", "west.internal")],
  [
    "regions.list.[].platform",
    replaceInProduction('"name":"us-west"', '"name":"us-west","platform":"eks"'),
    production,
  ],
];

for (const [option, before, change] of specChanges) {
  test(`rejects a change of ${option}`, async () => {
    const after = typeof change === "object" ? change : withOption(before, option, change);
    assert.match(await checkUpdate(before, after), /cannot change/);
  });
}

/** These are compared with the live Docker host, Kubernetes cluster or AWS resources, and are tested with those checks. */
const checkedLive = [
  "target.single_node.container.docker_host",
  "target.compose.docker_host",
  "target.compose.subnet",
  "target.kubernetes.context",
  "target.kubernetes.storage_class",
  "regions.list.[].machines.region",
];

test("every migrate option of the spec has a check", () => {
  const listNames = (schema: z.ZodType) => listMigrateOptions(schema).map(({ path }) => wirePath(path));
  const covered = [...listNames(nodeConfigSchema), ...specChanges.map(([option]) => option), ...checkedLive];
  assert.deepEqual(
    listNames(clusterSpecSchema).filter((option) => !covered.includes(option)),
    [],
  );
});

test("a cluster without regions can become the primary in standby mode", async () => {
  const single = withOption(readStackCluster("prod-us-west"), "backup.storage.bucket", "coordinator-backups-us-west");
  assert.equal(await checkUpdate(single, production), "");
});

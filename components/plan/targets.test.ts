/** One spec yields byte-identical node configs on every target, except for the declared target options. */
import assert from "node:assert/strict";
import { test } from "node:test";
import {
  canonicalJson,
  nodeConfigSchema,
  readNodeConfig,
  systemNames,
  toWire,
  type Validation,
} from "@quorumkit/schema";
import fc from "fast-check";
import { parse } from "yaml";
import { planCompose } from "../targets/compose/spec.ts";
import { deferredName, type KubernetesObject } from "../targets/kubernetes/object.ts";
import { type KubernetesPlan, planKubernetes, resolveObjects } from "../targets/kubernetes/plan.ts";
import { planHostCluster } from "../targets/hosts/spec.ts";
import { planLocalCluster } from "../targets/local-cluster/spec.ts";
import { planSingleNode } from "../targets/single-node/spec.ts";
import { targetOptions } from "./derive.ts";
import type { PlannedNode } from "./plan.ts";
import { joinSecrets, type WireMap } from "./secrets.ts";

/** Specs that are valid on every target and vary the options that planning reads. */
const anySpecs = fc.record(
  {
    name: fc.constant("orders"),
    system: fc.constantFrom(...systemNames),
    members: fc.constantFrom(1, 3, 5, 7),
    preset: fc.constantFrom("development", "staging", "production", "high-availability"),
    api: fc.record({ port: fc.integer({ min: 10_000, max: 14_999 }) }),
    monitoring: fc.record({ logLevel: fc.constantFrom("debug", "info", "warn", "error") }),
    security: fc.record({ adminToken: fc.stringMatching(/^[A-Za-z0-9]{40}$/), auth: fc.constant({ enabled: true }) }),
    placement: fc.record({ zones: fc.constantFrom([], ["a"], ["a", "b", "c"]), racks: fc.constantFrom([], ["r1"]) }),
    storage: fc.constant({ maxSize: "1GB" }),
    // Kubernetes rejects a backup folder here, because the presets that enable backups have several members.
    backup: fc.constant({ storage: { type: "s3", bucket: "orders-backups" } }),
    modelServers: fc.record({ placement: fc.constantFrom("auto", "beside", "external") }),
    inference: fc.record({
      backends: fc.constantFrom(
        [{ name: "local", url: "http://127.0.0.1:11434", weight: 3, maxConcurrent: 9 }],
        [{ name: "elsewhere", url: "http://10.0.0.9:11434" }],
      ),
    }),
  },
  { requiredKeys: ["name", "system", "members", "api", "security", "backup"] },
);
const specs = anySpecs.map(({ modelServers, ...spec }) => ({
  ...spec,
  ...(modelServers === undefined || spec.system !== "ollamamax" ? {} : { modelServers }),
}));

function unwrap<Plan>({ value, errors }: Validation<Plan>): Plan {
  assert.deepEqual(errors, []);
  assert.ok(value);
  return value;
}

/** Returns the target-independent part of a config, serialized as for checksums. */
function serializeSharedConfig({ config }: PlannedNode): string {
  const wire = structuredClone(toWire(nodeConfigSchema, config)) as WireMap;
  for (const option of targetOptions) remove(wire, option.split("."));
  return canonicalJson(wire);
}

function remove(map: WireMap, [key = "", ...rest]: readonly string[]): void {
  const inner = map[key];
  if (rest.length === 0) Reflect.deleteProperty(map, key);
  else if (typeof inner === "object" && inner !== null) remove(inner as WireMap, rest);
}

test("processes, Compose and Kubernetes give their nodes the same config", () => {
  fc.assert(
    fc.property(specs, (spec) => {
      const on = (kind: string) => ({ ...spec, target: { kind } });
      const processes = unwrap(planLocalCluster(on("local-cluster"), "/state")).plan.nodes;
      const compose = unwrap(planCompose(on("compose"))).plan.nodes;
      const kubernetes = unwrap(planKubernetes(on("kubernetes"))).plan.nodes;
      const ids = processes.map(({ id }) => id);
      for (const nodes of [compose, kubernetes]) {
        assert.deepEqual(
          nodes.map(({ id }) => id),
          ids,
        );
        assert.deepEqual(nodes.map(serializeSharedConfig), processes.map(serializeSharedConfig));
      }
    }),
  );
});

test("hosts give their nodes the same config as processes", () => {
  fc.assert(
    fc.property(specs, ({ placement, ...spec }) => {
      const zones = placement?.zones ?? [];
      const list = Array.from({ length: spec.members }, (_, index) => {
        return { name: String(index + 1), address: `10.0.0.${index + 1}`, zone: zones[index % zones.length] };
      });
      const local = { ...spec, placement: { zones }, target: { kind: "local-cluster" } };
      const processes = unwrap(planLocalCluster(local, "/state")).plan.nodes;
      const hosts = unwrap(planHostCluster({ ...spec, target: { hosts: { list } } })).plan.nodes;
      assert.deepEqual(hosts.map(serializeSharedConfig), processes.map(serializeSharedConfig));
    }),
    { numRuns: 20 },
  );
});

function readPodFile(
  objects: readonly { key: string; manifest: KubernetesObject }[],
  key: string,
  file: string,
): WireMap {
  const { manifest } = objects.find((object) => object.key === key) ?? {};
  const content = (manifest?.["data"] ?? manifest?.["stringData"]) as Record<string, string> | undefined;
  const text = content?.[file];
  assert.ok(text !== undefined, `${key} has no ${file}`);
  return (parse(text) ?? {}) as WireMap;
}

function renderObjects(plan: KubernetesPlan) {
  const names = [...JSON.stringify(plan.objects).matchAll(/"(\$\{quorumkit:[^}"]+\})"/g)];
  const texts = names.flatMap(([, whole = ""]) => deferredName(whole) ?? []).map((name) => [name, `made for ${name}`]);
  const generated = Object.fromEntries(texts) as Record<string, string>;
  return resolveObjects(plan, { "name-key": "a key", ...generated });
}

test("merging a pod's config files yields the planned config", () => {
  fc.assert(
    fc.property(specs, fc.boolean(), (spec, scaled) => {
      const autoscaling = { enabled: scaled && spec.members > 1, minGateways: 1, maxGateways: 3 };
      const plan = unwrap(planKubernetes({ ...spec, autoscaling, target: { kind: "kubernetes" } }));
      const objects = renderObjects(plan);
      for (const { id, config } of plan.plan.nodes) {
        const merged = [
          readPodFile(objects, "secret", "node.yaml"),
          readPodFile(objects, "config", `${id}.yaml`),
          readPodFile(objects, "credentials", "node.yaml"),
        ].reduce(
          (below, above) => joinSecrets({ config: below, secretConfig: above }),
          readPodFile(objects, "config-cold", "node.yaml"),
        );
        const read = unwrap(readNodeConfig(merged));
        assert.equal(
          canonicalJson(toWire(nodeConfigSchema, read)),
          canonicalJson(toWire(nodeConfigSchema, config)),
          id,
        );
      }
    }),
  );
});

test("a target passes storage.database.path to its nodes only if the file would persist and not be shared", () => {
  const onVolume = "/var/lib/quorumkit/a.db";
  const args = (path: string, target: object, members = 1) => ({
    name: "orders",
    system: "coordinator",
    members,
    target,
    storage: { dataDir: "/var/lib/quorumkit", database: { path } },
  });
  const single = (path: string, singleNode: object) => planSingleNode(args(path, { singleNode }), "/state");
  const systemd = { runOn: "systemd", systemd: { host: "orders.example.com" } };
  const summarize = ({ value, warnings }: Validation<{ plan: { nodes: readonly PlannedNode[] } }>): unknown[] => [
    value?.plan.nodes[0]?.config.storage.database.path,
    warnings.some(({ rule }) => rule === "directory-is-usable"),
  ];
  for (const plan of [
    (path: string) => planCompose(args(path, { kind: "compose" })),
    (path: string) => planKubernetes(args(path, { kind: "kubernetes" })),
    (path: string) => single(path, { runOn: "container" }),
    (path: string) => single(path, systemd),
  ]) {
    assert.deepEqual(summarize(plan(onVolume)), [onVolume, false]);
    assert.deepEqual(summarize(plan("/var/lib/quorumkit/../a.db")), [undefined, true]);
    assert.deepEqual(summarize(plan("/tmp/a.db")), [undefined, true]);
  }
  assert.deepEqual(summarize(single("/srv/a.db", {})), ["/srv/a.db", false]);
  assert.deepEqual(summarize(planLocalCluster(args("/srv/a.db", { kind: "local-cluster" }, 3), "/state")), [
    undefined,
    true,
  ]);
});

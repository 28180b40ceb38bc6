/**
 * Evaluates cluster-level rules on the part of a spec that resources reveal: the member and gateway counts, and the config
 * that all nodes share. Pure.
 */
import {
  canonicalJson,
  clusterSpecModel,
  clusterSpecSchema,
  describeProblem,
  nodeConfigModel,
  nodeConfigSchema,
  wirePath,
  type ClusterSpec,
  type NodeConfig,
} from "@quorumkit/schema";
import { configOfResource, type FoundConfig, judgeConfig, partOf } from "../configs/found.ts";
import { kubernetesConfigsOf } from "../configs/kubernetes.ts";
import { isOurs, memberSetsOf, objectsOf, replicasOf } from "../kubernetes/object.ts";
import type { Finding } from "../policy.ts";
import { at, textAt, type Resource } from "../resource.ts";

type ClusterRule = (typeof clusterSpecModel.rules)[number];

/** Fields of a cluster spec that a node config lacks. */
const clusterOnly = ["members", "gateways"] as const;

const known: readonly string[] = [
  ...clusterOnly,
  ...Object.keys(nodeConfigSchema.shape).filter((name) => Object.hasOwn(clusterSpecSchema.shape, name)),
];

/** Returns whether resources reveal every field that a rule reads. */
export function isJudgedByCluster({ reads }: ClusterRule): boolean {
  return reads.every((path) => known.includes(path.split(".")[0] ?? ""));
}

const rules = new Map(clusterSpecModel.rules.filter(isJudgedByCluster).map((rule) => [rule.id, rule]));

/** Rules that also apply to individual nodes. */
const byNodes = new Set<string>(nodeConfigModel.rules.map(({ id }) => id));

/** A cluster as derived from its resources. */
interface SeenCluster {
  members: number;
  gateways: number;
  configs: FoundConfig[];
  /** The resource on which count violations are reported. */
  urn: string;
}

/** Finds the clusters that violate a rule. Violations of individual nodes are left to the node-level check. */
export function brokenByCluster(id: string, resources: readonly Resource[]): Finding[] {
  const rule = rules.get(id);
  if (rule === undefined) return [];
  return clustersOf(resources).flatMap((cluster) => {
    const shared = sharedConfig(rule, cluster);
    if (shared === undefined) return [];
    const { members, gateways, urn } = cluster;
    const whole = rule.check({ ...shared, members, gateways } as ClusterSpec);
    const alone = new Set(
      byNodes.has(id) ? rule.check(shared as ClusterSpec).map((violation) => canonicalJson(violation)) : [],
    );
    return whole
      .filter((violation) => !alone.has(canonicalJson(violation)))
      .map(({ path, message, want }) => {
        const place = wirePath(path.split("."));
        const described = describeProblem({ severity: rule.severity, path: place, message, want, rule: id });
        const [config] = cluster.configs;
        const isNumber = clusterOnly.some((name) => name === path);
        const blamed = isNumber || config === undefined ? undefined : partOf(config, place)?.urn;
        return { urn: blamed ?? urn, message: `${place}: ${described}` };
      });
  });
}

/** Returns the nodes' shared config. Undefined if the fields that the rule reads differ or are unknown. */
function sharedConfig({ reads }: ClusterRule, { configs }: SeenCluster): Partial<NodeConfig> | undefined {
  const fields = reads.filter((path) => !clusterOnly.some((name) => name === path));
  if (fields.length === 0) return {};
  const values = configs.map((config) => judgeConfig(config).value).filter((value) => value !== undefined);
  const [first] = values;
  if (first === undefined || values.length < configs.length) return undefined;
  if (configs.some(({ unknown }) => unknown.some((place) => fields.some((field) => field.startsWith(place)))))
    return undefined;
  const same = fields.every((field) => {
    const [expected, ...others] = values.map((value) => canonicalJson(at(value, ...field.split(".")) ?? null));
    return others.every((other) => other === expected);
  });
  return same ? first : undefined;
}

function clustersOf(resources: readonly Resource[]): SeenCluster[] {
  return [...kubernetesClustersOf(resources), ...ownClustersOf(resources)];
}

/** Finds one cluster per members' StatefulSet. */
function kubernetesClustersOf(resources: readonly Resource[]): SeenCluster[] {
  const objects = objectsOf(resources);
  const { configs } = kubernetesConfigsOf(resources);
  return memberSetsOf(objects).flatMap(({ set, members }) => {
    if (members === undefined) return [];
    const instance = set.labels["app.kubernetes.io/instance"];
    const gateways = objects
      .filter((object) => object.kind === "StatefulSet" && isOurs(object) && object.namespace === set.namespace)
      .filter(({ labels }) => labels["app.kubernetes.io/instance"] === instance)
      .filter(({ labels }) => labels["app.kubernetes.io/component"] === "gateway")
      .reduce((sum, gateway) => sum + (replicasOf(gateway) ?? 0), 0);
    const own = configs.filter(({ cluster }) => cluster === `${set.namespace}/${instance ?? ""}`);
    return [{ members, gateways, configs: own, urn: set.resource.urn }];
  });
}

/** Finds clusters whose nodes are kit resources: nodes with the same parent and cluster name, plus their listed peers. */
function ownClustersOf(resources: readonly Resource[]): SeenCluster[] {
  const groups = new Map<string, FoundConfig[]>();
  for (const config of resources.map(configOfResource).filter((found) => found !== undefined)) {
    groups.set(config.cluster, [...(groups.get(config.cluster) ?? []), config]);
  }
  return [...groups.values()].flatMap((configs) => {
    const values = configs.map((config) => judgeConfig(config).value).filter((value) => value !== undefined);
    // A node with a join address belongs to a cluster of which this stack has only a part.
    const joins = configs.some(({ wire }) => textAt(wire, "cluster", "join_address") !== undefined);
    const [first] = configs;
    if (joins || first === undefined || values.length < configs.length) return [];
    const roles = new Map(
      values.flatMap(({ node, cluster }) => [
        [node.id, node.role] as const,
        ...cluster.peers.map(({ id, role }) => [id, role] as const),
      ]),
    );
    const count = (role: string) => [...roles.values()].filter((other) => other === role).length;
    return [{ members: count("member"), gateways: count("gateway"), configs, urn: first.parts[0]?.urn ?? "" }];
  });
}

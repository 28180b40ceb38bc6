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
import { groupBy } from "@quorumkit/schema/internal/kit/maps.ts";
import { getResourceConfig, type DiscoveredConfig, validateConfig, findSourcePart } from "../configs/node-configs.ts";
import { findKubernetesConfigs } from "../configs/kubernetes.ts";
import { isKitObject, findMemberSets, listKubernetesObjects, getReplicas } from "../kubernetes/object.ts";
import type { Finding } from "../policy.ts";
import { at, stringAt, type Resource } from "../resource.ts";

type ClusterRule = (typeof clusterSpecModel.rules)[number];

/** Fields of a cluster spec that a node config lacks. */
const clusterOnlyFields = ["members", "gateways"] as const;

const availableFields: readonly string[] = [
  ...clusterOnlyFields,
  ...Object.keys(nodeConfigSchema.shape).filter((name) => Object.hasOwn(clusterSpecSchema.shape, name)),
];

export function canEvaluateFromResources({ reads }: ClusterRule): boolean {
  return reads.every((path) => availableFields.includes(path.split(".")[0] ?? ""));
}

const rules = new Map(clusterSpecModel.rules.filter(canEvaluateFromResources).map((rule) => [rule.id, rule]));

/** Rules that also apply to individual nodes. */
const nodeRuleIds = new Set<string>(nodeConfigModel.rules.map(({ id }) => id));

interface DiscoveredCluster {
  members: number;
  gateways: number;
  configs: DiscoveredConfig[];
  /** The resource on which count violations are reported. */
  urn: string;
}

/** Finds the clusters that violate a rule. Violations of individual nodes are left to the node-level check. */
export function evaluateClusterRule(id: string, resources: readonly Resource[]): Finding[] {
  const rule = rules.get(id);
  if (rule === undefined) return [];
  return findClusters(resources).flatMap((cluster) => {
    const shared = getSharedConfig(rule, cluster);
    if (shared === undefined) return [];
    const { members, gateways, urn } = cluster;
    const clusterViolations = rule.check({ ...shared, members, gateways } as ClusterSpec);
    const nodeViolations = new Set(
      nodeRuleIds.has(id) ? rule.check(shared as ClusterSpec).map((violation) => canonicalJson(violation)) : [],
    );
    return clusterViolations
      .filter((violation) => !nodeViolations.has(canonicalJson(violation)))
      .map(({ path, message, want }) => {
        const optionPath = wirePath(path.split("."));
        const described = describeProblem({ severity: rule.severity, path: optionPath, message, want, rule: id });
        const [config] = cluster.configs;
        const isNumber = clusterOnlyFields.some((name) => name === path);
        const sourceUrn = isNumber || config === undefined ? undefined : findSourcePart(config, optionPath)?.urn;
        return { urn: sourceUrn ?? urn, message: `${optionPath}: ${described}` };
      });
  });
}

/** Returns the nodes' shared config. Undefined if the fields that the rule reads differ or are unknown. */
function getSharedConfig({ reads }: ClusterRule, { configs }: DiscoveredCluster): Partial<NodeConfig> | undefined {
  const fields = reads.filter((path) => !clusterOnlyFields.some((name) => name === path));
  if (fields.length === 0) return {};
  const values = configs.map((config) => validateConfig(config).value).filter((value) => value !== undefined);
  const [first] = values;
  if (first === undefined || values.length < configs.length) return undefined;
  if (configs.some(({ unknown }) => unknown.some((optionPath) => fields.some((field) => field.startsWith(optionPath)))))
    return undefined;
  const same = fields.every((field) => {
    const [expected, ...others] = values.map((value) => canonicalJson(at(value, ...field.split(".")) ?? null));
    return others.every((other) => other === expected);
  });
  return same ? first : undefined;
}

function findClusters(resources: readonly Resource[]): DiscoveredCluster[] {
  return [...findKubernetesClusters(resources), ...findKitResourceClusters(resources)];
}

/** Finds one cluster per members' StatefulSet. */
function findKubernetesClusters(resources: readonly Resource[]): DiscoveredCluster[] {
  const objects = listKubernetesObjects(resources);
  const { configs } = findKubernetesConfigs(resources);
  return findMemberSets(objects).flatMap(({ set, members }) => {
    if (members === undefined) return [];
    const instance = set.labels["app.kubernetes.io/instance"];
    const gateways = objects
      .filter((object) => object.kind === "StatefulSet" && isKitObject(object) && object.namespace === set.namespace)
      .filter(({ labels }) => labels["app.kubernetes.io/instance"] === instance)
      .filter(({ labels }) => labels["app.kubernetes.io/component"] === "gateway")
      .reduce((sum, gateway) => sum + (getReplicas(gateway) ?? 0), 0);
    const clusterConfigs = configs.filter(({ cluster }) => cluster === `${set.namespace}/${instance ?? ""}`);
    return [{ members, gateways, configs: clusterConfigs, urn: set.resource.urn }];
  });
}

/** Finds clusters whose nodes are kit resources: nodes with the same parent and cluster name, plus their listed peers. */
function findKitResourceClusters(resources: readonly Resource[]): DiscoveredCluster[] {
  const nodes = resources.map(getResourceConfig).filter((found) => found !== undefined);
  const groups = groupBy(nodes, ({ cluster }) => cluster);
  return [...groups.values()].flatMap((configs) => {
    const values = configs.map((config) => validateConfig(config).value).filter((value) => value !== undefined);
    // A node with a join address belongs to a cluster of which this stack has only a part.
    const joins = configs.some(({ wire }) => stringAt(wire, "cluster", "join_address") !== undefined);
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

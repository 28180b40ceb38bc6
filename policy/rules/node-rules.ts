/**
 * One policy per node config rule, and one for field validation. They are derived from the schema, so they cannot become
 * stale. Pure.
 */
import { clusterSpecModel, describeProblem, isLoopback, nodeConfigModel, type Problem } from "@quorumkit/schema";
import { getResourceConfig, type DiscoveredConfig, validateConfig, findSourcePart } from "../configs/node-configs.ts";
import { findKubernetesConfigs } from "../configs/kubernetes.ts";
import type { Finding, Policy } from "../policy.ts";
import { at, listAt, type Resource, unknownValue } from "../resource.ts";
import { evaluateClusterRule, canEvaluateFromResources } from "./cluster-rules.ts";

type Rule = (typeof nodeConfigModel.rules)[number] | (typeof clusterSpecModel.rules)[number];

/** The name of the policy for zod's errors in individual fields. */
const fieldPolicyName = "options-in-range";

/** Lists the rules that can be evaluated from resources, without duplicates. */
export function listEnforcedRules(): Rule[] {
  const rules: Rule[] = [...nodeConfigModel.rules, ...clusterSpecModel.rules.filter(canEvaluateFromResources)];
  return [...new Map(rules.map((rule) => [rule.id, rule])).values()];
}

export function createRulePolicies(): Policy[] {
  const ids = new Set<string>(nodeConfigModel.rules.map(({ id }) => id));
  const isFieldError = ({ rule, severity }: Problem) => severity === "error" && !ids.has(rule);
  return [
    {
      name: fieldPolicyName,
      description:
        "Every option in a node config must exist in the schema, have the right type and be within its range.",
      severity: "error",
      each: (resource) => checkResource(resource, isFieldError),
      all: (resources) => [
        ...findKubernetesConfigs(resources).invalidFiles,
        ...checkKubernetesConfigs(resources, isFieldError),
      ],
    },
    ...listEnforcedRules().map(({ id, severity, description }) => ({
      name: id,
      description,
      severity,
      each: (resource: Resource) =>
        dependsOnPorts(id, resource) ? [] : checkResource(resource, (problem) => problem.rule === id),
      all: (resources: readonly Resource[]) => [
        ...resources
          .filter((resource) => dependsOnPorts(id, resource) && !isLoopbackOnly(resource, resources))
          .flatMap((resource) => checkResource(resource, (problem) => problem.rule === id)),
        ...checkKubernetesConfigs(resources, (problem) => problem.rule === id),
        ...evaluateClusterRule(id, resources),
      ],
    })),
  ];
}

/** A node in a container listens on all its addresses, so the published ports determine who can reach it. */
function dependsOnPorts(rule: string, { type }: Resource): boolean {
  return rule.startsWith("reachable-api-") && type === "quorumkit:host:NodeConfigFile";
}

/** Returns whether a component has containers, none of which is known to publish a port beyond localhost. */
function isLoopbackOnly({ parent }: Resource, resources: readonly Resource[]): boolean {
  const containers = resources.filter(
    (other) => other.parent === parent && other.type === "docker:index/container:Container",
  );
  const addresses = containers.flatMap(({ props }) => listAt(props, "ports")).map((port) => at(port, "ip"));
  return (
    containers.length > 0 && addresses.every((ip) => ip === unknownValue || (typeof ip === "string" && isLoopback(ip)))
  );
}

function checkResource(resource: Resource, isRelevant: (problem: Problem) => boolean): Finding[] {
  const config = getResourceConfig(resource);
  return config === undefined ? [] : collectFindings([config], isRelevant);
}

function checkKubernetesConfigs(resources: readonly Resource[], isRelevant: (problem: Problem) => boolean): Finding[] {
  return collectFindings(findKubernetesConfigs(resources).configs, isRelevant);
}

/** Merges the same problem in several nodes into one finding if it originates from one resource. */
function collectFindings(configs: readonly DiscoveredConfig[], isRelevant: (problem: Problem) => boolean): Finding[] {
  const findings = new Map<string, { urn: string; text: string; locations: Set<string>; nodes: Set<string> }>();
  for (const config of configs) {
    for (const problem of validateConfig(config).problems.filter(isRelevant)) {
      const { urn = "", title = "", file = "" } = findSourcePart(config, problem.path) ?? {};
      const text = formatProblem(problem);
      const key = JSON.stringify([urn, text]);
      const finding = findings.get(key) ?? { urn, text, locations: new Set([title]), nodes: new Set() };
      finding.locations.add(file);
      finding.nodes.add(config.node);
      findings.set(key, finding);
    }
  }
  return [...findings.values()].map(({ urn, text, locations, nodes }) => {
    const location = [...locations].filter((source) => source !== "").join(", ");
    const subject = `${nodes.size === 1 ? "node" : "nodes"} ${[...nodes].join(", ")}`;
    return { urn, message: `${subject}${location === "" ? "" : ` (${location})`}: ${text}` };
  });
}

function formatProblem(problem: Problem): string {
  const text = describeProblem(problem);
  return text.includes(problem.path) ? text : `${problem.path}: ${text}`;
}

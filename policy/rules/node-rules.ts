/**
 * A policy for each rule of a node config, and one for its fields. Made from the schema, so that they are never older than
 * it. Pure.
 */
import { clusterSpecModel, describeProblem, nodeConfigModel, type Problem } from "@quorumkit/schema";
import { configOfResource, type FoundConfig, judgeConfig, kubernetesConfigsOf, partOf } from "../configs/found.ts";
import type { Finding, Policy } from "../policy.ts";
import type { Resource } from "../resource.ts";
import { brokenByCluster, isJudgedByCluster } from "./cluster-rules.ts";

type Rule = (typeof nodeConfigModel.rules)[number] | (typeof clusterSpecModel.rules)[number];

/** Name of the policy for what zod finds in single fields. */
const fieldPolicy = "options-in-range";

/** The rules that resources tell enough for, each once. */
export function judgedRules(): Rule[] {
  const rules: Rule[] = [...nodeConfigModel.rules, ...clusterSpecModel.rules.filter(isJudgedByCluster)];
  return [...new Map(rules.map((rule) => [rule.id, rule])).values()];
}

/** The policies. */
export function rulePolicies(): Policy[] {
  const ids = new Set<string>(nodeConfigModel.rules.map(({ id }) => id));
  const isOfField = ({ rule, severity }: Problem) => severity === "error" && !ids.has(rule);
  return [
    {
      name: fieldPolicy,
      description: "Every option of a node config is known, has its type and is in its range (the schema).",
      severity: "error",
      each: (resource) => findingsOf(resource, isOfField),
      all: (resources) => [...kubernetesConfigsOf(resources).bad, ...findingsOfAll(resources, isOfField)],
    },
    ...judgedRules().map(({ id, severity, description }) => ({
      name: id,
      description,
      severity,
      each: (resource: Resource) => findingsOf(resource, (problem) => problem.rule === id),
      all: (resources: readonly Resource[]) => [
        ...findingsOfAll(resources, (problem) => problem.rule === id),
        ...brokenByCluster(id, resources),
      ],
    })),
  ];
}

function findingsOf(resource: Resource, concerns: (problem: Problem) => boolean): Finding[] {
  const config = configOfResource(resource);
  return config === undefined ? [] : together([config], concerns);
}

function findingsOfAll(resources: readonly Resource[], concerns: (problem: Problem) => boolean): Finding[] {
  return together(kubernetesConfigsOf(resources).configs, concerns);
}

/** The same problem of several nodes is one finding where it comes from one resource. */
function together(configs: readonly FoundConfig[], concerns: (problem: Problem) => boolean): Finding[] {
  const findings = new Map<string, { urn: string; text: string; places: Set<string>; nodes: Set<string> }>();
  for (const config of configs) {
    for (const problem of judgeConfig(config).problems.filter(concerns)) {
      const { urn = "", title = "", file = "" } = partOf(config, problem.path) ?? {};
      const text = describe(problem);
      const key = JSON.stringify([urn, text]);
      const finding = findings.get(key) ?? { urn, text, places: new Set([title]), nodes: new Set() };
      finding.places.add(file);
      finding.nodes.add(config.node);
      findings.set(key, finding);
    }
  }
  return [...findings.values()].map(({ urn, text, places, nodes }) => {
    const where = [...places].filter((place) => place !== "").join(", ");
    const who = `${nodes.size === 1 ? "node" : "nodes"} ${[...nodes].join(", ")}`;
    return { urn, message: `${who}${where === "" ? "" : ` (${where})`}: ${text}` };
  });
}

function describe(problem: Problem): string {
  const text = describeProblem(problem);
  return text.includes(problem.path) ? text : `${problem.path}: ${text}`;
}

/** Evaluates the effect of a change on clusters. Pure, and independent of the source: Pulumi or stack files. */
import { planRollout, type RolloutMember, type RolloutStep } from "@quorumkit/schema/internal/rollout.ts";
import { decideStop, type MemberView } from "@quorumkit/schema/internal/stop-rule.ts";
import type { Apply } from "@quorumkit/schema";
import { unknownFindings, type Finding, type OptionChange } from "./report.ts";

export interface NodeOption extends Omit<OptionChange, "nodes"> {
  apply: Apply;
}

export interface NodeChange {
  id: string;
  /** Whether it is a voting member. Gateways are not. */
  member: boolean;
  outcome: "stays" | "reloads" | "restarts" | "starts" | "leaves" | "unmanaged" | "unknown";
  options: readonly NodeOption[];
  /** The restart reason other than its options, or why the effect is unknown: `the runtime version changes`. */
  cause?: string | undefined;
}

/** A cluster with all its nodes, in update order. */
export interface ClusterChange {
  name: string;
  nodes: readonly NodeChange[];
  /** Whether its members are the pods of a StatefulSet. */
  kubernetes?: boolean;
  /** Whether several members are deleted before the first is recreated. */
  simultaneous?: boolean;
}

export interface ClusterEvaluation {
  findings: Finding[];
  options: OptionChange[];
  order: string[];
  warnings: string[];
}

/** Clients that do not use a load balancer depend on these options. */
const addressOptions = ["api.port", "api.tls_port", "api.tls.enabled", "node.address"];

/** On Kubernetes, Services and network policies repeat these. */
const routedOptions = [...addressOptions, "consensus.peer_port"];

const goals: Partial<Record<NodeChange["outcome"], RolloutMember["goal"]>> = { restarts: "restart", leaves: "remove" };

export function evaluateClusters(clusters: readonly ClusterChange[]): ClusterEvaluation {
  const options = clusters.flatMap(({ nodes }) => mergeOptions(nodes));
  const moved = [...new Set(options.map(({ option }) => option).filter((name) => addressOptions.includes(name)))];
  return {
    findings: clusters.flatMap(evaluateNodes),
    options,
    order: clusters.flatMap(describeOrder),
    warnings:
      moved.length === 0
        ? []
        : [`Update any clients that connect directly to nodes, because of the change to ${formatList(moved)}.`],
  };
}

function evaluateNodes(cluster: ClusterChange): Finding[] {
  const { name, nodes } = cluster;
  const byOutcome = Object.groupBy(nodes, ({ outcome }) => outcome);
  const before = nodes.filter(({ outcome }) => outcome !== "starts");
  const hot = (some: readonly NodeChange[], one: string, several: string): Finding[] =>
    some.length === 0 ? [] : [{ verdict: "hot", reason: `${formatIds(some)} ${verb(some, one, several)}.` }];
  const { starts: joining = [], leaves: leaving = [], restarts: restarting = [], reloads: reloading = [] } = byOutcome;
  if (before.length === 0) {
    return hot(joining, "starts", "start").map(({ verdict, reason }) => ({
      verdict,
      reason: `Cluster ${name} is new: ${reason}`,
    }));
  }
  if (leaving.length === before.length) {
    const how = joining.length === 0 ? "will be destroyed" : "will have all of its nodes replaced with new ones";
    return [{ verdict: joining.length === 0 ? "interrupts-writes" : "unknown", reason: `Cluster ${name} ${how}.` }];
  }
  const changed = [...new Set(reloading.flatMap(({ options }) => options.map(({ option }) => option)))];
  const reload = `Nodes reload ${changed.length > 0 ? formatList(changed) : "their config"} without a restart.`;
  const unknown = Map.groupBy(byOutcome.unknown ?? [], ({ cause }) => cause);
  return [
    ...unknownFindings(
      [...unknown].map(([cause, some]) => `The effect on ${formatIds(some)} is unknown: ${cause ?? ""}.`),
    ),
    ...(restarting.length > 0 ? [evaluateRestarts(restarting, before, cluster)] : []),
    ...hot(joining, "joins", "join"),
    ...hot(leaving, "leaves", "leave"),
    ...hot(
      byOutcome.unmanaged ?? [],
      "is only removed from the state, and keeps running unmanaged",
      "are only removed from the state, and keep running unmanaged",
    ),
    ...(reloading.length > 0 && restarting.length === 0 ? [{ verdict: "hot" as const, reason: reload }] : []),
  ];
}

function evaluateRestarts(
  restarting: readonly NodeChange[],
  before: readonly NodeChange[],
  { kubernetes = false, simultaneous = false }: ClusterChange,
): Finding {
  const members = before.filter(({ member }) => member);
  const options = restarting.flatMap((node) => node.options).filter(({ apply }) => apply !== "hot");
  const names = [...new Set(options.map(({ option }) => option))];
  const causes = [
    ...(names.length === 0 ? [] : [`${formatList(names)} ${names.length === 1 ? "changes" : "change"}`]),
    ...new Set(restarting.flatMap((node) => node.cause ?? [])),
  ];
  const cause =
    causes.length === 0 ? "the running nodes differ from the declared configuration" : causes.join(", and ");
  const voting = restarting.filter(({ member }) => member);
  if (voting.length > 0 && members.length === 1) {
    return {
      verdict: "interrupts-writes",
      reason: `${formatIds(voting)} is the only member, so the cluster is unavailable while it restarts. Cause: ${cause}.`,
    };
  }
  const healthy = members.map(({ id }): MemberView => ({ id, voter: true, state: "ready" }));
  if (voting.some(({ id }) => !decideStop(healthy, [id], "planned").allowed)) {
    return {
      verdict: "refused",
      reason: `The change requires a restart, but restarting one of ${members.length} members would lose the quorum. Cause: ${cause}.`,
    };
  }
  if (simultaneous) {
    return {
      verdict: "interrupts-writes",
      reason: `${formatIds(voting)} are stopped at the same time. Cause: ${cause}.`,
    };
  }
  const ports = kubernetes ? names.filter((option) => routedOptions.includes(option)) : [];
  if (ports.length > 0) {
    const reason = `Services and network policies switch to the new ${formatList(ports)} first, so requests fail until the pods have restarted.`;
    return { verdict: "interrupts-writes", reason };
  }
  const together = options.filter(({ apply }) => apply === "restart").map(({ option }) => option);
  if (together.length > 0) {
    return {
      verdict: "restarts-nodes",
      reason: `All nodes must agree on ${formatList([...new Set(together)])}, so requests may fail until the last node has restarted.`,
    };
  }
  return {
    verdict: "rolls-nodes",
    reason: `${formatIds(restarting)} ${verb(restarting, "restarts", "restart one at a time")} while the other nodes keep serving. Cause: ${cause}.`,
  };
}

/** Merges identical option changes on several nodes into one entry. */
function mergeOptions(nodes: readonly NodeChange[]): OptionChange[] {
  const merged = new Map<string, OptionChange>();
  for (const { id, options } of nodes) {
    for (const { option, before, after, effect } of options) {
      const key = JSON.stringify([option, before, after, effect]);
      const known = merged.get(key);
      if (known === undefined) merged.set(key, { option, before, after, effect, nodes: [id] });
      else known.nodes.push(id);
    }
  }
  return [...merged.values()].sort((one, other) => one.option.localeCompare(other.option));
}

/** Returns the steps of the rollout for healthy members. The state does not record which one is the leader. */
function describeOrder({ nodes, kubernetes = false, simultaneous = false }: ClusterChange): string[] {
  if (simultaneous) return [];
  const members = nodes.map(({ id, outcome }): RolloutMember => {
    const isMember = outcome !== "starts";
    return { id, isMember, voter: isMember, state: "ready", goal: goals[outcome] ?? "keep" };
  });
  const steps = planRollout({ members, leader: undefined, isStatefulSet: kubernetes });
  const restarts = steps.filter(
    ({ action, id }) => action === "restart" && nodes.some((node) => node.id === id && node.member),
  );
  const describe = (step: RolloutStep): string[] => {
    if (step.action === "add") return [`${step.id} starts`];
    if (step.action === "remove") return [`${step.id} leaves the cluster and stops`];
    if (!kubernetes)
      return [
        `${step.id}${restarts.length > 1 && step === restarts.at(-1) ? " (the leader at that point)" : ""} restarts`,
      ];
    if (restarts.length < 2 || step !== restarts[0]) return [];
    return [`the followers among ${formatIds(restarts)} restart, in that order`, "the leader restarts"];
  };
  const reloads = kubernetes ? [] : nodes.filter(({ outcome }) => outcome === "reloads");
  const lines = [...reloads.map(({ id }) => `${id} reloads its config`), ...steps.flatMap(describe)];
  return lines.length > 1 ? lines : [];
}

function formatIds(nodes: readonly { id: string }[]): string {
  return formatList(nodes.map(({ id }) => id));
}

function verb(nodes: readonly NodeChange[], one: string, several: string): string {
  return nodes.length === 1 ? one : several;
}

/** Formats `a, b and c`. Truncates long lists. */
export function formatList(names: readonly string[], max = 5): string {
  if (names.length > max) return `${names.slice(0, max).join(", ")} and ${names.length - max} more`;
  return names.length < 2 ? names.join("") : `${names.slice(0, -1).join(", ")} and ${names.at(-1) ?? ""}`;
}

/** Uses the failure planner to check that production clusters tolerate the loss of a zone. Pure. */
import { type ClusterSpec, clusterSpecSchema, isMap, readClusterArgs } from "@quorumkit/schema";
import { planLosses, getIntolerableZoneLosses } from "@quorumkit/components/internal/plan/planner/planner.ts";
import { describeLossSubject } from "@quorumkit/components/internal/plan/planner/table.ts";
import type { Finding, Policy } from "./policy.ts";
import { at, containsUnknown, type Resource } from "./resource.ts";

/** The kit's components, whose inputs are their spec. */
const targets: Readonly<Record<string, ClusterSpec["target"]["kind"]>> = {
  "quorumkit:single-node:SingleNode": "single-node",
  "quorumkit:local-cluster:LocalCluster": "local-cluster",
  "quorumkit:compose:ComposeCluster": "compose",
  "quorumkit:kubernetes:KubernetesCluster": "kubernetes",
  "quorumkit:hosts:HostCluster": "hosts",
};

/** Specs without a mode passed before the planner existed, so their policy is only advisory. */
export const zonePolicies: readonly Policy[] = [
  {
    name: "production-regions-bear-a-zone",
    description:
      "A cluster with preset production and regions.mode must survive the loss of any zone without interrupting or losing writes.",
    severity: "error",
    each: (resource) => (at(resource.props, "regions", "mode") === undefined ? [] : checkZoneLoss(resource)),
  },
  {
    name: "production-bears-a-zone",
    description:
      "A cluster with preset production and no regions.mode should survive the loss of any zone without interrupting or losing writes.",
    severity: "warning",
    each: (resource) => (at(resource.props, "regions", "mode") === undefined ? checkZoneLoss(resource) : []),
  },
];

function checkZoneLoss({ type, urn, props }: Resource): Finding[] {
  const kind = targets[type];
  if (kind === undefined || props["preset"] !== "production") return [];
  const spec = parseSpec(props, kind);
  const intolerable = spec === undefined ? [] : getIntolerableZoneLosses(planLosses(spec, kind));
  const [first] = intolerable;
  if (first === undefined) return [];
  const zones = kind === "hosts" ? "target.hosts.list" : "placement.zones";
  const option = spec?.regions.mode === undefined ? zones : "regions.list[].zones of each region";
  const fix = `at least three members${kind === "kubernetes" || kind === "hosts" ? "" : " on Kubernetes"}, and three zones in ${option}`;
  const message = `this production cluster does not tolerate the loss of ${describeLossSubject(first.kind, intolerable)} (writes: ${first.writes}; data: ${first.data}); use ${fix}`;
  return [{ urn, message }];
}

/** The fields that the planner reads. */
const plannerInputs = ["name", "system", "preset", "size", "members", "placement", "regions"];

/** Returns undefined if a planner input is still unknown, or if the component itself rejects the spec. */
function parseSpec(props: Resource["props"], kind: ClusterSpec["target"]["kind"]): ClusterSpec | undefined {
  const args = Object.fromEntries(Object.entries(props).filter(([key]) => Object.hasOwn(clusterSpecSchema.shape, key)));
  const regions = isMap(args["regions"]) ? { ...args["regions"], secret: undefined } : args["regions"];
  if (plannerInputs.some((key) => containsUnknown(key === "regions" ? regions : args[key]))) return undefined;
  if (kind === "hosts" && containsUnknown(at(args, "target", "hosts", "list"))) return undefined;
  return readClusterArgs(withoutUnknown(args), kind === "hosts" ? kind : undefined).value;
}

/** Drops unknown values, so that defaults apply. */
function withoutUnknown(value: unknown): unknown {
  if (!isMap(value)) return value;
  const known = Object.entries(value).filter(([, item]) => isMap(item) || !containsUnknown(item));
  return Object.fromEntries(known.map(([key, item]) => [key, withoutUnknown(item)]));
}

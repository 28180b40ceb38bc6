/** Validates and plans the args of a HostCluster. Reports all errors at once, and warnings separately. Pure. */
import type * as pulumi from "@pulumi/pulumi";
import { alertInputOf } from "@quorumkit/alerts";
import { customRuleProblems } from "@quorumkit/alerts/internal/alert-rules.ts";
import { type ClusterSpec, isLoopback, readClusterArgs, type Validation } from "@quorumkit/schema";
import type { ClusterArgs, TargetArgs, TargetHostsArgs, TargetHostsListItemArgs } from "../../generated/args.ts";
import type { Override } from "../../plan/args/overrides.ts";
import { clusterProblems, configProblems } from "../../plan/clustered.ts";
import { fileInDataDirectory, withUsableDirectories } from "../../plan/optional-directories.ts";
import { type Plan, planCluster, type PlannedNode } from "../../plan/plan.ts";
import { sidecarProblems } from "../../plan/sidecar-problems.ts";
import { privateTmpWarnings } from "../../plan/unit-sandbox.ts";
import { type FirewallKind, planFirewallUnit } from "./firewall.ts";
import { openPortWarnings } from "./listeners.ts";
import { getNodeId, type Host, hostsPlacement } from "./nodes.ts";
import { hostProblems, portProblems } from "./problems.ts";
import {
  type HostPort,
  listServiceKinds,
  type PlannedUnit,
  planServiceUnit,
  type ServiceKind,
  serviceKinds,
} from "./services.ts";

/** Children whose args can be overridden. An override of `unit` applies to every node, and that of a service to all its hosts. */
export const childNames = [
  ...serviceKinds,
  "token",
  "admin-token",
  "backup-password",
  "password",
  "certificates",
  "leader",
  "unit",
  "members",
  "firewall",
  "firewall-peers",
] as const;

/** The name of a child. */
export type ChildName = (typeof childNames)[number];

/** The spec of a cluster on Linux hosts, and overrides for its resources. */
export interface HostClusterArgs extends Omit<ClusterArgs, "target"> {
  /** Where the cluster runs. Only `address` and `sshHost` of the hosts, and `hosts.jumpHost`, may be Outputs. */
  target?: Omit<TargetArgs, "hosts"> & {
    hosts?: Omit<TargetHostsArgs, "list" | "jumpHost"> & {
      list?: (Omit<TargetHostsListItemArgs, "address" | "sshHost"> & {
        address: pulumi.Input<string>;
        sshHost?: pulumi.Input<string>;
      })[];
      jumpHost?: pulumi.Input<string>;
    };
  };
  /** Overrides for the arguments of child resources, by child name. In a stack file, use `quorumkit:overrides`. */
  overrides?: Partial<Record<ChildName, Override>>;
  /** The directory of the node runtime package. Default: the runtime that is installed in the project. */
  runtime?: pulumi.Input<string>;
}

export interface PlannedHost extends Host {
  node: PlannedNode | undefined;
  units: Partial<Record<ServiceKind | FirewallKind, PlannedUnit>>;
  ports: HostPort[];
}

export interface HostClusterPlan {
  spec: ClusterSpec;
  plan: Plan;
  hosts: PlannedHost[];
}

/** Validates the args (camelCase, all Outputs resolved) and plans the units of every host. */
export function planHostCluster(args: Readonly<Record<string, unknown>>): Validation<HostClusterPlan> {
  const { value: spec, errors, warnings } = withUsableDirectories(readClusterArgs(args, "hosts"), fileInDataDirectory);
  if (spec === undefined) return { value: undefined, errors, warnings };
  const problems = [
    ...errors,
    ...hostProblems(spec),
    ...clusterProblems(spec),
    ...sidecarProblems(spec),
    ...customRuleProblems(alertInputOf(spec)),
  ];
  if (problems.length > 0) return { value: undefined, errors: problems, warnings };
  const plan = planCluster(spec, hostsPlacement(spec));
  const hosts = spec.target.hosts.list.map((host) => planHost(spec, plan, host));
  const further = [...configProblems(plan), ...hosts.flatMap((host) => portProblems(host, host.ports))];
  if (further.length > 0) return { value: undefined, errors: further, warnings };
  const value = { spec, plan, hosts };
  return { value, errors: [], warnings: [...warnings, ...privateTmpWarnings(spec), ...openPortWarnings(value)] };
}

function planHost(spec: ClusterSpec, plan: Plan, host: Host): PlannedHost {
  const node = plan.nodes.find(({ id }) => id === getNodeId(spec, host));
  const services = listServiceKinds(spec, host).map((kind) => [kind, planServiceUnit(spec, plan, host, kind)] as const);
  const nodePorts = (node?.endpoints ?? []).map(({ purpose, host: bound, port, option, engine }): HostPort => {
    // Clients that reached a node directly would bypass the load balancer's limits and access rules.
    const isPublic = purpose.startsWith("api") && !spec.loadBalancer.enabled;
    const reach = isLoopback(bound) ? "loopback" : isPublic ? "public" : "private";
    return {
      what: purpose.replace("engine-", `${engine?.name ?? ""} `),
      host: bound,
      port,
      udp: engine?.udp ?? false,
      option,
      reach,
    };
  });
  const ports = [...nodePorts, ...services.flatMap(([, unit]) => unit.ports)];
  const firewall = (spec.target.hosts.firewall.enabled ? (["firewall", "firewall-peers"] as const) : []).map(
    (kind) => [kind, planFirewallUnit(spec, kind, ports)] as const,
  );
  return { ...host, node, units: Object.fromEntries([...services, ...firewall]), ports };
}

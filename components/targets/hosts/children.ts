/** Creates the child resources of a HostCluster. */
import * as pulumi from "@pulumi/pulumi";
import type { ClusterSpec } from "@quorumkit/schema";
import { backupFolder, copyDirectories } from "../../plan/backups.ts";
import { userFiles } from "../../plan/clustered.ts";
import { balancerSubject, clientNames, loopbackNames } from "../../plan/credentials.ts";
import { apiAddress } from "../../plan/endpoints.ts";
import type { PlannedNode } from "../../plan/plan.ts";
import { getRestoreSource } from "../../plan/restore.ts";
import { getServiceName } from "../../plan/service-name.ts";
import { balancerName } from "../../plan/service.ts";
import { revisionSetting, unitConfigDirectory } from "../../plan/systemd-unit.ts";
import { configArgs, createToken, issueCertificates, joinMembers, override } from "../../resources/children.ts";
import { guardData, type IdentityChildren } from "../../resources/data-guard.ts";
import { type ClusterMembers, LeaderLast } from "../../resources/host/cluster.ts";
import type { ClusterCertificates, RandomToken } from "../../resources/host/keys.ts";
import { NodeUnit, type NodeUnitArgs } from "../../resources/host/nodes.ts";
import { BalancerTrust, HostPreflight, ServiceUnit, type ServiceUnitArgs } from "../../resources/host/units.ts";
import { nodeFiles } from "../../resources/node-files.ts";
import { RolloutOrder } from "../../resources/rollout-order.ts";
import type { CommonChildren, TargetContext } from "../context.ts";
import { type FirewallKind, formatPreviousHosts, previousHostsFile } from "./firewall.ts";
import {
  getInstallTarget,
  getNodeId,
  getNodeRequirements,
  getSshAccess,
  getSshTarget,
  type Host,
  listHosts,
  listNodeHosts,
  markAway,
  planNodeUnit,
} from "./nodes.ts";
import { listServiceKinds, type ServiceKind, sharedNodeName } from "./services.ts";
import type { ChildName, HostClusterPlan, PlannedHost } from "./spec.ts";

/** The resources of a cluster on Linux hosts. */
export interface Children extends CommonChildren, IdentityChildren {
  preflight: HostPreflight;
  /** The join token that the nodes share. */
  token: RandomToken;
  /** Certificates for the load balancers, and for the nodes unless the spec provides them (`p2p.tls`). */
  certificates: ClusterCertificates;
  /** Grafana's password, used if the spec sets none. Always generated. */
  password: RandomToken;
  /** Transfers leadership before nodes are restarted. */
  leader: LeaderLast;
  /** Members first. An update restarts one at a time. A new cluster's members start together. */
  units: NodeUnit[];
  members: ClusterMembers;
  /** The supporting services, by service and host name, for example `load-balancer-a`. */
  services: Record<string, ServiceUnit>;
}

interface HostsContext extends TargetContext<ChildName, HostClusterPlan> {
  /** Has only the options that determine which resources exist. */
  structure: ClusterSpec;
  /**
   * The hosts' addresses by name, straight from the args. The plan depends on every Output in the args, so with an address from
   * there, replacing any one of their resources would replace all units.
   */
  addresses: ReadonlyMap<string, pulumi.Input<string>>;
  runtime: pulumi.Input<string> | undefined;
}

type Keys = Pick<Children, "token" | "adminToken" | "backupPassword" | "password" | "certificates">;

export function createChildren(context: HostsContext): Children {
  const { name, component, plan, structure } = context;
  const childOptions = (...dependsOn: pulumi.Input<pulumi.Resource>[]) => ({ parent: component, dependsOn });
  const cluster = structure.name;
  const preflightArgs = {
    cluster,
    hosts: plan.apply(({ spec, hosts }) => hosts.map((host) => toPreflightHost(spec, host))),
    restores: plan.apply(({ spec }) => spec.restore !== undefined),
    backupDirectory: plan.apply(({ spec }) => backupFolder(spec)),
    copyDirectories: plan.apply(({ spec }) => copyDirectories(spec)),
    restoreDirectory: plan.apply(({ spec }) => getRestoreSource(spec)),
    serviceUser: plan.apply(({ spec }) => spec.target.hosts.serviceUser),
  };
  const preflight = new HostPreflight(`${name}-preflight`, preflightArgs, childOptions());
  const subjects = plan.apply(listCertificateSubjects);
  const keys: Keys = {
    token: createToken(context, "token", childOptions(preflight)),
    adminToken: createToken(context, "admin-token", childOptions(preflight)),
    backupPassword: createToken(context, "backup-password", childOptions(preflight)),
    password: createToken(context, "password", childOptions(preflight), { length: 32 }),
    certificates: issueCertificates(context, { clusterName: cluster, nodes: subjects }, childOptions(preflight)),
  };
  const joinToken = pulumi.secret(keys.token.token);
  const forMembers = <Value>(describe: (member: Member, spec: ClusterSpec) => Value): pulumi.Output<Value[]> =>
    plan.apply((planned) => listMembers(planned).map((member) => describe(member, planned.spec)));

  const storage = pulumi.output({
    directories: forMembers(({ node }) => node.dataDirectory),
    configDirectories: forMembers(({ id }) => unitConfigDirectory(id)),
    addresses: forMembers(({ address }) => address),
    hosts: forMembers(({ ssh }) => ssh),
    away: plan.apply(listAwayMembers),
  });
  const readyTimeout = plan.apply(({ spec }) => spec.target.hosts.startTimeout);
  const guard = guardData(context, {
    members: storage,
    paths: "none",
    password: keys.backupPassword,
    readyTimeout,
    dependsOn: [preflight],
  });
  const rollout = forMembers(({ node, ...reach }, spec) => {
    const rolls = `${node.coldChecksum}:${planNodeUnit(spec, node).settings[revisionSetting]}`;
    return { ...reach, container: node.id, rolls };
  });
  const leaderArgs = override(context, "leader", { cluster, nodes: rollout, joinToken }, ["cluster", "nodes"]);
  const leader = new LeaderLast(`${name}-leader`, leaderArgs, childOptions(preflight, ...guard.checks));
  const checks = [leader, ...guard.checks];

  const services: Children["services"] = {};
  const addService = (host: Host, kind: ServiceKind | FirewallKind, dependsOn: pulumi.Resource[]): ServiceUnit => {
    const args = override(context, kind, getServiceArgs(context, host, kind, { ...keys, preflight }), [
      "host",
      "name",
      "files",
      "secretFiles",
    ]);
    const key = `${kind}-${host.name}`;
    return (services[key] = new ServiceUnit(`${name}-${key}`, args, childOptions(...dependsOn)));
  };
  const { list, firewall } = structure.target.hosts;
  const firewalls = firewall.enabled ? list.map((host) => addService(host, "firewall", checks)) : [];
  const trust = createBalancerTrust(context, keys.certificates, childOptions(...checks));

  const isNew = isNewCluster(preflight);
  const order = new RolloutOrder(leader);
  const getPrevious = (id: string) =>
    isNew.apply((yes) => (yes ? pulumi.output<pulumi.Resource>(preflight) : order.getPrevious(id)));
  const units: NodeUnit[] = [];
  for (const host of listNodeHosts(structure)) {
    const owned = ["host", "config", "secretConfig", "files"] as const;
    const args = override(context, "unit", getUnitArgs(context, host, keys), owned);
    const id = getNodeId(structure, host);
    const isMember = host.roles.includes("member");
    const predecessors = isMember ? [getPrevious(id)] : units;
    const options = childOptions(...checks, ...firewalls, ...trust, ...predecessors);
    const unit = new NodeUnit(`${name}-unit-${host.name}`, args, options);
    units.push(unit);
    if (isMember) order.add(id, unit);
  }
  const nodes = forMembers(({ node, ...reach }) => ({ ...reach, checksum: node.checksum }));
  const members = joinMembers(context, { cluster, nodes, joinToken, readyTimeout }, childOptions(...units));

  // The services of a host are updated one at a time, and so are the load balancers.
  let balancer: pulumi.Resource = members;
  for (const host of list) {
    let previous: pulumi.Resource = members;
    for (const kind of [
      ...(firewall.enabled ? ["firewall-peers" as const] : []),
      ...listServiceKinds(structure, host),
    ]) {
      previous = addService(host, kind, kind === "load-balancer" ? [previous, balancer] : [previous]);
      if (kind === "load-balancer") balancer = previous;
    }
  }
  return { preflight, ...keys, leader, units, members, ...guard.confirm(members), services };
}

/**
 * Whether the preflight has found the members' hosts empty during this run, so that there is no member to disrupt. Later runs
 * get the same output from the state, also if they skip the preflight with `--target`, so only a time within this run counts.
 */
function isNewCluster({ id, emptyAt }: HostPreflight): pulumi.Output<boolean> {
  // A saved plan must have the dependencies of the update. A preview knows the ID only if the preflight exists.
  if (pulumi.runtime.isDryRun()) return id.apply(() => false);
  const start = Date.now();
  return emptyAt.apply((time) => start <= time && time <= Date.now());
}

type Member = ReturnType<typeof listMembers>[number];

function listMembers({ spec, hosts }: HostClusterPlan) {
  return hosts.flatMap(({ node, ...host }) =>
    node?.role === "member"
      ? [
          {
            node,
            id: node.id,
            address: apiAddress(node.config, host.address),
            ssh: getSshAccess(spec, host),
            ...markAway(host),
          },
        ]
      : [],
  );
}

function listAwayMembers(planned: HostClusterPlan): string[] | undefined {
  const ids = listMembers(planned).flatMap(({ id, away }) => (away ? id : []));
  return ids.length === 0 ? undefined : ids;
}

function getHost({ hosts }: HostClusterPlan, { name }: Host): PlannedHost {
  const host = hosts.find((each) => each.name === name);
  if (host === undefined) throw new Error(`the plan has no host ${name}`);
  return host;
}

function getNode(planned: HostClusterPlan, host: Host): PlannedNode {
  const { node } = getHost(planned, host);
  if (node === undefined) throw new Error(`the plan has no node on host ${host.name}`);
  return node;
}

function toPreflightHost(spec: ClusterSpec, host: PlannedHost) {
  const { name, node, ports } = host;
  const units = Object.values(host.units);
  const { programs = [], gpus } = node === undefined ? {} : planNodeUnit(spec, node);
  const { nodeBinary } = spec.target.hosts;
  const given = node === undefined ? [] : userFiles(node.config, unitConfigDirectory(node.id));
  return {
    ...getInstallTarget(spec, host),
    ...(node && getNodeRequirements(node)),
    name,
    programs: [...programs, ...units.flatMap((unit) => unit.programs)],
    gpus,
    listenAddress: spec.target.hosts.listenOn === "address" ? host.address : undefined,
    member: node?.role === "member" ? { id: node.id, dataDirectory: node.dataDirectory } : undefined,
    units: [...(node === undefined ? [] : [node.id]), ...units.map((unit) => unit.name)],
    ports: ports.map(({ port, udp, option }) => ({ port, udp, option })),
    dataDirectories: [node, ...units].flatMap((each) => each?.dataDirectory ?? []),
    requires: [...new Set([nodeBinary ?? [], given, ...units.map(({ requires }) => requires)].flat())],
  };
}

function listCertificateSubjects({ spec }: HostClusterPlan) {
  const getNames = ({ address, sshHost }: Host): string[] => [address, ...clientNames(spec, sshHost)];
  const balancers = listHosts(spec, "load-balancer");
  return [
    ...listNodeHosts(spec).map((host) => {
      const id = getNodeId(spec, host);
      return { id, hosts: [...new Set([...getNames(host), ...loopbackNames, id, sharedNodeName])] };
    }),
    ...(balancers.length === 0 ? [] : [balancerSubject([...new Set(balancers.flatMap(getNames))])]),
  ];
}

function createBalancerTrust(
  { name, plan, structure }: HostsContext,
  { caCertificate }: ClusterCertificates,
  options: pulumi.CustomResourceOptions,
): pulumi.Resource[] {
  if (!structure.loadBalancer.enabled) return [];
  const hosts = plan.apply(({ spec }) =>
    listHosts(spec, balancerName)
      .filter(({ away }) => !away)
      .map((host) => getSshTarget(spec, host)),
  );
  const unit = { name: getServiceName(structure, balancerName), serviceUser: `quorumkit-${balancerName}` };
  return [new BalancerTrust(`${name}-balancer-trust`, { hosts, ...unit, caCertificate }, options)];
}

/** Turns an Output of a map into one Output per key. The keys must be known in advance, because they are args. */
function pickOutputs<Value extends object, Key extends keyof Value>(
  output: pulumi.Output<Value>,
  keys: readonly Key[],
) {
  const entries = keys.map((key) => [key, output.apply((value) => value[key])]);
  return Object.fromEntries(entries) as { [Name in Key]: pulumi.Output<Value[Name]> };
}

const hostKeys = [
  "sshHost",
  "sshPort",
  "sshUser",
  "identityFile",
  "knownHostsFile",
  "jumpHost",
  "away",
  "installDirectory",
  "nodeBinary",
  "serviceUser",
  "programs",
  "settings",
  "startTimeout",
  "stopTimeout",
  "keepData",
] as const;

function getUnitArgs({ plan, known, addresses, runtime }: HostsContext, host: Host, keys: Keys): NodeUnitArgs {
  const node = plan.apply((planned) => getNode(planned, host));
  const unit = plan.apply((planned) => {
    const { spec } = planned;
    return {
      ...spec.target.hosts,
      ...getInstallTarget(spec, getHost(planned, host)),
      ...planNodeUnit(spec, getNode(planned, host)),
    };
  });
  return {
    ...pickOutputs(unit, [...hostKeys, "restartDelay", "memoryMax", "gpus"]),
    host: addresses.get(host.name) ?? "",
    ...configArgs(known && getNode(known, host), node),
    files: nodeFiles(plan, node.id, keys),
    ...(runtime === undefined ? {} : { runtime }),
  };
}

function getServiceArgs(
  { plan, structure, addresses, runtime }: HostsContext,
  host: Host,
  kind: ServiceKind | FirewallKind,
  { certificates, password, preflight }: Keys & Pick<Children, "preflight">,
): ServiceUnitArgs {
  const unit = plan.apply((planned) => {
    const found = getHost(planned, host);
    const service = found.units[kind];
    if (service === undefined) throw new Error(`the plan has no ${kind} on host ${host.name}`);
    return { ...planned.spec.target.hosts, ...getInstallTarget(planned.spec, found), ...service };
  });
  // Looked up individually, so that a value that is unknown in a preview affects only the units that use it.
  const issued = certificates.certificates[balancerName];
  const generated: Record<string, pulumi.Output<string> | undefined> = {
    [`certificate/${balancerName}`]: issued?.certificate,
    [`certificate-key/${balancerName}`]: issued?.key,
    "certificate-authority": certificates.caCertificate,
    "grafana-password": password.token,
    [previousHostsFile]: preflight.previousHosts.apply((hosts) => formatPreviousHosts(structure.name, hosts)),
  };
  const selectFiles = (secret: boolean) =>
    unit.apply(({ files }) => {
      const contents = Object.entries(files)
        .filter(([, content]) => ("from" in content || content.secret === true) === secret)
        .map(([path, content]) => [path, "text" in content ? content.text : generated[content.from]]);
      return pulumi.output(Object.fromEntries(contents) as Record<string, pulumi.Input<string>>);
    });
  const serviceKeys = [
    "program",
    "entryPoint",
    "args",
    "environment",
    "reloads",
    "reloadMetrics",
    "healthCheck",
  ] as const;
  return {
    ...pickOutputs(unit, [...hostKeys, ...serviceKeys, "dataDirectory"]),
    host: addresses.get(host.name) ?? "",
    cluster: structure.name,
    name: getServiceName(structure, kind),
    files: selectFiles(false),
    secretFiles: pulumi.secret(selectFiles(true)),
    ...(runtime === undefined ? {} : { runtime }),
  };
}

/** Creates the child resources of a ComposeCluster. */
import type * as docker from "@pulumi/docker";
import * as pulumi from "@pulumi/pulumi";
import { guardData, type IdentityChildren, listMembers } from "../../resources/data-guard.ts";
import { hostDirectory } from "../../resources/docker/files.ts";
import { configDirectory, dataDirectory } from "../../resources/containers.ts";
import { createToken, issueCertificates, joinMembers } from "../../resources/children.ts";
import {
  createHost,
  createNetwork,
  createNodes,
  createService,
  type ClusterContext,
  type Host,
  type NodeArgs,
  type NodesChildren,
  type ProvidedContents,
  type ServiceChildren,
  type ServiceShape,
} from "../../resources/docker/index.ts";
import type { MemberStorage } from "../../resources/host/backup.ts";
import type { ClusterCertificates, ClusterCertificatesArgs, RandomToken } from "../../resources/host/keys.ts";
import type { ClusterMembers, ClusterPlacement } from "../../resources/host/cluster.ts";
import { backupPassword, defaultBackupFolder } from "../../plan/backups.ts";
import { dockerName } from "../../plan/docker-host.ts";
import { adminToken as adminTokenKey, balancerSubject, clientNames } from "../../plan/credentials.ts";
import type { PlannedNode } from "../../plan/plan.ts";
import { balancerName, type PlannedService } from "../../plan/service.ts";
import { findSidecarService, isEngineKind } from "../../plan/sidecar.ts";
import { webUiUsers, formatWebUiUsers } from "../../services/load-balancer/web-uis.ts";
import type { TargetContext, CommonChildren } from "../context.ts";
import { type ChildName, type ComposePlan, publishedAddress } from "./spec.ts";
import type { OrderedShape } from "./compose-cluster.ts";

/** The resources of a cluster on a Docker host. */
export interface Children extends CommonChildren, IdentityChildren, NodesChildren {
  place: ClusterPlacement;
  host: Host;
  network: docker.Network;
  /** The join token that the nodes share. */
  token: RandomToken;
  /** Certificates for the load balancer, and for the nodes unless the spec provides them (`p2p.tls`). */
  certificates: ClusterCertificates;
  /** Password for the monitoring UIs, including Grafana. Undefined if monitoring is not deployed. */
  password?: RandomToken;
  members: ClusterMembers;
  /** The supporting services, by name. */
  services: Record<string, ServiceChildren>;
}

interface ComposeContext extends TargetContext<ChildName, ComposePlan> {
  /** Location of the files that containers read. */
  placement: ClusterPlacement;
  /** The services to create, nodes first. */
  shapes: readonly OrderedShape[];
  /** Whether the spec provides its own certificates. */
  ownCertificates: boolean;
}

export function createChildren(context: ComposeContext): Children {
  const { component, name, overrides, placement, plan, shapes, ownCertificates } = context;
  const common = { component, name, overrides };
  const services = plan.apply((planned) => planned.services);
  const target = plan.apply(({ spec }) => spec.target.compose);
  const dockerHost = target.dockerHost;
  const host = createHost({
    ...common,
    placement,
    plan: services,
    dockerHost,
    option: "target.compose.docker_host",
  });
  // Generate no secrets if the host check fails. They would stay in the state and take the place of the originals once an
  // alias is added.
  const parent = { parent: component, dependsOn: [host.check] };
  const token = createToken(context, "token", parent);
  const adminToken = createToken(context, "admin-token", parent);
  const backups = createToken(context, "backup-password", parent);
  const certificates = issueCertificates(context, certificatesArgs(context), parent);
  const guard = guardData(context, {
    members: getMemberStorage(context),
    paths: { except: defaultBackupFolder(dataDirectory) },
    password: backups,
    readyTimeout: target.startTimeout,
    dependsOn: [host.check],
  });
  const { checks } = guard;
  const network = createNetwork({ ...common, placement, host, checks, plan: services });
  const cluster: ClusterContext = {
    ...common,
    host,
    checks,
    network,
    cluster: placement.cluster,
    placement,
    startTimeout: target.startTimeout,
  };
  const nodeShapes = shapes.filter(({ kind }) => kind === "node");
  const getProvided = (id: string): ProvidedContents => ({
    "join-token": token.token,
    [adminTokenKey]: adminToken.token,
    [backupPassword]: backups.token,
    ...(ownCertificates
      ? {}
      : { ...getCertificateContents(id, certificates), "certificate-authority": certificates.caCertificate }),
  });
  const created = createNodes({
    ...cluster,
    nodes: nodeShapes.map((shape) => getNodeArgs(context, shape, getProvided(shape.name))),
    joinToken: token.token,
  });
  const members = joinMembers(
    context,
    {
      cluster: placement.cluster,
      nodes: plan.apply(({ spec, plan: { nodes } }) =>
        nodes.map((node, position) => ({
          id: node.id,
          address: publishedAddress(spec, node, position),
          checksum: node.checksum,
        })),
      ),
      joinToken: pulumi.secret(token.token),
      readyTimeout: target.startTimeout,
    },
    { ...parent, dependsOn: created.nodes.map(({ ready }) => ready) },
  );
  const password = shapes.some(({ kind }) => kind === "prometheus")
    ? createToken(context, "password", parent, { length: 32 })
    : undefined;
  return {
    ...created,
    place: placement,
    host,
    network,
    token,
    adminToken,
    backupPassword: backups,
    certificates,
    ...(password === undefined ? {} : { password }),
    members,
    ...guard.confirm(members),
    services: createServices(context, cluster, members, { password, certificates }),
  };
}

function getMemberStorage({ plan, placement }: ComposeContext): pulumi.Output<MemberStorage> {
  return pulumi.all([plan, placement.origin]).apply(([{ spec, plan: planned }, stack]) => {
    const nodes = listMembers(planned);
    return pulumi.output({
      docker: { host: spec.target.compose.dockerHost, volumes: nodes.map(({ id }) => dockerName(stack, `${id}-data`)) },
      configDirectories: nodes.map(({ id }) => hostDirectory({ placement }, id, configDirectory)),
      addresses: nodes.map((node, position) => publishedAddress(spec, node, position)),
    });
  });
}

/** Creates the supporting services, each after its dependencies. */
function createServices(
  { plan, shapes }: ComposeContext,
  cluster: ClusterContext,
  members: ClusterMembers,
  { password, certificates }: { password: RandomToken | undefined; certificates: ClusterCertificates },
): Record<string, ServiceChildren> {
  const provided = { ...getCertificateContents(balancerName, certificates) };
  if (password !== undefined) {
    provided["grafana-password"] = password.token;
    provided[webUiUsers] = pulumi.all([plan, password.token]).apply(([{ spec }, text]) => formatWebUiUsers(spec, text));
  }
  const services: Record<string, ServiceChildren> = {};
  for (const [position, shape] of shapes.entries()) {
    if (shape.kind === "node" || isEngineKind(shape.kind)) continue;
    const needed = shape.after.flatMap((name) => services[name]?.ready ?? []);
    services[shape.name] = createService({
      ...cluster,
      shape,
      service: plan.apply((planned) => getService(planned, shape.name)),
      provided,
      dependsOn: [members, ...needed],
      position,
    });
  }
  return services;
}

function getNodeArgs(
  { plan, known, shapes }: ComposeContext,
  shape: ServiceShape,
  provided: ProvidedContents,
): NodeArgs {
  const sidecar = findSidecarService(shapes, shape.name);
  return {
    shape,
    service: plan.apply((planned) => getService(planned, shape.name)),
    known: known === undefined ? undefined : getNode(known, shape.name).node,
    node: plan.apply((planned) => getNode(planned, shape.name).node),
    address: plan.apply((planned) => {
      const { node, position } = getNode(planned, shape.name);
      return publishedAddress(planned.spec, node, position);
    }),
    provided,
    sidecar: sidecar && { shape: sidecar, service: plan.apply((planned) => getService(planned, sidecar.name)) },
  };
}

function getService({ services }: ComposePlan, name: string): PlannedService {
  const service = services.services.find((each) => each.name === name);
  if (service === undefined) throw new Error(`the plan has no service ${name}`);
  return service;
}

function getNode({ plan: { nodes } }: ComposePlan, id: string): { node: PlannedNode; position: number } {
  const position = nodes.findIndex((each) => each.id === id);
  const node = nodes[position];
  if (node === undefined) throw new Error(`the plan has no node ${id}`);
  return { node, position };
}

function certificatesArgs({ placement, plan, ownCertificates }: ComposeContext): ClusterCertificatesArgs {
  return {
    clusterName: placement.cluster,
    nodes: plan.apply(({ spec, plan: { nodes } }) => [
      ...(ownCertificates ? [] : nodes).map(({ id }) => ({ id, hosts: [id, "127.0.0.1", "::1", "localhost"] })),
      balancerSubject(clientNames(spec, spec.target.compose.publishAddress)),
    ]),
  };
}

/** Looked up individually, so that a new, unknown certificate does not make the others unknown in a preview. */
function getCertificateContents(id: string, { certificates }: ClusterCertificates): ProvidedContents {
  const own = certificates[id] as pulumi.Output<{ certificate: string; key: string }>;
  return { [`certificate/${id}`]: own.certificate, [`certificate-key/${id}`]: own.key };
}

/** Makes the resources beneath a ComposeCluster. */
import type * as docker from "@pulumi/docker";
import * as pulumi from "@pulumi/pulumi";
import { type BackupsParent, checkBootstrap } from "../../resources/bootstrap-check.ts";
import { dataDirectory } from "../../resources/containers.ts";
import { drawToken, issueCertificates, joinMembers, type Parent } from "../../resources/children.ts";
import {
  createHost,
  createNetwork,
  createNodes,
  createService,
  type ClusterJob,
  type Host,
  type NodeJob,
  type NodesChildren,
  type Provided,
  type ServiceChildren,
  type ServiceShape,
} from "../../resources/docker/index.ts";
import type { ClusterCertificates, ClusterCertificatesArgs, RandomToken } from "../../resources/host/keys.ts";
import type { ClusterMembers, ClusterPlace } from "../../resources/host/cluster.ts";
import { backupPassword, defaultBackupFolder } from "../../plan/backups.ts";
import { dockerName } from "../../plan/docker-host.ts";
import { adminToken, balancerSubject, clientNames } from "../../plan/credentials.ts";
import type { PlannedNode } from "../../plan/plan.ts";
import { balancerName, type PlannedService } from "../../plan/service.ts";
import { findSidecarService, isEngineKind } from "../../plan/sidecar.ts";
import { type ChildName, type ComposePlan, publishedAddress } from "./spec.ts";
import { pageUsers, pageUsersText } from "../../services/load-balancer/pages.ts";
import type { PlacedShape } from "./compose-cluster.ts";

/** The resources of a cluster on a Docker host. */
export interface Children extends NodesChildren {
  place: ClusterPlace;
  host: Host;
  network: docker.Network;
  /** The join token that the nodes share. */
  token: RandomToken;
  /** Of the API where the spec has none. It is drawn in any case. */
  adminToken: RandomToken;
  /** Of encrypted backups where the spec names no file with one. It is drawn in any case, and outlives `backup.enabled`. */
  backupPassword: RandomToken;
  /** Of the nodes, unless the spec has some of its own (`p2p.tls`), and of the load balancer. */
  certificates: ClusterCertificates;
  /** Of the pages of what watches the cluster, Grafana's among them; undefined where nothing does. */
  password?: RandomToken;
  members: ClusterMembers;
  /** What stands around the nodes, by name. */
  services: Record<string, ServiceChildren>;
}

/** What children are made from. */
interface Job extends Parent<ChildName>, Pick<BackupsParent, "usesBackups"> {
  /** Where the files that containers read are. */
  place: ClusterPlace;
  /** The plan where it is known beforehand. */
  known: ComposePlan | undefined;
  plan: pulumi.Output<ComposePlan>;
  /** What exists, nodes first. */
  shapes: readonly PlacedShape[];
  /** Whether the spec has certificates of its own. */
  ownCertificates: boolean;
}

/** Makes the children. */
export function createChildren(job: Job): Children {
  const { component, name, overrides, place, plan, shapes, ownCertificates } = job;
  const common = { component, name, overrides };
  const services = plan.apply((planned) => planned.services);
  const target = plan.apply(({ spec }) => spec.target.compose);
  const dockerHost = target.dockerHost;
  const host = createHost({ ...common, place, plan: services, dockerHost, option: "target.compose.docker_host" });
  // Nothing is drawn for a component that is refused: it would be kept, instead of what an alias leads to then.
  const parent = { parent: component, dependsOn: [host.check] };
  const network = createNetwork({ ...common, place, host, plan: services });
  const token = drawToken(job, "token", parent);
  const adminToken = drawToken(job, "admin-token", parent);
  const backups = drawToken(job, "backup-password", parent);
  const certificates = issueCertificates(job, certificatesArgs(job), parent);
  const cluster: ClusterJob = {
    ...common,
    host,
    network,
    cluster: place.cluster,
    place,
    startTimeout: target.startTimeout,
  };
  const nodeShapes = shapes.filter(({ kind }) => kind === "node");
  const storage = pulumi.all([plan, place.origin]).apply(([{ spec, plan: planned }, stack]) => ({
    docker: {
      host: spec.target.compose.dockerHost,
      volumes: planned.nodes.map(({ id }) => dockerName(stack, `${id}-data`)),
    },
    addresses: planned.nodes.map((node, position) => publishedAddress(spec, node, position)),
  }));
  const paths = { except: defaultBackupFolder(dataDirectory) };
  const made = createNodes({
    ...cluster,
    dependsOn: checkBootstrap(job, { members: storage, paths, password: backups }),
    nodes: nodeShapes.map((shape) =>
      nodeJob(job, shape, provide(shape.name, { token, adminToken, backups, certificates }, ownCertificates)),
    ),
    joinToken: token.token,
  });
  const members = joinMembers(
    job,
    {
      cluster: place.cluster,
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
    { ...parent, dependsOn: made.nodes.map(({ ready }) => ready) },
  );
  const password = shapes.some(({ kind }) => kind === "prometheus")
    ? drawToken(job, "password", parent, { length: 32 })
    : undefined;
  return {
    ...made,
    place,
    host,
    network,
    token,
    adminToken,
    backupPassword: backups,
    certificates,
    ...(password === undefined ? {} : { password }),
    members,
    services: createServices(job, cluster, members, { password, certificates }),
  };
}

/** What stands around the nodes, each after what it needs. */
function createServices(
  { plan, shapes }: Job,
  cluster: ClusterJob,
  members: ClusterMembers,
  { password, certificates }: { password: RandomToken | undefined; certificates: ClusterCertificates },
): Record<string, ServiceChildren> {
  const provided = {
    ...issuedTo(balancerName, certificates),
    ...(password === undefined
      ? {}
      : {
          "grafana-password": password.token,
          [pageUsers]: pulumi.all([plan, password.token]).apply(([{ spec }, drawn]) => pageUsersText(spec, drawn)),
        }),
  };
  const services: Record<string, ServiceChildren> = {};
  for (const [position, shape] of shapes.entries()) {
    if (shape.kind === "node" || isEngineKind(shape.kind)) continue;
    const needed = shape.after.flatMap((name) => services[name]?.ready ?? []);
    services[shape.name] = createService({
      ...cluster,
      shape,
      service: plan.apply((planned) => serviceOf(planned, shape.name)),
      provided,
      dependsOn: [members, ...needed],
      position,
    });
  }
  return services;
}

function nodeJob({ plan, known, shapes }: Job, shape: ServiceShape, provided: Provided): NodeJob {
  const sidecar = findSidecarService(shapes, shape.name);
  return {
    shape,
    service: plan.apply((planned) => serviceOf(planned, shape.name)),
    known: known === undefined ? undefined : nodeOf(known, shape.name).node,
    node: plan.apply((planned) => nodeOf(planned, shape.name).node),
    address: plan.apply((planned) => {
      const { node, position } = nodeOf(planned, shape.name);
      return publishedAddress(planned.spec, node, position);
    }),
    provided,
    sidecar: sidecar && { shape: sidecar, service: plan.apply((planned) => serviceOf(planned, sidecar.name)) },
  };
}

function serviceOf({ services }: ComposePlan, name: string): PlannedService {
  const service = services.services.find((each) => each.name === name);
  if (service === undefined) throw new Error(`a plan without ${name}`);
  return service;
}

function nodeOf({ plan: { nodes } }: ComposePlan, id: string): { node: PlannedNode; position: number } {
  const position = nodes.findIndex((each) => each.id === id);
  const node = nodes[position];
  if (node === undefined) throw new Error(`a plan without node ${id}`);
  return { node, position };
}

function certificatesArgs({ place, plan, ownCertificates }: Job): ClusterCertificatesArgs {
  return {
    clusterName: place.cluster,
    nodes: plan.apply(({ spec, plan: { nodes } }) => [
      ...(ownCertificates ? [] : nodes).map(({ id }) => ({ id, hosts: [id, "127.0.0.1", "::1", "localhost"] })),
      balancerSubject(clientNames(spec, spec.target.compose.publishAddress)),
    ]),
  };
}

/** What the files of a node are from. */
function provide(
  id: string,
  drawn: { token: RandomToken; adminToken: RandomToken; backups: RandomToken; certificates: ClusterCertificates },
  ownCertificates: boolean,
): Provided {
  const { token, backups, certificates } = drawn;
  return {
    "join-token": token.token,
    [adminToken]: drawn.adminToken.token,
    [backupPassword]: backups.token,
    ...(ownCertificates ? {} : { ...issuedTo(id, certificates), "certificate-authority": certificates.caCertificate }),
  };
}

/** Looked up by itself: in a preview a new certificate is unknown, and must not hide the others. */
function issuedTo(id: string, { certificates }: ClusterCertificates): Provided {
  const own = certificates[id] as pulumi.Output<{ certificate: string; key: string }>;
  return { [`certificate/${id}`]: own.certificate, [`certificate-key/${id}`]: own.key };
}

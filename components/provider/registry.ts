/** The provider's resource handlers, by type token. */
import { bootstrapCheck } from "./backup/bootstrap-check.ts";
import { readBackups } from "./backup/read-backups.ts";
import { endpointReady } from "./cloud/endpoint-ready.ts";
import { fixedOptions } from "./cloud/fixed-options.ts";
import { clusterMembers } from "./cluster/cluster-members.ts";
import { inspectNode } from "./cluster/drivers.ts";
import { leaderLast } from "./cluster/leader-last.ts";
import { nodeApi } from "./cluster/node-api.ts";
import { electionMs } from "./cluster/safe-stop.ts";
import { createNodeConfigFileHandler } from "./docker/node-config-file.ts";
import { nodeReady } from "./docker/node-ready.ts";
import type { Handler } from "./core/handler.ts";
import { dockerHost } from "./docker/docker-host.ts";
import { engine } from "./docker/engine.ts";
import { containers as reloader, serviceFiles } from "./docker/service-files.ts";
import { containers, serviceReady } from "./docker/service-ready.ts";
import { clusterIdentity, identityConfirmation } from "./identity/handlers.ts";
import { openMembers } from "./identity/members.ts";
import { imagePreflight, pushedImages } from "./images/pushed-images.ts";
import { connectKubernetes } from "./kubernetes/connection.ts";
import { driftRepair } from "./kubernetes/drift-repair.ts";
import { membersBefore } from "./kubernetes/members-before.ts";
import { membersReady, timings } from "./kubernetes/members-ready.ts";
import { withForwards } from "./kubernetes/members.ts";
import { preflight } from "./kubernetes/preflight.ts";
import { withRetries } from "./kubernetes/retries.ts";
import { serviceAddress } from "./kubernetes/service-address.ts";
import { workloadPreflight } from "./kubernetes/workloads/handler.ts";
import { clusterPlacement } from "./process/cluster-placement.ts";
import { nodeProcess } from "./process/handler.ts";
import { clusterCertificates } from "./security/cluster-certificates.ts";
import { randomToken } from "./security/random-token.ts";
import { balancerTrust } from "./unit/balancer-trust.ts";
import { nodeUnit } from "./unit/handler.ts";
import { followHost } from "./unit/host-changes.ts";
import { readHostFacts } from "./unit/host-facts.ts";
import { hostPreflight } from "./unit/preflight.ts";
import type { ListedHosts } from "./unit/remote-unit.ts";
import { serviceUnit } from "./unit/service-handler.ts";

const listedHosts: ListedHosts = new Map();

const loadImageTools = async () => (await import("./images/toolchain.ts")).imageTools;

export const handlers: ReadonlyMap<string, Handler> = new Map([
  ["quorumkit:host:ClusterPlace", clusterPlacement()],
  ["quorumkit:host:NodeProcess", nodeProcess()],
  ["quorumkit:host:NodeConfigFile", createNodeConfigFileHandler(engine)],
  ["quorumkit:host:NodeReady", nodeReady],
  ["quorumkit:host:NodeUnit", followHost(nodeUnit(listedHosts), ({ nodeId }) => String(nodeId))],
  ["quorumkit:host:ServiceUnit", followHost(serviceUnit(listedHosts), ({ name }) => String(name))],
  ["quorumkit:host:HostPreflight", hostPreflight(listedHosts, readHostFacts)],
  ["quorumkit:host:BalancerTrust", balancerTrust],
  ["quorumkit:docker:DockerHost", dockerHost(engine, process.env)],
  ["quorumkit:docker:ServiceFiles", serviceFiles(reloader)],
  ["quorumkit:docker:ServiceReady", serviceReady(containers)],
  ["quorumkit:images:PushedImages", pushedImages(loadImageTools)],
  ["quorumkit:images:ImagePreflight", imagePreflight(loadImageTools)],
  ["quorumkit:security:RandomToken", randomToken],
  ["quorumkit:security:ClusterCertificates", clusterCertificates(Date.now)],
  ["quorumkit:backup:BootstrapCheck", bootstrapCheck({ openMembers, readBackups })],
  ["quorumkit:cluster:ClusterIdentity", clusterIdentity(openMembers)],
  ["quorumkit:cluster:IdentityConfirmation", identityConfirmation(openMembers)],
  ["quorumkit:cloud:EndpointReady", endpointReady()],
  ["quorumkit:cloud:FixedOptions", fixedOptions],
  ["quorumkit:cluster:ClusterMembers", clusterMembers(nodeApi)],
  ["quorumkit:cluster:LeaderLast", leaderLast({ connect: nodeApi, inspect: inspectNode, timeoutMs: electionMs })],
  ["quorumkit:kubernetes:ClusterPreflight", withRetries(preflight(connectKubernetes))],
  ["quorumkit:kubernetes:WorkloadPreflight", withRetries(workloadPreflight(connectKubernetes))],
  ["quorumkit:kubernetes:DriftRepair", withRetries(driftRepair(connectKubernetes))],
  [
    "quorumkit:kubernetes:MembersBefore",
    withRetries(membersBefore({ connect: connectKubernetes, withNodes: withForwards, api: nodeApi, now: Date.now })),
  ],
  [
    "quorumkit:kubernetes:MembersReady",
    withRetries(membersReady({ connect: connectKubernetes, withNodes: withForwards, api: nodeApi, timings })),
  ],
  ["quorumkit:kubernetes:ServiceAddress", withRetries(serviceAddress(connectKubernetes))],
]);

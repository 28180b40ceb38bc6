/** Checks the ways in which clients reach a cluster: its DNS names, its certificate and its load balancer. */
import { isIP } from "node:net";
import { getCACertificates } from "node:tls";
import { healthResponse } from "@quorumkit/schema/internal/node-api/node.ts";
import { clientTlsOf } from "@quorumkit/schema";
import { clientNames } from "@quorumkit/components/internal/plan/credentials.ts";
import { serviceHost } from "@quorumkit/components/internal/plan/kubernetes-names.ts";
import { getCloudSettings } from "@quorumkit/components/internal/plan/regions/clouds.ts";
import { getCurrentRegion, regionHosts } from "@quorumkit/components/internal/plan/regions/hosts.ts";
import type { Finding } from "../checks.ts";
import { ApiError, describeError, type Endpoint, getHost, isSafeForToken } from "./client.ts";
import { type CheckContext, notChecked } from "./context.ts";
import { checkRecord, checkSharedName, getSharedUrl } from "./dns.ts";
import type { DeployedCluster } from "./state.ts";
import { checkCertificate } from "./tls.ts";

const name = "Endpoint";

/**
 * Returns the CAs that may have signed the certificate at a URL. If the kit issued it, public CAs are not trusted, because the
 * owner of a placeholder or stale name can get a certificate from them.
 */
export function getTrustedCas({ spec, caCertificate }: DeployedCluster, context: CheckContext): string[] {
  const kit = caCertificate === undefined ? [] : [caCertificate];
  const onlyKit = kit.length > 0 && spec.target.kubernetes.ingress.kind === "none";
  return [...kit, ...context.extraCa, ...(onlyKit ? [] : getCACertificates())];
}

/** Whether only pods of the same Kubernetes cluster can resolve a name. */
export function isClusterInternal({ spec }: DeployedCluster, host: string): boolean {
  return host.endsWith(".svc") || host.endsWith(`.svc.${spec.target.kubernetes.clusterDomain}`);
}

/**
 * Returns the stack's own address with the admin token, if it works. The token is never sent to what a DNS name resolves to,
 * so a missing or wrong record does not prevent the other checks.
 */
export async function* examineEndpoints(
  cluster: DeployedCluster,
  context: CheckContext,
): AsyncGenerator<Finding, Endpoint | undefined> {
  const { spec, address, caCertificate } = cluster;
  const { ingress } = spec.target.kubernetes;
  const ingressHost = ingress.kind === "none" ? undefined : ingress.host;
  const names = [...new Set([...regionHosts(spec.regions), ...clientNames(spec)])].filter(
    (host) => host !== ingressHost && !host.startsWith("*"),
  );
  const own = address === undefined ? undefined : getOwnEndpoint(cluster, address, names, context);
  const expected = { names, issuedByKit: caCertificate !== undefined };
  if (own === undefined) yield* checkMissingAddress(cluster, context, ingressHost !== undefined);
  const works = own !== undefined && (yield* examineEndpoint(own, expected, cluster, context));
  yield* examineNames(cluster, context, names, ingressHost);
  return works ? { ...own, token: cluster.adminToken ?? context.adminToken } : undefined;
}

function getOwnEndpoint(
  cluster: DeployedCluster,
  address: string,
  names: readonly string[],
  context: CheckContext,
): Endpoint {
  const { spec, caCertificate } = cluster;
  const url = new URL(address);
  const onKubernetes = spec.target.kind === "kubernetes";
  // The address of a cloud load balancer is assigned after the certificate is issued, so the certificate lacks it.
  const needsName = url.protocol === "https:" && (onKubernetes || caCertificate === undefined);
  const internalName = onKubernetes && caCertificate !== undefined ? serviceHost(spec, "public") : undefined;
  const certificateName = needsName ? (names.find((host) => isIP(host) === 0) ?? internalName) : undefined;
  const { serverName } = spec.loadBalancer;
  const virtualHost = clientTlsOf(spec) === "loadBalancer" && isIP(serverName ?? "") === 0 ? serverName : undefined;
  url.hostname = virtualHost ?? certificateName ?? url.hostname;
  const ca = caCertificate === undefined ? getTrustedCas(cluster, context) : [caCertificate, ...context.extraCa];
  return { url: url.origin, via: getHost(address), ca };
}

function* checkMissingAddress(
  { spec }: DeployedCluster,
  context: CheckContext,
  hasIngress: boolean,
): Generator<Finding> {
  const { serviceType } = spec.loadBalancer;
  if (serviceType === "LoadBalancer") {
    const fix = `install a load balancer controller (on EKS, the AWS Load Balancer Controller), and run pulumi up --stack ${context.stack}`;
    yield { name, state: "failed", found: "the Service had no external address at the last update", fix };
  } else if (!hasIngress) {
    context.outOfScope(
      `the load balancer and its certificate, because a ${serviceType} Service has no external address`,
    );
  }
}

async function* examineNames(
  cluster: DeployedCluster,
  context: CheckContext,
  names: readonly string[],
  ingressHost: string | undefined,
): AsyncGenerator<Finding> {
  const { spec, address, caCertificate } = cluster;
  const { mode, dns, list } = spec.regions;
  const endpoint = getCurrentRegion(spec.regions)?.endpoint;
  const ca = getTrustedCas(cluster, context);
  // On the other targets, the address is that of a node or a published port, which may have several more.
  const balancer = address !== undefined && spec.target.kind === "kubernetes" ? getHost(address) : undefined;
  const behindProxy = spec.loadBalancer.trustedProxies.length > 0;
  for (const host of [...names, ...(ingressHost === undefined ? [] : [ingressHost])]) {
    if (host === dns?.host || host === dns?.readHost || isIP(host) !== 0 || isClusterInternal(cluster, host)) continue;
    const isIngress = host === ingressHost;
    const url = endpoint !== undefined && host === getHost(endpoint) ? endpoint : undefined;
    const record = await checkRecord(context.client, host, isIngress ? undefined : balancer, { behindProxy });
    // The other names of the certificate may exist only in the networks of some clients.
    const isRequired = isIngress || url !== undefined || host === spec.loadBalancer.serverName;
    yield record.state === "ok" || isRequired ? record : { ...record, state: "warning" };
    const clientUrl = url ?? (isIngress ? getIngressUrl(cluster, host) : undefined);
    if (clientUrl === undefined || record.state === "failed" || record.state === "unknown") continue;
    if (!isIngress && balancer !== undefined && record.state === "ok" && hasSamePort(clientUrl, address)) continue;
    const expected = { names: [host], issuedByKit: !isIngress && caCertificate !== undefined };
    yield* examineEndpoint({ url: clientUrl, ca }, expected, cluster, context);
  }
  if (mode === undefined || dns === undefined || endpoint === undefined) return;
  yield await checkSharedName(context.client, { url: getSharedUrl(dns.host, endpoint), ca }, mode, list);
}

/** An HTTPRoute uses the certificate of its Gateway, which the spec does not describe. */
function getIngressUrl({ spec }: DeployedCluster, host: string): string {
  const { kind, tlsSecret } = spec.target.kubernetes.ingress;
  return `${kind === "ingress" && tlsSecret === undefined ? "http" : "https"}://${host}`;
}

function hasSamePort(url: string, address = url): boolean {
  const one = new URL(url);
  const other = new URL(address);
  return one.protocol === other.protocol && one.port === other.port;
}

/** Checks the certificate, and that a node of this stack responds. Sends no credential. Returns whether both are true. */
async function* examineEndpoint(
  endpoint: Endpoint,
  { names, issuedByKit }: Parameters<typeof checkCertificate>[1],
  cluster: DeployedCluster,
  context: CheckContext,
): AsyncGenerator<Finding, boolean> {
  const { url, via } = endpoint;
  const { spec, nodeIds } = cluster;
  const label = via === undefined || via === getHost(url) ? url : `${url} at ${via}`;
  try {
    if (url.startsWith("https:")) {
      const handshake = await context.client.handshake(endpoint);
      yield checkCertificate(handshake, { names: [...new Set([getHost(url), ...names])], issuedByKit }, context);
      if (handshake.error !== undefined) return false;
      if (spec[clientTlsOf(spec)].tls.verifyPeer) {
        yield notChecked(name, `${label} requires a client certificate (verify_peer), and doctor has none`);
        return false;
      }
    } else if (!isSafeForToken(endpoint)) {
      const fix = "enable TLS. Until then, doctor does not send the admin token to this address";
      yield { name: "TLS", state: "warning", found: `${label} does not use TLS`, fix };
    }
    const { node_id: id } = await context.client.json(
      endpoint,
      "/api/v1/health",
      healthResponse.pick({ node_id: true }),
    );
    const isOwn = nodeIds.includes(id);
    const fix = `stop the other cluster or correct the address, and run npx quorumkit start --refresh --stack ${context.stack}`;
    yield isOwn
      ? { name, state: "ok", found: `${label} responds` }
      : { name, state: "failed", found: `${label} is served by ${id}, which is not a node of this stack`, fix };
    return isOwn;
  } catch (error) {
    yield describeUnreachable(`${label}: ${describeError(error)}`, error instanceof ApiError, cluster, context);
    return false;
  }
}

function describeUnreachable(
  found: string,
  responded: boolean,
  { spec }: DeployedCluster,
  { stack }: CheckContext,
): Finding {
  const failed = (fix: string): Finding => ({ name, state: "failed", found, fix });
  const { kind } = spec.target;
  if (kind === "single-node" || kind === "local-cluster") {
    return failed(
      `npx quorumkit start --stack ${stack} restarts a stopped node. If it runs on a different host, check the firewall or run doctor there`,
    );
  }
  if (kind !== "kubernetes" || responded) {
    return failed(`the load balancer may be down or have no ready node: npx quorumkit recover --stack ${stack}`);
  }
  const fix =
    "check that the load balancer's targets are healthy, and that its security group and client_networks admit this host";
  const { cloud, exposure } = getCloudSettings(spec);
  // From outside its network, a private load balancer that works looks the same as one that does not.
  return cloud !== "on_premises" && exposure === "private"
    ? notChecked(name, `${found}. The load balancer is private`, `run doctor inside the VPC. If you did, ${fix}`)
    : failed(fix);
}

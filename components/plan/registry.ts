/** Derives what a Kubernetes cluster needs to pull images from a workload's OCI registry. Pure. */
import { type ClusterSpec, getNetworkExposure, isLoopback } from "@quorumkit/schema";
import type { RegistrySpec } from "@quorumkit/schema/internal/workloads.ts";
import { clientNames, clientsTrustKitCa } from "./credentials.ts";
import { bracketIpv6 } from "./endpoints.ts";

type ApiKey = ClusterSpec["security"]["apiKeys"][number];

interface RegistryLocation {
  /** The origin at which other hosts reach the registry. Undefined if it cannot be known. */
  url?: string;
  /** Why pulls would fail, and the fix. */
  problem?: string;
}

/** @param address the component's output `address`, which is empty if it has no nodes */
export function locateRegistry(spec: ClusterSpec, registry: RegistrySpec, address: string): RegistryLocation {
  const published = URL.parse(address);
  if (published === null) return {};
  const hosts = listClientHosts(spec, published);
  const given = registry.getUrl(spec);
  if (given !== undefined) {
    const { origin: url, protocol, hostname } = new URL(given);
    const isCovered = hosts.includes(hostname) || isLoopback(hostname);
    if (protocol === "http:" || !clientsTrustKitCa(spec) || isCovered) return { url };
    // The URL is still usable if a proxy terminates TLS.
    const problem = `the cluster's certificate does not cover ${hostname}, the host of ${registry.urlOption}`;
    return { url, problem: `${problem}. Fix: add it to security.tls.names` };
  }
  if (!isReachedDirectly(spec, published)) {
    return { problem: `the registry's URL for other hosts is unknown. Fix: set ${registry.urlOption}` };
  }
  const [host] = hosts;
  if (host === undefined) {
    const fix = "add a host name that the Kubernetes nodes resolve, or an IP address, to security.tls.names";
    return { problem: `the registry's host name is unknown. Fix: ${fix}` };
  }
  published.hostname = host;
  return { url: published.origin };
}

/** Whether other hosts connect to the scheme and port of this address. Kubernetes nodes do not resolve a Service's name. */
function isReachedDirectly(spec: ClusterSpec, { hostname }: URL): boolean {
  if (spec.target.kind !== "kubernetes") return getNetworkExposure(spec) === "network";
  return spec.target.kubernetes.ingress.kind === "none" && !hostname.includes(".svc.");
}

/** Returns the hosts that clients can use, the preferred one first. */
function listClientHosts(spec: ClusterSpec, { protocol, hostname }: URL): string[] {
  const names = clientNames(spec).map((name) => bracketIpv6(name).toLowerCase());
  // Kubernetes assigns the address after the certificate is issued.
  const isCovered = protocol === "http:" || (clientsTrustKitCa(spec) && spec.target.kind !== "kubernetes");
  return isCovered && !isLoopback(hostname) ? [...names, hostname] : names;
}

/** Returns the first part of image names. Clients take one with neither a dot nor a port for a user of Docker Hub. */
export function getRegistryHost(url: string): string {
  const { host, protocol } = new URL(url);
  return /[.:]/.test(host) ? host : `${host}:${protocol === "https:" ? 443 : 80}`;
}

/** Returns the API keys whose only permission is to pull. That limit applies only if RBAC is enabled. */
export function listPullKeys({ security }: ClusterSpec, { pullPermission }: RegistrySpec): ApiKey[] {
  return security.apiKeys.filter(
    ({ permissions }) => permissions.length > 0 && permissions.every((each) => each === pullPermission),
  );
}

/** Returns the `.dockerconfigjson` of a pull secret. The registry ignores the user name. */
export function formatDockerConfig(url: string, password: string): string {
  const username = "kubernetes";
  const auth = Buffer.from(`${username}:${password}`).toString("base64");
  return JSON.stringify({ auths: { [getRegistryHost(url)]: { username, password, auth } } });
}

/** Returns the files for containerd's `certs.d` directory, by relative path. */
export function planContainerdFiles(
  url: string,
  caCertificate: string | undefined,
  mirrored: readonly string[] = [],
): Record<string, string> {
  const ca = url.startsWith("https:") ? caCertificate : undefined;
  const trust = ca === undefined ? [] : ['ca = "ca.crt"'];
  /** Sends the pulls of the images of `registry` to `url`. */
  const planDirectory = (registry: string, topLevel: readonly string[]): Record<string, string> => {
    const lines = [...topLevel, `[host."${url}"]`, 'capabilities = ["pull", "resolve"]', ...trust];
    return {
      [`${registry}/hosts.toml`]: `${lines.join("\n")}\n`,
      ...(ca !== undefined && { [`${registry}/ca.crt`]: ca }),
    };
  };
  // containerd 1.6 requires a host entry. It falls back to the server, where a missing CA would hide errors such as "not found".
  const own = planDirectory(getRegistryHost(url), [`server = "${url}"`, ...trust, ""]);
  return Object.fromEntries(
    [...mirrored.map((registry) => planDirectory(registry, [])), own].flatMap(Object.entries<string>),
  );
}

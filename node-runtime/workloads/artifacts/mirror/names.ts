/** Maps the names of the registry API to cached repositories, and those to their upstream. Pure. */
import { getCachePrefix, type UpstreamOptions } from "@quorumkit/schema/internal/workloads/artifacts/upstreams.ts";
import { matchesAny } from "../input/names.ts";

/** Returns the upstream whose prefix the repository has. */
export function findUpstream(
  upstreams: readonly UpstreamOptions[] | undefined,
  name: string,
): UpstreamOptions | undefined {
  return upstreams?.find((upstream) => name.startsWith(getCachePrefix(upstream)));
}

/** @param namespace the parameter `ns`, which containerd sends to a mirror. See {@link isForeignNamespace} */
export function resolveName(
  upstreams: readonly UpstreamOptions[] | undefined,
  name: string,
  namespace: unknown,
): string {
  const upstream =
    upstreams?.find(({ registry }) => registry === namespace) ??
    (findUpstream(upstreams, name) !== undefined || namespace !== undefined
      ? undefined
      : upstreams?.find(({ unprefixedRepositories = [] }) => matchesAny(unprefixedRepositories, name)));
  return upstream === undefined ? name : getCachePrefix(upstream) + name;
}

/**
 * Whether `ns` names a registry that is neither an upstream nor this one. A local image must not be served under its name.
 * @param ownHosts the names of this registry. Their ports do not count, because a proxy may change them
 */
export function isForeignNamespace(
  upstreams: readonly UpstreamOptions[],
  namespace: unknown,
  ownHosts: readonly string[],
): boolean {
  if (upstreams.some(({ registry }) => registry === namespace)) return false;
  const dropPort = (host: string): string => host.replace(/:\d+$/, "").toLowerCase();
  return typeof namespace !== "string" || !ownHosts.map(dropPort).includes(dropPort(namespace));
}

/** Returns a cached repository's name in its upstream. Docker Hub's official images are in `library`. */
export function getRemoteName(upstream: UpstreamOptions, name: string): string {
  const remote = name.slice(getCachePrefix(upstream).length);
  return upstream.registry === "docker.io" && !remote.includes("/") ? `library/${remote}` : remote;
}

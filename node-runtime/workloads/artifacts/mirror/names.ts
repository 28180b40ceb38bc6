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

/** @param namespace the parameter `ns`, which containerd sends to a mirror. One without an upstream is ignored */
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

/** Returns a cached repository's name in its upstream. Docker Hub's official images are in `library`. */
export function getRemoteName(upstream: UpstreamOptions, name: string): string {
  const remote = name.slice(getCachePrefix(upstream).length);
  return upstream.registry === "docker.io" && !remote.includes("/") ? `library/${remote}` : remote;
}

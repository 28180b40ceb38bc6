/**
 * Checks that Pulumi's Docker provider, which creates the containers, uses the engine that the spec names and the kit
 * queries. A context, even one from the environment, overrides the provider's host, and no argument disables that.
 */
import { realpathSync } from "node:fs";
import { findOnPath } from "@quorumkit/schema/internal/kit/find-on-path.ts";
import type { DockerHostInputs } from "../../resources/host/inputs/docker.ts";
import type { Engine } from "./engine.ts";

export const defaultEndpoint = "unix:///var/run/docker.sock";

export type EndpointInputs = Pick<DockerHostInputs, "dockerHost" | "option" | "provider" | "providerContext">;

/** Explains why the provider would use a different engine, with the fix. Returns undefined if it uses the same one. */
export async function findEndpointMismatch(
  { endpoint }: Pick<Engine, "endpoint">,
  { dockerHost, option, provider, providerContext }: EndpointInputs,
  env: NodeJS.ProcessEnv,
): Promise<string | undefined> {
  const subject = "the component's Docker provider";
  const { DOCKER_CONTEXT: inherited = "", DOCKER_HOST: host = "" } = env;
  const context = providerContext ?? inherited;
  if (context !== "") {
    const actual = await endpoint(context);
    if (actual !== undefined && isSameEndpoint(actual, dockerHost)) return undefined;
    const where = actual === undefined ? "does not exist" : `points to ${actual}`;
    const fix = actual === undefined ? "" : `, or set ${option} to ${actual}`;
    return providerContext === undefined
      ? `Pulumi's Docker provider uses the context ${context} from DOCKER_CONTEXT, which ${where}, but ${option} is ${dockerHost}. Unset DOCKER_CONTEXT${fix}`
      : `${subject} uses the context ${context}, which ${where}, but ${option} is ${dockerHost}. Set the provider's host instead${fix}`;
  }
  if (provider === undefined) return undefined;
  const actual = provider.host ?? (host === "" ? defaultEndpoint : host);
  if (isSameEndpoint(actual, dockerHost)) return undefined;
  return `${subject} points to ${actual}, but ${option} is ${dockerHost}. Set both to the same Docker host`;
}

/**
 * The newest API version (1.x) supported by the Docker provider that is built if none can be downloaded
 * (toolchain/installer/go/provider-docker).
 */
const builtPluginApiMinor = 41;

/**
 * Explains why an engine may reject Pulumi's Docker provider, whose own error shows only two numbers. Returns undefined if
 * it will not.
 */
export async function findOutdatedPlugin(
  { getMinApiVersion }: Pick<Engine, "getMinApiVersion">,
  dockerHost: string,
  { PATH: path = "" }: NodeJS.ProcessEnv,
): Promise<string | undefined> {
  // A plugin that Pulumi downloaded is not on PATH.
  const built = findOnPath("pulumi-resource-docker", path);
  if (built === undefined) return undefined;
  const oldest = await getMinApiVersion(dockerHost);
  if (Number(oldest.split(".")[1]) <= builtPluginApiMinor) return undefined;
  return (
    `Docker Engine requires API version ${oldest} or later, but ${built} uses 1.${builtPluginApiMinor} if quorumkit built it. If the update fails, ` +
    "use Docker Engine 28 or earlier, or remove that plugin from PATH and run pulumi plugin install resource docker"
  );
}

/** Returns whether two endpoints are the same socket. /var/run is a symlink to /run. */
export function isSameEndpoint(one: string, other: string): boolean {
  return one === other || resolveSocketPath(one) === resolveSocketPath(other);
}

function resolveSocketPath(endpoint: string): string {
  if (!endpoint.startsWith("unix://")) return endpoint;
  const path = endpoint.slice("unix://".length);
  try {
    return realpathSync(path);
  } catch {
    return path;
  }
}

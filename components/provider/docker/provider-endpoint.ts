/**
 * Checks that Pulumi's Docker provider, which creates the containers, uses the engine that the spec names and the kit
 * queries. A context, even one from the environment, overrides the provider's host, and no argument disables that.
 */
import { existsSync, realpathSync } from "node:fs";
import { delimiter, join } from "node:path";
import type { Engine } from "./engine.ts";

export const defaultEndpoint = "unix:///var/run/docker.sock";

export interface EndpointInputs {
  dockerHost: string;
  /** The option that sets it, by its config-file name. */
  option: string;
  /** Undefined if the kit creates the provider for `dockerHost`. */
  provider?: { host?: string | undefined } | undefined;
  /** The context of a provider that the program supplies. */
  providerContext?: string | undefined;
}

/** Explains why the provider would use a different engine, with the fix. Returns undefined if it uses the same one. */
export async function findEndpointMismatch(
  { endpoint }: Pick<Engine, "endpoint">,
  { dockerHost, option, provider, providerContext }: EndpointInputs,
  env: NodeJS.ProcessEnv,
): Promise<string | undefined> {
  const subject = "the Docker provider that the component is given";
  const { DOCKER_CONTEXT: inherited = "", DOCKER_HOST: host = "" } = env;
  const context = providerContext ?? inherited;
  if (context !== "") {
    const actual = await endpoint(context);
    if (actual !== undefined && isSameEndpoint(actual, dockerHost)) return undefined;
    const where = actual === undefined ? "does not exist" : `leads to ${actual}`;
    const fix = actual === undefined ? "" : `, or set ${option} to ${actual}`;
    return providerContext === undefined
      ? `the context ${context} of DOCKER_CONTEXT ${where}, and Pulumi's Docker provider follows it, while ${option} is ${dockerHost}. Run pulumi without DOCKER_CONTEXT${fix}`
      : `the context ${context} of ${subject} ${where}, while ${option} is ${dockerHost}. Give it a host instead${fix}`;
  }
  if (provider === undefined) return undefined;
  const actual = provider.host ?? (host === "" ? defaultEndpoint : host);
  if (isSameEndpoint(actual, dockerHost)) return undefined;
  return `${subject} leads to ${actual}, while ${option} is ${dockerHost}. Set both to the same engine`;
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
  const plugin = path.split(delimiter).map((folder) => join(folder, "pulumi-resource-docker"));
  const built = plugin.find((file) => existsSync(file));
  if (built === undefined) return undefined;
  const oldest = await getMinApiVersion(dockerHost);
  if (Number(oldest.split(".")[1]) <= builtPluginApiMinor) return undefined;
  return (
    `the Docker engine takes no API before ${oldest}, and ${built}, if quorumkit built it, speaks 1.${builtPluginApiMinor}. Where the update fails: ` +
    "use an engine up to version 28, or take it from PATH and run pulumi plugin install resource docker"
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

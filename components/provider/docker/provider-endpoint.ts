/**
 * Whether Pulumi's Docker provider, which makes the containers, talks to the engine that the spec names, which the kit asks.
 * A context has precedence over the provider's host, one of the environment too, and no argument turns that off.
 */
import { existsSync, realpathSync } from "node:fs";
import { delimiter, join } from "node:path";
import type { Engine } from "./engine.ts";

/** Where an engine is when nobody says it. */
export const usualEndpoint = "unix:///var/run/docker.sock";

/** What the spec says of the engine. */
export interface Wanted {
  dockerHost: string;
  /** The option that says it, as in files. */
  option: string;
  /** Undefined where the kit makes the provider, for `dockerHost`. */
  provider?: { host?: string | undefined } | undefined;
  /** Of a provider that a program gives. */
  providerContext?: string | undefined;
}

/** Why the provider would talk to another engine, what to do included; undefined where it is the same. */
export async function findOtherEngine(
  { endpoint }: Pick<Engine, "endpoint">,
  { dockerHost, option, provider, providerContext }: Wanted,
  env: NodeJS.ProcessEnv,
): Promise<string | undefined> {
  const given = "the Docker provider that the component is given";
  const { DOCKER_CONTEXT: inherited = "", DOCKER_HOST: host = "" } = env;
  const context = providerContext ?? inherited;
  if (context !== "") {
    const leads = await endpoint(context);
    if (leads !== undefined && isSame(leads, dockerHost)) return undefined;
    const where = leads === undefined ? "does not exist" : `leads to ${leads}`;
    const fix = leads === undefined ? "" : `, or set ${option} to ${leads}`;
    return providerContext === undefined
      ? `the context ${context} of DOCKER_CONTEXT ${where}, and Pulumi's Docker provider follows it, while ${option} is ${dockerHost}. Run pulumi without DOCKER_CONTEXT${fix}`
      : `the context ${context} of ${given} ${where}, while ${option} is ${dockerHost}. Give it a host instead${fix}`;
  }
  if (provider === undefined) return undefined;
  const leads = provider.host ?? (host === "" ? usualEndpoint : host);
  if (isSame(leads, dockerHost)) return undefined;
  return `${given} leads to ${leads}, while ${option} is ${dockerHost}. Set both to the same engine`;
}

/** What the Docker provider speaks at most that is built where none can be downloaded (toolchain/installer/go/provider-docker). */
const builtApi = 41;

/** Why an engine may refuse Pulumi's Docker provider, which says no more than two numbers then; undefined where it won't. */
export async function findOldPlugin(
  { oldestApi }: Pick<Engine, "oldestApi">,
  dockerHost: string,
  { PATH: path = "" }: NodeJS.ProcessEnv,
): Promise<string | undefined> {
  // One that Pulumi has downloaded lies elsewhere.
  const plugin = path.split(delimiter).map((folder) => join(folder, "pulumi-resource-docker"));
  const built = plugin.find((file) => existsSync(file));
  if (built === undefined) return undefined;
  const oldest = await oldestApi(dockerHost);
  if (Number(oldest.split(".")[1]) <= builtApi) return undefined;
  return (
    `the Docker engine takes no API before ${oldest}, and ${built}, if quorumkit built it, speaks 1.${builtApi}. Where the update fails: ` +
    "use an engine up to version 28, or take it from PATH and run pulumi plugin install resource docker"
  );
}

/** Whether two endpoints are one socket: /var/run is a link to /run. */
export function isSame(one: string, other: string): boolean {
  return one === other || socketOf(one) === socketOf(other);
}

function socketOf(endpoint: string): string {
  if (!endpoint.startsWith("unix://")) return endpoint;
  const path = endpoint.slice("unix://".length);
  try {
    return realpathSync(path);
  } catch {
    return path;
  }
}

/** Service fields that Compose and Swarm files share. */
import { coresOf, formatDuration, parseDuration, parseSize } from "@quorumkit/schema";
import type { PlannedService } from "../../../plan/service.ts";
import { confinement, dockerSettings } from "../../../resources/containers.ts";
import type { YamlValue } from "./output-files.ts";

export const network = "cluster";

/** Far more processes and threads than any service needs, and far fewer than would harm the host. */
const pidsLimit = 1024;

/** Changing this label recreates the container. It covers the settings that cannot be reloaded. */
const checksumLabel = "quorumkit.restart-checksum";

/** Names include the cluster, because a host may run several. */
function resourceName(cluster: string, resource: string): string {
  return `${cluster}_${resource}`;
}

export function commonParts(service: PlannedService): Record<string, YamlValue | undefined> {
  const { image, entryPoint, command, name, user, openFiles } = service;
  const open = getVariables(service, false);
  return {
    image: image.name,
    entrypoint: entryPoint === undefined ? undefined : [...entryPoint],
    command: command.length === 0 ? undefined : [...command],
    hostname: name,
    user: `${user.uid}:${user.gid}`,
    // The program runs as PID 1. It handles signals and reaps its children.
    init: false,
    read_only: confinement.readOnlyRoot,
    cap_drop: [...confinement.droppedCapabilities],
    environment: Object.keys(open).length === 0 ? undefined : open,
    networks: { [network]: service.aliases.length === 0 ? {} : { aliases: [...service.aliases] } },
    healthcheck: renderHealthCheck(service),
    ulimits: openFiles === undefined ? undefined : { nofile: { soft: openFiles, hard: openFiles } },
    logging: { driver: dockerSettings.logDriver, options: { ...dockerSettings.logOptions } },
    stop_grace_period: goDuration(service.stopTimeout),
    labels: sorted({ ...service.labels, [checksumLabel]: service.checksum }),
  };
}

/** Returns either the plain or the secret variables of a service, sorted by name. */
export function getVariables({ environment }: PlannedService, secret: boolean): Record<string, string> {
  const wanted = Object.entries(environment).filter(([, value]) => (value.secret === true) === secret);
  return sorted(Object.fromEntries(wanted.map(([name, { text }]) => [name, text])));
}

export function volumeMounts({ volumes }: PlannedService): YamlValue[] {
  return volumes.map(({ name, path }): YamlValue => ({ type: "volume", source: name, target: path }));
}

/** Returns a tmpfs size in bytes. The input uses Docker's units (`64m`), not the schema's. */
export function temporarySize({ size }: PlannedService["temporary"][number]): number {
  const [, amount, unit = ""] = /^(\d+)([bkmg]?)$/.exec(size) ?? [];
  if (amount === undefined) throw new RangeError(`invalid tmpfs size ${size}; use a size such as 64m`);
  return Number(amount) * 1024 ** Math.max(0, ["b", "k", "m", "g"].indexOf(unit));
}

export function renderVolumes(cluster: string, services: readonly PlannedService[]): Record<string, YamlValue> {
  const names = services.flatMap(({ volumes }) => volumes.map(({ name }) => name));
  const labels = { "quorumkit.cluster": cluster };
  return Object.fromEntries(
    [...new Set(names)].sort().map((name) => [name, { name: resourceName(cluster, name), labels }]),
  );
}

export function renderNetwork(
  { cluster, subnet }: { cluster: string; subnet?: string },
  options: Record<string, YamlValue>,
): Record<string, YamlValue | undefined> {
  return {
    name: resourceName(cluster, network),
    ...options,
    ipam: subnet === undefined ? undefined : { config: [{ subnet }] },
    labels: { "quorumkit.cluster": cluster },
  };
}

/** Renders all limits except the CPU limit. */
export function renderLimits({ limits }: PlannedService): Record<string, YamlValue> {
  return { memory: memorySize(parseSize(limits.memory)), pids: pidsLimit };
}

/** Converts a CPU quantity to Docker's format: `500m` is `0.5`. */
export function cores(quantity: string): string {
  return String(coresOf(quantity));
}

/** Formats a size for Docker, where `k`, `m` and `g` are powers of 1024. */
export function memorySize(bytes: number): string {
  const whole = Math.floor(bytes);
  const unit = (["g", "m", "k"] as const).find((_, index) => whole % 1024 ** (3 - index) === 0 && whole > 0);
  return unit === undefined ? `${whole}b` : `${whole / 1024 ** ({ g: 3, m: 2, k: 1 } as const)[unit]}${unit}`;
}

/** Go durations have no unit for days. */
function goDuration(text: string): string {
  return formatDuration(parseDuration(text));
}

/** Some images contain no program that could run a health check. */
export function hasHealthCheck({ healthCheck }: PlannedService): boolean {
  return healthCheck.command.length > 0;
}

function renderHealthCheck(service: PlannedService): YamlValue | undefined {
  if (!hasHealthCheck(service)) return undefined;
  const { command, interval, timeout, retries, startPeriod } = service.healthCheck;
  return {
    // The Docker CLI passes the user's proxy settings to containers, and busybox wget supports no proxy exceptions.
    test: ["CMD", ...(command[0] === "wget" ? ["env", "http_proxy="] : []), ...command],
    interval: goDuration(interval),
    timeout: goDuration(timeout),
    retries,
    start_period: goDuration(startPeriod),
  };
}

export function nonEmpty(list: YamlValue[]): YamlValue[] | undefined {
  return list.length === 0 ? undefined : list;
}

function sorted(map: Readonly<Record<string, string>>): Record<string, string> {
  return Object.fromEntries(Object.entries(map).sort(([a], [b]) => (a < b ? -1 : 1)));
}

/**
 * Renders secret variables for Compose's `env_file` (dotenv). Single quotes preserve everything except a backslash before a
 * quote or at the end. Such values use double quotes, with `\`, `"` and `$` escaped.
 */
export function composeEnvironmentFile(variables: Readonly<Record<string, string>>): string {
  return lines(variables, (value) =>
    /\\(?:'|$)/.test(value) ? `"${value.replaceAll(/[\\"$]/g, "\\$&")}"` : `'${value.replaceAll("'", "\\'")}'`,
  );
}

/** Renders an `env_file` for `docker stack`, which reads lines verbatim. Values must pass {@link fitsOneLine}. */
export function stackEnvironmentFile(variables: Readonly<Record<string, string>>): string {
  return lines(variables, (value) => value);
}

export function fitsOneLine(value: string): boolean {
  return !/[\r\n]/.test(value);
}

function lines(variables: Readonly<Record<string, string>>, write: (value: string) => string): string {
  return Object.entries(variables)
    .map(([name, value]) => `${name}=${write(value)}\n`)
    .join("");
}

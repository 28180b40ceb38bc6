/** Builds @pulumi/docker args for the containers of services. */
import { availableParallelism } from "node:os";
import * as docker from "@pulumi/docker";
import * as pulumi from "@pulumi/pulumi";
import { checksumOf, coresOf, parseDuration, parseSize } from "@quorumkit/schema";
import { containsHidden, reveal } from "../../plan/args/secrets.ts";
import { dnsOptions, dockerName } from "../../plan/docker-host.ts";
import type { PlannedService, ServiceGpus } from "../../plan/service.ts";
import { override } from "../children.ts";
import { confinement, dockerSettings } from "../containers.ts";
import type { ServiceFiles } from "../host/docker.ts";
import { getCopiedFiles, hostDirectory, hostMounts } from "./files.ts";
import { getDockerName, getImageId } from "./host.ts";
import type { ClusterContext, DockerChildName } from "./context.ts";

/** Returns the hardening args for every container of the kit. See {@link confinement}. */
export function hardening(user: PlannedService["user"], temporary: PlannedService["temporary"]) {
  return {
    user: `${user.uid}:${user.gid}`,
    readOnly: confinement.readOnlyRoot,
    securityOpts: [...dockerSettings.securityOptions],
    capabilities: { drops: [...confinement.droppedCapabilities] },
    tmpfs: Object.fromEntries(
      temporary.map(({ path, size }) => [path, dockerSettings.memoryOptions(path, size, user)]),
    ),
    restart: "unless-stopped",
    mustRun: true,
    logDriver: dockerSettings.logDriver,
    logOpts: { ...dockerSettings.logOptions },
  };
}

/**
 * Returns the resource limit args. The CPU limit is rounded up to whole cores of this host (the Docker host), because the
 * plugin that is built if none can be downloaded does not support fractional cores. The CPU set starts at `first`, so that
 * containers are spread over the cores.
 */
export function resourceLimits(
  { cpu, memory }: PlannedService["limits"],
  first = 0,
  hostCores = availableParallelism(),
) {
  const megabytes = Math.floor(parseSize(memory) / (1024 * 1024));
  const cores = coresOf(cpu);
  return {
    cpuShares: Math.max(2, Math.round(cores * 1024)),
    cpuSet: cpuSet(Math.min(Math.max(Math.ceil(cores), 1), hostCores), first, hostCores),
    memory: megabytes,
    memorySwap: megabytes,
  };
}

/** Returns `count` cores starting at `first`, wrapping around to core 0. */
function cpuSet(count: number, first: number, hostCores: number): string {
  if (count === hostCores) return `0-${hostCores - 1}`;
  const start = first % hostCores;
  const end = start + count;
  if (end <= hostCores) return `${start}-${end - 1}`;
  return `0-${end - hostCores - 1},${start}-${hostCores - 1}`;
}

export function toSeconds(duration: string): number {
  return Math.ceil(parseDuration(duration) / 1000);
}

/** Formats a duration as Docker does (`1m30s`). Any other format would show a diff on every refresh. */
export function dockerDuration(duration: string): string {
  const milliseconds = parseDuration(duration);
  const seconds = milliseconds / 1000;
  if (seconds < 1) return `${milliseconds}ms`;
  const hours = Math.floor(seconds / 3600);
  const minutes = Math.floor((seconds % 3600) / 60);
  const rest = `${Number((seconds % 60).toFixed(3))}s`;
  if (hours > 0) return `${hours}h${minutes}m${rest}`;
  return minutes > 0 ? `${minutes}m${rest}` : rest;
}

/** Each limit is a separate Output, so that an override can replace just one. */
export function limitArgs(limits: pulumi.Output<PlannedService["limits"]>, position = 0) {
  const { cpuShares, cpuSet, memory, memorySwap } = limits.apply((planned) => resourceLimits(planned, position));
  return { cpuShares, cpuSet, memory, memorySwap };
}

export function healthArgs(healthCheck: pulumi.Output<PlannedService["healthCheck"]>, timeout: pulumi.Output<string>) {
  const stopTimeout = timeout.apply(toSeconds);
  return {
    healthcheck: healthCheck.apply(({ command, interval, timeout: limit, startPeriod, retries }) => ({
      tests: command.length === 0 ? ["NONE"] : ["CMD", ...command],
      interval: dockerDuration(interval),
      timeout: dockerDuration(limit),
      startPeriod: dockerDuration(startPeriod),
      retries,
    })),
    stopSignal: "SIGTERM",
    stopTimeout,
    destroyGraceSeconds: stopTimeout,
  };
}

/** Args that the kit manages. */
export const ownedKeys = [
  "name",
  "image",
  "command",
  "mounts",
  "user",
  "readOnly",
  "securityOpts",
  "capabilities",
  "labels",
] as const;

interface ContainerSpec {
  /** Name of the service. */
  name: string;
  service: pulumi.Output<PlannedService>;
  image: docker.RemoteImage;
  volumes: readonly docker.Volume[];
  /** Mount paths of the service's file directories, which are read-only. */
  paths: readonly string[];
  /** Variables in addition to those in the plan. */
  environment?: Readonly<Record<string, string>>;
  /** Value of the label `quorumkit.checksum`. A change replaces the container. */
  checksum: pulumi.Output<string>;
  /** The container's index in the cluster, used as the first core of a limited CPU set. */
  position: number;
}

export function createImage(
  context: ClusterContext,
  name: string,
  service: pulumi.Output<PlannedService>,
): docker.RemoteImage {
  const args = override(context, "image", { name: service.image.name, keepLocally: true }, ["name"]);
  const options = { parent: context.component, provider: context.host.provider, dependsOn: [context.host.check] };
  return new docker.RemoteImage(`${context.name}-${name}-image`, args, options);
}

export function createContainer(
  context: ClusterContext,
  child: DockerChildName,
  spec: ContainerSpec,
  order: Pick<pulumi.CustomResourceOptions, "dependsOn" | "replaceWith">,
): docker.Container {
  const args = override(context, child, containerArgs(context, spec), ownedKeys);
  const options = { parent: context.component, provider: context.host.provider, deleteBeforeReplace: true, ...order };
  return new docker.Container(`${context.name}-${spec.name}`, args, options);
}

function containerArgs(context: ClusterContext, spec: ContainerSpec): docker.ContainerArgs {
  const { name, service, image, volumes, paths, environment = {}, checksum, position } = spec;
  const directories = paths.map((path) => ({ source: hostDirectory(context, name, path), target: path }));
  const security = service.apply(({ user, temporary }) => hardening(user, temporary));
  return {
    user: security.user,
    readOnly: security.readOnly,
    securityOpts: security.securityOpts,
    capabilities: security.capabilities,
    tmpfs: security.tmpfs,
    restart: security.restart,
    mustRun: security.mustRun,
    logDriver: security.logDriver,
    logOpts: security.apply(({ logOpts }) => ({ ...logOpts })),
    ...limitArgs(service.limits, position),
    ulimits: service.apply(({ openFiles }) =>
      openFiles === undefined ? undefined : [{ name: "nofile", soft: openFiles, hard: openFiles }],
    ) as pulumi.Output<{ name: string; soft: number; hard: number }[]>,
    gpus: service.apply(({ gpus }) => (gpus === undefined ? undefined : gpuOption(gpus))) as pulumi.Output<string>,
    name: getDockerName(context.placement, name),
    image: getImageId(context.host, image),
    entrypoints: service.apply(({ entryPoint }) => entryPoint) as pulumi.Output<string[]>,
    command: service.command,
    envs: toEnvList(service, environment),
    networksAdvanced: pulumi
      .all([context.network.name, service])
      .apply(([network, { aliases }]) => [{ name: network, aliases: [...new Set([name, ...aliases])] }]),
    dnsOpts: [...dnsOptions],
    mounts: pulumi
      .all([
        service,
        pulumi.all(volumes.map((volume) => volume.name)),
        pulumi.all(directories),
        context.placement.origin,
      ])
      .apply(([planned, names, bound, stack]) => [
        ...bound.map(({ source, target }) => ({ type: "bind", source, target, readOnly: true })),
        ...hostMounts(planned, bound[0]?.source ?? ""),
        ...(planned.writtenPaths ?? []).map((path) => ({ type: "bind", source: path, target: path, readOnly: false })),
        ...mountedVolumes(planned, names, stack),
      ]),
    ports: service.apply(({ ports }) =>
      ports
        .flatMap(({ port, publish }) =>
          publish === undefined
            ? []
            : [{ internal: port, external: publish.port, ip: publish.address, protocol: "tcp" }],
        )
        // Docker returns ports in this order. Any other order would show a permanent diff.
        .sort((a, b) => a.internal - b.internal),
    ),
    labels: pulumi
      .all([service, context.cluster, checksum, context.placement.origin])
      .apply(([planned, cluster, sum, stack]) =>
        Object.entries({
          ...planned.labels,
          "quorumkit.cluster": cluster,
          "quorumkit.service": planned.name,
          "quorumkit.stack": stack,
          "quorumkit.checksum": sum,
        }).map(([label, value]) => ({ label, value })),
      ),
    ...healthArgs(service.healthCheck, service.stopTimeout),
  };
}

/** `names` are the volumes that the service itself creates, in plan order. */
function mountedVolumes({ volumes }: PlannedService, names: readonly string[], stack: string) {
  const own = volumes.filter(({ shared }) => shared !== true);
  return volumes.map((volume) => ({
    type: "volume",
    source: volume.shared === true ? dockerName(stack, volume.name) : (names[own.indexOf(volume)] ?? ""),
    target: volume.path,
  }));
}

/** Formats a device request as the CSV value of `docker run --gpus`. */
export function gpuOption({ driver, devices }: ServiceGpus): string {
  const which = "count" in devices ? `count=${devices.count}` : `"device=${devices.ids.join(",")}"`;
  return `driver=${driver},${which}`;
}

interface ChecksumInputs {
  service: pulumi.Output<PlannedService>;
  image: docker.RemoteImage;
  /** The file resources and their mount paths. */
  files: readonly { path: string; resource: ServiceFiles }[];
}

/**
 * Returns a checksum of everything that replaces the container: the plan's checksum, the image, files that are not reloaded,
 * and overrides.
 */
export function containerChecksum(
  { overrides, host }: Pick<ClusterContext, "overrides" | "host">,
  child: DockerChildName,
  { service, image, files }: ChecksumInputs,
): pulumi.Output<string> {
  const checksums = pulumi.all(files.map(({ resource }) => resource.checksum));
  return pulumi.all([service, getImageId(host, image), checksums]).apply(([planned, imageId, sums]) => {
    const cold = files.flatMap(({ path }, index) =>
      planned.files.some(({ directory, reload }) => directory === path && reload === undefined)
        ? [[path, sums[index] ?? ""]]
        : [],
    );
    const given = overrides[child] ?? null;
    const copies = getCopiedFiles(planned);
    const sum = checksumOf({
      checksum: planned.checksum,
      imageId,
      override: reveal(given),
      files: cold,
      ...(copies === undefined ? {} : { copies: Object.keys(copies).sort() }),
    });
    // An attacker with the other inputs could brute-force a weak secret from the checksum.
    return containsHidden(given) ? pulumi.secret(sum) : pulumi.output(sum);
  });
}

/** The entire list is secret if any variable is. */
function toEnvList(
  service: pulumi.Output<PlannedService>,
  more: Readonly<Record<string, string>>,
): pulumi.Output<string[]> {
  return service.apply(({ environment }) => {
    const texts = { ...Object.fromEntries(Object.entries(environment).map(([key, { text }]) => [key, text])), ...more };
    const list = Object.entries(texts)
      .map(([key, text]) => `${key}=${text}`)
      .sort();
    return Object.values(environment).some(({ secret }) => secret === true) ? pulumi.secret(list) : pulumi.output(list);
  });
}

/** Renders a service plan as a `stack.yaml` for `docker stack deploy`, with its config and secret files. Pure. */
import { createHmac } from "node:crypto";
import { formatDuration, parseDuration, parseSize, show, type Problem } from "@quorumkit/schema";
import { engines } from "@quorumkit/schema/internal/workloads.ts";
import { escapeGoTemplate } from "../../../plan/go-template.ts";
import type { PlannedService, ServiceGpus, ServicePlan, ServicePort } from "../../../plan/service.ts";
import {
  commonParts,
  cores,
  fitsOneLine,
  renderLimits,
  nonEmpty,
  memorySize,
  network,
  renderNetwork,
  stackEnvironmentFile,
  temporarySize,
  getVariables,
  volumeMounts,
  renderVolumes,
} from "./service-parts.ts";
import {
  resolveContent,
  type Materials,
  octal,
  joinOutputPath,
  type OutputFile,
  collectOutputFiles,
  type OutputFiles,
  renderYaml,
  type YamlValue,
} from "./output-files.ts";

export const stackFileName = "stack.yaml";

/** A Swarm config or secret. It is immutable, so changed content creates a new one. */
interface SwarmObject {
  kind: "configs" | "secrets";
  key: string;
  name: string;
  file: OutputFile;
  grant: YamlValue;
}

/** A node's resource requests, as Kubernetes quantities. */
export type NodeRequests = PlannedService["limits"];

/**
 * Renders a plan for Swarm, and reserves `requests` for each node. The same inputs yield the same bytes. See {@link
 * swarmProblems}.
 */
export function swarmStack(plan: ServicePlan, materials: Materials, requests: NodeRequests): OutputFiles {
  const { cluster, services } = plan;
  const rendered = services
    .map(escapeTemplates)
    .map((service) => ({ service, ...renderFiles(cluster, service, materials) }));
  const objects = rendered.flatMap((service) => service.objects);
  const text = renderYaml(headerComment(plan), {
    // Older Docker versions treat a file without a version as Compose format 1.
    version: "3.9",
    services: Object.fromEntries(
      rendered.map(({ service, objects: own, environmentFile }) => [
        service.name,
        {
          ...commonParts(service),
          env_file: environmentFile === undefined ? undefined : [`./${environmentFile.path}`],
          configs: renderGrants(own, "configs"),
          secrets: renderGrants(own, "secrets"),
          volumes: nonEmpty([
            ...service.hostPaths.map(({ host, path }) => ({
              type: "bind",
              source: host,
              target: path,
              read_only: true,
            })),
            ...(service.writtenPaths ?? []).map((path): YamlValue => ({ type: "bind", source: path, target: path })),
            ...volumeMounts(service),
            // Without a mode they are world-writable, like /tmp.
            ...service.temporary.map((directory): YamlValue => ({
              type: "tmpfs",
              target: directory.path,
              tmpfs: { size: temporarySize(directory) },
            })),
          ]),
          ports: nonEmpty(renderPorts(service)),
          deploy: renderDeploy(cluster, service, requests),
        },
      ]),
    ),
    networks: {
      // Traffic between services crosses the network between hosts.
      [network]: renderNetwork(plan, { driver: "overlay", driver_opts: { encrypted: "true" } }),
    },
    volumes: renderVolumes(cluster, services),
    configs: renderDefinitions(objects, "configs"),
    secrets: renderDefinitions(objects, "secrets"),
  });
  const extraFiles = rendered.flatMap(({ objects: own, environmentFile }) => [
    ...own.map(({ file }) => file),
    ...(environmentFile === undefined ? [] : [environmentFile]),
  ]);
  return collectOutputFiles({ path: stackFileName, text, secret: false }, extraFiles);
}

/** Swarm evaluates variables and mount paths as Go templates. */
function escapeTemplates(service: PlannedService): PlannedService {
  const { environment, hostPaths, writtenPaths = [] } = service;
  return {
    ...service,
    environment: Object.fromEntries(
      Object.entries(environment).map(([name, value]) => [name, { ...value, text: escapeGoTemplate(value.text) }]),
    ),
    hostPaths: hostPaths.map(({ host, path }) => ({ host: escapeGoTemplate(host), path: escapeGoTemplate(path) })),
    writtenPaths: writtenPaths.map(escapeGoTemplate),
  };
}

/** Returns errors for what Swarm does not support, and warnings for what it does differently. */
export function swarmProblems({ subnet, services }: ServicePlan): Problem[] {
  const problems: Problem[] = [];
  if (subnet?.includes(":") === true) {
    const want = "an IPv4 network, because Swarm networks support only IPv4";
    const message = `subnet must be ${want}, got ${show(subnet)}`;
    problems.push({ severity: "error", path: "target.compose.subnet", message, got: subnet, want, rule: "swarm-ipv4" });
  }
  const address = services
    .flatMap(({ ports }) => ports.flatMap(({ publish }) => publish ?? []))
    .find((publish) => getExposure(publish) === "one")?.address;
  if (address !== undefined) {
    const want =
      "0.0.0.0 (publish on all addresses) or 127.0.0.1 (publish nothing), because Swarm cannot publish on a specific address";
    const message = `publish_address must be ${want}, got ${show(address)}`;
    const path = "target.compose.publish_address";
    problems.push({ severity: "error", path, message, got: address, want, rule: "swarm-publishes-everywhere" });
  }
  const members = services.filter(({ kind }) => kind === "node");
  if (members.length > 1 && members.some(({ volumes }) => volumes.some(({ backups }) => backups === true))) {
    const path = "backup.storage.type";
    const want = "s3, or filesystem with a path that all Swarm nodes share";
    const message = `${path} should be ${want}: any member can become the leader and take backups, but each host has its own volume`;
    problems.push({ severity: "warning", path, message, got: "filesystem", want, rule: "swarm-backups-are-shared" });
  }
  const named = services.find(({ gpus }) => gpus !== undefined && "ids" in gpus.devices);
  if (named !== undefined) {
    const want = "unset (use count instead): Swarm assigns the devices";
    const section = engines.find(({ kind }) => kind === named.kind)?.options.deployment ?? named.name;
    const path = `${section}.gpus.device_ids`;
    problems.push({ severity: "error", path, message: `${path} must be ${want}`, want, rule: "swarm-chooses-devices" });
  }
  for (const service of services) {
    for (const [name, value] of Object.entries(getVariables(service, true))) {
      if (fitsOneLine(value)) continue;
      const want = "a single line: a Swarm stack reads secret variables from a file with one variable per line";
      const message = `${name} of ${service.name} must be ${want}`;
      problems.push({ severity: "error", path: "", message, want, rule: "swarm-variables-have-one-line" });
    }
  }
  return problems;
}

/** Returns the cores that a host needs to run any service. Docker rejects a limit above the host's core count. */
export function neededCores({ services }: ServicePlan): number {
  return Math.ceil(Math.max(...services.map(({ limits }) => Number(cores(limits.cpu)))));
}

/** Returns the ports that Compose publishes on loopback. Swarm can only publish on all addresses, so they are omitted. */
export function unpublishedPorts({ services }: ServicePlan): { service: string; port: number }[] {
  return services.flatMap(({ name: service, ports }) =>
    ports.flatMap(({ port, publish }) =>
      publish !== undefined && getExposure(publish) === "host" ? [{ service, port }] : [],
    ),
  );
}

/** Returns the commands that assign each pinned service to a Swarm host. */
export function labelCommands({ cluster, services }: ServicePlan): string[] {
  const labels = services.filter(isPinned).map((service) => hostLabel(cluster, service));
  return [...new Set(labels)].map((label) => `docker node update --label-add ${label}=true MACHINE`);
}

function headerComment(plan: ServicePlan): string[] {
  const { cluster, services } = plan;
  const unpublished = unpublishedPorts(plan).map(({ service, port }) => `${service}:${port}`);
  return [
    `The quorumkit cluster ${cluster} for Docker Swarm: ${services.map(({ name }) => name).join(", ")}.`,
    "Generated by `quorumkit compose-file`. Its next run overwrites manual changes, so edit the stack file",
    "instead. See docs/compose-file.md.",
    "",
    "Services with data, published ports or host files are pinned to a Swarm node by label. A node can have several labels:",
    "",
    ...labelCommands(plan).map((command) => `  ${command}`),
    "",
    `  start, update   docker stack deploy --compose-file ${stackFileName} ${cluster}`,
    `  stop            docker stack rm ${cluster}    (keeps the data in each host's volumes)`,
    ...(unpublished.length === 0
      ? []
      : ["", `Not published, because Swarm cannot publish on the loopback address only: ${unpublished.join(", ")}.`]),
  ];
}

function renderFiles(
  cluster: string,
  service: PlannedService,
  materials: Materials,
): { objects: SwarmObject[]; environmentFile?: OutputFile } {
  const objects = service.files.flatMap(({ directory, files }) =>
    files.map((file): SwarmObject => {
      const { text, secret } = resolveContent(service, file, materials);
      const kind = secret ? "secrets" : "configs";
      const path = joinOutputPath(secret ? "secrets" : "config", service.name, directory, file.name);
      const target = `/${joinOutputPath(directory, file.name)}`;
      const hash = createHmac("sha256", materials.nameKey)
        .update(JSON.stringify([cluster, service.name, target, text]))
        .digest("hex")
        .slice(0, 12);
      const base = `${service.name}-${file.name.split("/").at(-1) ?? ""}`.replaceAll(/[^A-Za-z0-9.-]/g, "-");
      const key = `${base.slice(0, 51)}-${hash}`;
      const { uid, gid } = service.user;
      return {
        kind,
        key,
        // Docker's limit is 64 characters.
        name: `${`${cluster}-${base}`.slice(0, 51)}-${hash}`,
        file: { path, text, secret },
        grant: { source: key, target, uid: String(uid), gid: String(gid), mode: octal(secret ? 0o400 : 0o444) },
      };
    }),
  );
  const secrets = getVariables(service, true);
  if (Object.keys(secrets).length === 0) return { objects };
  const path = joinOutputPath("secrets", `${service.name}.env`);
  return { objects, environmentFile: { path, text: stackEnvironmentFile(secrets), secret: true } };
}

function renderGrants(objects: readonly SwarmObject[], kind: SwarmObject["kind"]): YamlValue[] | undefined {
  return nonEmpty(objects.filter((object) => object.kind === kind).map(({ grant }) => grant));
}

function renderDefinitions(objects: readonly SwarmObject[], kind: SwarmObject["kind"]): YamlValue | undefined {
  const own = objects.filter((object) => object.kind === kind);
  if (own.length === 0) return undefined;
  return Object.fromEntries(own.map(({ key, name, file }) => [key, { name, file: `./${file.path}` }]));
}

/** Classifies a published port: all addresses, one address, or loopback only. */
function getExposure({ address }: NonNullable<ServicePort["publish"]>): "all" | "one" | "host" {
  if (address === "0.0.0.0" || address === "::") return "all";
  return address === "::1" || address === "localhost" || address.startsWith("127.") ? "host" : "one";
}

/** Uses host mode, because the routing mesh would hide client addresses. */
function renderPorts({ ports }: PlannedService): YamlValue[] {
  return ports.flatMap(({ port, publish }): YamlValue[] =>
    publish === undefined || getExposure(publish) !== "all"
      ? []
      : [{ target: port, published: publish.port, protocol: "tcp", mode: "host" }],
  );
}

function isPinned({ volumes, hostPaths, writtenPaths = [], ports }: PlannedService): boolean {
  const published = ports.some(({ publish }) => publish !== undefined && getExposure(publish) === "all");
  return volumes.length > 0 || hostPaths.length > 0 || writtenPaths.length > 0 || published;
}

/** Services that share a volume run on the host of the first one. The backup volume is exempt, so members stay apart. */
function hostLabel(cluster: string, { name, after, volumes }: PlannedService): string {
  const [first = name] = volumes.some(({ shared, backups }) => shared === true && backups !== true) ? after : [];
  return `quorumkit.${cluster}.${first}`;
}

function renderDeploy(cluster: string, service: PlannedService, requests: NodeRequests): YamlValue {
  const { interval, retries, startPeriod } = service.healthCheck;
  const change = {
    parallelism: 1,
    delay: "10s",
    // The longest time until a service that fails to start is marked unhealthy.
    monitor: formatDuration(parseDuration(startPeriod) + retries * parseDuration(interval)),
    // Two instances would share a volume or a host port.
    order: "stop-first",
  };
  return {
    mode: "replicated",
    replicas: 1,
    // Resolve to the container's own address, because nodes identify each other by it.
    endpoint_mode: "dnsrr",
    placement: {
      ...(isPinned(service) ? { constraints: [`node.labels.${hostLabel(cluster, service)} == true`] } : {}),
      max_replicas_per_node: 1,
    },
    update_config: { ...change, failure_action: "rollback" },
    rollback_config: { ...change, failure_action: "pause" },
    restart_policy: { condition: "any", delay: "5s" },
    resources: {
      limits: { cpus: cores(service.limits.cpu), ...renderLimits(service) },
      reservations: renderReservations(service, requests),
    },
  };
}

/** Supporting services rarely need their full limit, so they reserve only a part of it. */
function renderReservations(service: PlannedService, nodeRequests: NodeRequests): YamlValue {
  const { kind, limits, gpus } = service;
  const requests = kind === "node" ? nodeRequests : service.requests;
  if (requests !== undefined) {
    return {
      cpus: cores(requests.cpu),
      memory: memorySize(parseSize(requests.memory)),
      ...(gpus === undefined ? {} : { generic_resources: [genericResource(gpus)] }),
    };
  }
  return { cpus: String(Number(cores(limits.cpu)) / 10), memory: memorySize(parseSize(limits.memory) / 2) };
}

/** Swarm has no device requests. Hosts advertise their GPUs under this name (`node-generic-resources`). */
function genericResource({ driver, devices }: ServiceGpus): YamlValue {
  const value = "count" in devices ? devices.count : devices.ids.length;
  return { discrete_resource_spec: { kind: `${driver.toUpperCase()}-GPU`, value } };
}

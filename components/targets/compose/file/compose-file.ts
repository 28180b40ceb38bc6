/** Renders a service plan as a `compose.yaml` and the files that it mounts. Pure. */
import { coresOf } from "@quorumkit/schema";
import { dnsOptions } from "../../../plan/docker-host.ts";
import type { PlannedService, ServicePlan } from "../../../plan/service.ts";
import { findSidecarService } from "../../../plan/sidecar.ts";
import { dockerSettings } from "../../../resources/containers.ts";
import {
  commonParts,
  composeEnvironmentFile,
  hasHealthCheck,
  renderLimits,
  nonEmpty,
  network,
  renderNetwork,
  temporarySize,
  getVariables,
  volumeMounts,
  renderVolumes,
} from "./service-parts.ts";
import {
  resolveContent,
  type Materials,
  joinOutputPath,
  type OutputFile,
  collectOutputFiles,
  type OutputFiles,
  renderYaml,
  type YamlValue,
} from "./output-files.ts";

export const composeFileName = "compose.yaml";

/** Deterministic: the same plan and materials yield the same bytes. */
export function composeFile(plan: ServicePlan, materials: Pick<Materials, "texts">): OutputFiles {
  const { cluster, services } = plan;
  const byName = new Map(services.map((service) => [service.name, service]));
  const rendered = services.map((service) => ({ service, ...renderFiles(service, materials) }));
  const text = renderYaml(headerComment(plan), {
    name: cluster,
    services: Object.fromEntries(
      rendered.map(({ service, mounts, environmentFile }) => [
        service.name,
        {
          ...commonParts(service),
          security_opt: [...dockerSettings.securityOptions],
          dns_opt: [...dnsOptions],
          env_file: environmentFile === undefined ? undefined : [`./${environmentFile}`],
          volumes: nonEmpty([
            ...mounts,
            ...service.hostPaths.map(({ host, path }) => bindMount(host, path)),
            ...(service.writtenPaths ?? []).map(writableMount),
            ...volumeMounts(service),
          ]),
          tmpfs: nonEmpty(
            service.temporary.map(
              (directory) =>
                `${directory.path}:${dockerSettings.memoryOptions(directory.path, temporarySize(directory), service.user)}`,
            ),
          ),
          ports: nonEmpty(renderPorts(service)),
          depends_on: renderDependencies(service, byName),
          ...cpuTime(service),
          deploy: { resources: { limits: renderLimits(service), reservations: renderDevices(service) } },
          // Disables swap, because a service that swaps is slower than one that restarts.
          memswap_limit: renderLimits(service)["memory"],
          restart: "unless-stopped",
        },
      ]),
    ),
    networks: {
      [network]: renderNetwork(plan, {
        driver: "bridge",
        ...(plan.subnet?.includes(":") === true ? { enable_ipv6: true } : {}),
      }),
    },
    volumes: renderVolumes(cluster, services),
  });
  const extraFiles = rendered.flatMap(({ files }) => files);
  return collectOutputFiles({ path: composeFileName, text, secret: false }, extraFiles);
}

/**
 * Returns the commands that apply changes. Compose stops all changed services before it starts any, so nodes are updated one
 * at a time, each after the previous one is ready. `file` is the shell-quoted file name.
 */
export function updateCommands({ services }: ServicePlan, file: string): string[] {
  const up = `docker compose --file ${file} up --detach --wait`;
  const nodes = services.filter(({ kind }) => kind === "node");
  const withSidecar = (node: string) => [node, findSidecarService(services, node)?.name ?? []].flat();
  const update = ({ name, ports }: PlannedService) =>
    [`${up} --no-deps ${withSidecar(name).join(" ")}`, ...readyCommands(ports)].join(" && ");
  return [...nodes.map(update), up];
}

/** Waits until a node is ready. Skips TLS verification, because the certificate is for the node's name and not its address. */
function readyCommands(ports: PlannedService["ports"]): string[] {
  const api = ports.find(({ name, publish }) => publish !== undefined && name.startsWith("api"));
  if (api?.publish === undefined) return [];
  const { address, port } = api.publish;
  const host = address.includes(":") ? `[${address}]` : address;
  const url = `${api.name === "api-tls" ? "https" : "http"}://${host}:${port}/api/v1/ready`;
  return [`curl -fsSk -o /dev/null --retry 90 --retry-delay 1 --retry-all-errors ${url}`];
}

function headerComment({ cluster, services }: ServicePlan): string[] {
  return [
    `The quorumkit cluster ${cluster} for Docker Compose: ${services.map(({ name }) => name).join(", ")}.`,
    "Written by `quorumkit compose-file`. What is changed here by hand is undone by its next run: change the stack file",
    "instead. See docs/compose-file.md.",
    "",
    "  start    docker compose up --detach --wait",
    "  stop     docker compose down",
    "           the data stays in its volumes; --volumes deletes it",
    "  update   one node after the other, by the commands in docs/compose-file.md",
  ];
}

/** Mounts entire directories, so that a running service sees replaced files. */
function renderFiles(service: PlannedService, materials: Pick<Materials, "texts">) {
  const files: OutputFile[] = [];
  const mounts: YamlValue[] = [];
  for (const { directory, files: planned } of service.files.filter((each) => each.files.length > 0)) {
    const contents = planned.map((file) => ({ file, ...resolveContent(service, file, materials) }));
    const secret = contents.some((content) => content.secret);
    const folder = joinOutputPath(secret ? "secrets" : "config", service.name, directory);
    mounts.push(bindMount(`./${folder}`, directory));
    for (const { file, text } of contents) {
      files.push({ path: joinOutputPath(folder, file.name), text, secret, reader: service.user });
    }
  }
  const secrets = getVariables(service, true);
  if (Object.keys(secrets).length === 0) return { files, mounts };
  const environmentFile = joinOutputPath("secrets", `${service.name}.env`);
  files.push({ path: environmentFile, text: composeEnvironmentFile(secrets), secret: true });
  return { files, mounts, environmentFile };
}

/** Sets the CPU limit as a quota. Docker rejects `cpus` above the host's core count, which is unknown here. */
function cpuTime({ limits }: PlannedService): Record<string, YamlValue> {
  const period = 100_000;
  return { cpu_period: period, cpu_quota: Math.max(1_000, Math.round(coresOf(limits.cpu) * period)) };
}

function renderDevices({ gpus }: PlannedService): YamlValue | undefined {
  if (gpus === undefined) return undefined;
  const { driver, devices } = gpus;
  const which = "count" in devices ? { count: devices.count } : { device_ids: [...devices.ids] };
  return { devices: [{ driver, ...which, capabilities: ["gpu"] }] };
}

function writableMount(path: string): YamlValue {
  return { type: "bind", source: path, target: path, bind: { create_host_path: false } };
}

/** By default, Docker would create a missing source directory. */
function bindMount(source: string, target: string): YamlValue {
  return { type: "bind", source, target, read_only: true, bind: { create_host_path: false } };
}

function renderPorts({ ports }: PlannedService): YamlValue[] {
  return ports.flatMap(({ port, publish }): YamlValue[] =>
    publish === undefined
      ? []
      : [{ target: port, published: String(publish.port), host_ip: publish.address, protocol: "tcp" }],
  );
}

/**
 * Dependents only wait for nodes to start, because they tolerate a node that is down. Other dependencies must be healthy if
 * they have a health check.
 */
function renderDependencies({ after }: PlannedService, services: ReadonlyMap<string, PlannedService>) {
  if (after.length === 0) return undefined;
  const condition = (name: string) => {
    const other = services.get(name);
    const known = other !== undefined && hasHealthCheck(other) && other.kind !== "node";
    return known ? "service_healthy" : "service_started";
  };
  return Object.fromEntries([...after].sort().map((name) => [name, { condition: condition(name) }]));
}

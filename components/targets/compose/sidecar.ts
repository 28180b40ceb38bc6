/** Renders the workload's engine and volumes as services and volumes of a Docker host. Pure. */
import { checksumOf, type ClusterSpec } from "@quorumkit/schema";
import { containerDataDirectory, type EngineDeployment } from "@quorumkit/schema/internal/workloads.ts";
import type { PlannedNode } from "../../plan/plan.ts";
import type { PlannedService, ServiceGpus, ServiceVolume } from "../../plan/service.ts";
import { findSidecar, type PlannedVolume, planVolume, sidecarName } from "../../plan/sidecar.ts";
import { nodeAccount, nodeTmpfs } from "../../resources/containers.ts";

export function nodeVolume(nodeId: string, { name, path, keep }: PlannedVolume): ServiceVolume {
  return { name: `${nodeId}-${name}`, path, keep };
}

export function planSidecarService(spec: ClusterSpec, { id, role, config }: PlannedNode): PlannedService | undefined {
  const sidecar = findSidecar(spec, role);
  if (sidecar === undefined) return undefined;
  const { engine, image, limits, requests } = sidecar;
  const { args, env } = engine.command(config, {
    host: "0.0.0.0",
    port: engine.port,
    home: "/tmp",
    dataDirectory: containerDataDirectory,
    container: sidecar,
  });
  const gpus = planGpus(sidecar);
  const checksummed = {
    name: sidecarName(engine, id),
    kind: engine.kind,
    image: { name: image, option: `${engine.options.deployment}.image` },
    command: args,
    environment: Object.fromEntries(Object.entries(env).map(([name, text]) => [name, { text }])),
    user: nodeAccount,
    files: [],
    hostPaths: [],
    temporary: nodeTmpfs,
    // Not published, because the engine is unauthenticated.
    ports: [{ name: "api", port: engine.port }],
    healthCheck: {
      command: [...engine.probe.command],
      interval: "5s",
      timeout: "5s",
      startPeriod: engine.settings(config).startTimeout,
      retries: 3,
    },
    limits,
    ...(gpus === undefined ? {} : { gpus }),
    stopTimeout: "30s",
    // A new volume takes its owner from the image that mounts it first, and only the node's image has the right one.
    after: [id],
    aliases: [],
    labels: { [`quorumkit.${engine.kind}-of`]: id },
  } satisfies Omit<PlannedService, "volumes" | "requests" | "checksum">;
  return {
    ...checksummed,
    requests: { cpu: requests.cpu, memory: requests.memory },
    volumes: engine.volumes.map((volume) => ({ ...nodeVolume(id, planVolume(spec, volume)), shared: true })),
    checksum: checksumOf(checksummed),
  };
}

function planGpus({ gpus }: EngineDeployment): ServiceGpus | undefined {
  if (gpus === undefined) return undefined;
  const { driver, count, deviceIds } = gpus;
  if (deviceIds.length > 0) return { driver, devices: { ids: [...deviceIds] } };
  return count > 0 ? { driver, devices: { count } } : undefined;
}

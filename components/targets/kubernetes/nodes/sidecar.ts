/** Renders the workload's engine as a container of a member's pod. Pure. */
import type { types } from "@pulumi/kubernetes";
import type { ClusterSpec } from "@quorumkit/schema";
import { containerDataDirectory, volumePath } from "@quorumkit/schema/internal/workloads.ts";
import type { PlannedNode } from "../../../plan/plan.ts";
import { findSidecar } from "../../../plan/sidecar.ts";
import { containerSecurity, toQuantity, toSeconds, escapeExpansion } from "../common.ts";

const startupPeriodSeconds = 5;

interface SidecarPodParts {
  containers: types.input.core.v1.Container[];
  volumes: types.input.core.v1.Volume[];
  runtimeClassName?: string | undefined;
}

/** The engine listens on the pod's loopback address, which the kubelet cannot reach, so its probes are commands. */
export function planSidecarContainer(spec: ClusterSpec, { role, config }: PlannedNode): SidecarPodParts {
  const sidecar = findSidecar(spec, role);
  if (sidecar === undefined) return { containers: [], volumes: [] };
  const { engine, image, requests, limits, gpus } = sidecar;
  const { args, env } = engine.command(config, {
    host: "127.0.0.1",
    port: engine.port,
    home: "/tmp",
    dataDirectory: containerDataDirectory,
    container: sidecar,
  });
  const exec = { command: [...engine.probe.command] };
  const temporary = { name: `${engine.name}-tmp`, emptyDir: { sizeLimit: "1Gi" } };
  const container: types.input.core.v1.Container = {
    name: engine.name,
    image,
    imagePullPolicy: spec.target.kubernetes.imagePullPolicy,
    args: args.map(escapeExpansion),
    env: Object.entries(env).map(([name, value]) => ({ name, value: escapeExpansion(value) })),
    startupProbe: {
      exec,
      periodSeconds: startupPeriodSeconds,
      timeoutSeconds: 5,
      failureThreshold: Math.ceil(toSeconds(engine.settings(config).startTimeout) / startupPeriodSeconds),
    },
    // No readiness probe: the node reports its own readiness, and may be able to serve without its engine.
    livenessProbe: { exec, periodSeconds: 30, timeoutSeconds: 10, failureThreshold: 3 },
    resources: {
      requests: { cpu: requests.cpu, memory: toQuantity(requests.memory) },
      limits: {
        cpu: limits.cpu,
        memory: toQuantity(limits.memory),
        ...(gpus === undefined || gpus.count === 0 ? {} : { [gpus.resource]: String(gpus.count) }),
      },
    },
    securityContext: containerSecurity,
    terminationMessagePolicy: "FallbackToLogsOnError",
    volumeMounts: [
      { name: temporary.name, mountPath: "/tmp" },
      ...engine.volumes.map((volume) => ({ name: volume.name, mountPath: volumePath(volume) })),
    ],
  };
  return { containers: [container], volumes: [temporary], runtimeClassName: gpus?.runtimeClass };
}

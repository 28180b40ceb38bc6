/** The node's container in its pod. Pure. */
import { getWorkload } from "@quorumkit/schema/internal/workloads.ts";
import { hasMemberCopies } from "@quorumkit/schema/internal/workloads/data.ts";
import type { types } from "@pulumi/kubernetes";
import { type ClusterSpec, minStopDelaySeconds } from "@quorumkit/schema";
import { isClustered } from "../../../plan/clustered.ts";
import { apiEndpoint } from "../../../plan/endpoints.ts";
import { nodeContainerName } from "../../../plan/kubernetes-names.ts";
import type { PlannedNode } from "../../../plan/plan.ts";
import { planVolumes } from "../../../plan/sidecar.ts";
import { directories } from "../placement.ts";
import { containerSecurity, portName, toQuantity, toSeconds } from "../common.ts";
import { admissionFile, configFile } from "./config.ts";
import { backupsVolume, dataVolume, hasBackupsVolume, type MountedVolume, toVolumeMounts } from "./volumes.ts";

/** `node` represents its role, because the container is the same for all nodes of a role. */
export function nodeContainer(
  spec: ClusterSpec,
  node: PlannedNode,
  mounted: readonly MountedVolume[],
): types.input.core.v1.Container {
  const { image, imagePullPolicy, limitCpu } = spec.target.kubernetes;
  const { requests, limits } = spec.resources;
  const lifecycle = planLifecycle(spec, node);
  return {
    name: nodeContainerName,
    image,
    imagePullPolicy,
    args: ["start", ...configArguments("$(POD_NAME)", node.role), "--watch"],
    env: [
      { name: "POD_NAME", valueFrom: { fieldRef: { fieldPath: "metadata.name" } } },
      ...(node.role === "member" && isClustered(spec)
        ? [{ name: "QUORUMKIT_ADMISSION_FILE", value: `${directories.hot}/${admissionFile("$(POD_NAME)")}` }]
        : []),
    ],
    ports: node.endpoints.map((endpoint) => ({
      name: portName(endpoint),
      containerPort: endpoint.port,
      protocol: "TCP",
    })),
    ...probes(node),
    ...(lifecycle === undefined ? {} : { lifecycle }),
    resources: {
      requests: { cpu: requests.cpu, memory: toQuantity(requests.memory) },
      // CPU-throttled members miss heartbeats and trigger elections.
      limits: {
        ...(node.role === "gateway" || limitCpu ? { cpu: limits.cpu } : {}),
        memory: toQuantity(limits.memory),
      },
    },
    securityContext: containerSecurity,
    terminationMessagePolicy: "FallbackToLogsOnError",
    volumeMounts: [
      ...toVolumeMounts(mounted),
      { name: dataVolume, mountPath: directories.data },
      ...(node.role === "member" && hasBackupsVolume(spec)
        ? [{ name: backupsVolume, mountPath: directories.backups }]
        : []),
      ...planVolumes(spec, node.role).map(({ name, path }) => ({ name, mountPath: path })),
    ],
  };
}

/** Returns the `--config` arguments. Later files override earlier ones. `pod` is the pod name or a variable for it. */
export function configArguments(pod: string, role: PlannedNode["role"] = "member"): string[] {
  const { cold, secret, hot, credentials } = directories;
  const own = `${hot}/${pod}.yaml`;
  const shared = `${credentials}/${configFile}`;
  // The credentials are a member's, and contain every list that has a secret. A gateway's own list must replace it.
  const reloaded = role === "gateway" ? [shared, own] : [own, shared];
  const files = [`${cold}/${configFile}`, `${secret}/${configFile}`, ...reloaded];
  return files.flatMap((file) => ["--config", file]);
}

/** These endpoints require no authentication (node-runtime/api/probes.ts). */
function probes(node: PlannedNode) {
  const endpoint = apiEndpoint(node);
  const get = (path: string) => ({
    httpGet: { path, port: portName(endpoint), scheme: endpoint.purpose === "api-tls" ? "HTTPS" : "HTTP" },
  });
  // This succeeds while the node waits for peers, because a restart would only delay them. It may take 2 s.
  const alive = { ...get("/api/v1/health"), timeoutSeconds: 5 };
  return {
    startupProbe: { ...alive, periodSeconds: 2, failureThreshold: 150 },
    // A hung node would use the pod's whole grace period, and the kubelet would not act on a deletion before its end.
    livenessProbe: { ...alive, periodSeconds: 10, failureThreshold: 6, terminationGracePeriodSeconds: 30 },
    readinessProbe: {
      // The disruption budget counts ready pods, so a member without its copies must not be one.
      ...get(hasMemberCopies(getWorkload(node.config.system).data) ? "/api/v1/ready?copies=all" : "/api/v1/ready"),
      periodSeconds: 5,
      timeoutSeconds: 3,
      failureThreshold: 3,
    },
  };
}

/** Returns the preStop hook. A single member has nothing to transfer. */
function planLifecycle(spec: ClusterSpec, { role }: PlannedNode): types.input.core.v1.Lifecycle | undefined {
  // Wait until Services have removed the gateway, so that no new requests arrive when it stops.
  if (role === "gateway") return { preStop: { sleep: { seconds: minStopDelaySeconds } } };
  if (!isClustered(spec)) return undefined;
  const grace = `${toSeconds(spec.target.kubernetes.stopTimeout)}s`;
  const command = ["quorumkit-node", "pre-stop", ...configArguments("$POD_NAME"), "--grace-period", grace];
  // Kubernetes expands variables in container arguments but not in hooks, so use a shell.
  return { preStop: { exec: { command: ["sh", "-c", `exec ${command.join(" ")}`] } } };
}

/** The containers of a node's pod: the node, and the model server beside a member. Pure. */
import type { types } from "@pulumi/kubernetes";
import { type ClusterSpec, hasModelServers, leastStopSeconds } from "@quorumkit/schema";
import { isClustered } from "../../../plan/clustered.ts";
import { apiEndpoint } from "../../../plan/endpoints.ts";
import { modelsDirectory, modelServerEnvironment } from "../../../plan/model-servers.ts";
import type { PlannedNode } from "../../../plan/plan.ts";
import { directories } from "../place.ts";
import { containerSecurity, portName, quantityOf, secondsOf, unexpanded } from "../common.ts";
import { admissionFile, configFile } from "./config.ts";
import { backupsVolume, dataVolume, hasBackupsVolume, type Mounted, mountsOf } from "./pod.ts";

/** Name of the container of the model server. */
export const modelServerContainerName = "ollama";

/** Name of the volume claim with its models. */
export const modelsVolume = "models";

const temporaryVolume = "ollama-tmp";
const startupPeriodSeconds = 5;

/** Whether nodes of a role have a model server in their pods. */
export function hasModelServer(spec: ClusterSpec, role: PlannedNode["role"]): boolean {
  return role === "member" && hasModelServers(spec);
}

/** How node and model server see the models. */
const modelsMount: types.input.core.v1.VolumeMount = { name: modelsVolume, mountPath: modelsDirectory };

/** What it may write to beside its models: the root of its container is read-only. */
export const modelServerTemporary: types.input.core.v1.Volume = {
  name: temporaryVolume,
  emptyDir: { sizeLimit: "1Gi" },
};

/** The container. It listens on the loopback address of the pod, so that probes have to ask inside of it. */
export function modelServerContainer(spec: ClusterSpec): types.input.core.v1.Container {
  const { modelServers, inference, target } = spec;
  const { image, requests, limits, gpus } = modelServers;
  const exec = { command: ["ollama", "list"] };
  const start = secondsOf(inference.modelServer.startTimeout);
  return {
    name: modelServerContainerName,
    image,
    imagePullPolicy: target.kubernetes.imagePullPolicy,
    args: ["serve"],
    env: Object.entries(modelServerEnvironment(spec, "127.0.0.1")).map(([name, value]) => ({
      name,
      value: unexpanded(value),
    })),
    startupProbe: {
      exec,
      periodSeconds: startupPeriodSeconds,
      timeoutSeconds: 5,
      failureThreshold: Math.ceil(start / startupPeriodSeconds),
    },
    // No readiness: without its model server a node serves those of others.
    livenessProbe: { exec, periodSeconds: 30, timeoutSeconds: 10, failureThreshold: 3 },
    resources: {
      requests: { cpu: requests.cpu, memory: quantityOf(requests.memory) },
      limits: {
        cpu: limits.cpu,
        memory: quantityOf(limits.memory),
        ...(gpus.count === 0 ? {} : { [gpus.resource]: String(gpus.count) }),
      },
    },
    securityContext: containerSecurity,
    terminationMessagePolicy: "FallbackToLogsOnError",
    volumeMounts: [{ name: temporaryVolume, mountPath: "/tmp" }, modelsMount],
  };
}

/** Name of the node's container. */
export const containerName = "node";

/** The container. `node` stands for all of its role: what it says here is the same for each. */
export function nodeContainer(
  spec: ClusterSpec,
  node: PlannedNode,
  mounted: readonly Mounted[],
): types.input.core.v1.Container {
  const { image, imagePullPolicy, limitCpu } = spec.target.kubernetes;
  const { requests, limits } = spec.resources;
  const lifecycle = lifecycleOf(spec, node);
  return {
    name: containerName,
    image,
    imagePullPolicy,
    args: ["start", ...configArguments("$(POD_NAME)"), "--watch"],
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
      requests: { cpu: requests.cpu, memory: quantityOf(requests.memory) },
      // Members that stand still for using up a limit miss heartbeats, and the others elect.
      limits: {
        ...(node.role === "gateway" || limitCpu ? { cpu: limits.cpu } : {}),
        memory: quantityOf(limits.memory),
      },
    },
    securityContext: containerSecurity,
    terminationMessagePolicy: "FallbackToLogsOnError",
    volumeMounts: [
      ...mountsOf(mounted),
      { name: dataVolume, mountPath: directories.data },
      ...(node.role === "member" && hasBackupsVolume(spec)
        ? [{ name: backupsVolume, mountPath: directories.backups }]
        : []),
      ...(hasModelServer(spec, node.role) ? [modelsMount] : []),
    ],
  };
}

/** Options for the files of a node's config; later ones are laid over earlier ones. `pod` is its name, or stands for it. */
export function configArguments(pod: string): string[] {
  const { cold, secret, hot, credentials } = directories;
  const files = [
    `${cold}/${configFile}`,
    `${secret}/${configFile}`,
    `${hot}/${pod}.yaml`,
    `${credentials}/${configFile}`,
  ];
  return files.flatMap((file) => ["--config", file]);
}

/** All are answered without credentials (node-runtime/api/probes.ts). */
function probes(node: PlannedNode) {
  const endpoint = apiEndpoint(node);
  const get = (path: string) => ({
    httpGet: { path, port: portName(endpoint), scheme: endpoint.purpose === "api-tls" ? "HTTPS" : "HTTP" },
  });
  // It is answered while the node waits for others, whom a restart would only keep waiting; and it may take 2 s.
  const alive = { ...get("/api/v1/health"), timeoutSeconds: 5 };
  return {
    startupProbe: { ...alive, periodSeconds: 2, failureThreshold: 150 },
    livenessProbe: { ...alive, periodSeconds: 10, failureThreshold: 6 },
    readinessProbe: {
      ...get("/api/v1/ready"),
      periodSeconds: 5,
      timeoutSeconds: 3,
      failureThreshold: 3,
    },
  };
}

/** What happens before a node is told to stop. A lone member has nobody to hand anything to. */
function lifecycleOf(spec: ClusterSpec, { role }: PlannedNode): types.input.core.v1.Lifecycle | undefined {
  // No new requests come by the time that a gateway stops: Services have forgotten it.
  if (role === "gateway") return { preStop: { sleep: { seconds: leastStopSeconds } } };
  if (!isClustered(spec)) return undefined;
  const grace = `${secondsOf(spec.target.kubernetes.stopTimeout)}s`;
  const command = ["quorumkit-node", "pre-stop", ...configArguments("$POD_NAME"), "--grace-period", grace];
  // Kubernetes puts variables into the arguments of a container, but not into those of a hook: a shell does.
  return { preStop: { exec: { command: ["sh", "-c", `exec ${command.join(" ")}`] } } };
}

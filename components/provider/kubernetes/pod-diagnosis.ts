/** Diagnoses why a pod is not ready. Pure. */
import { mapAt } from "@quorumkit/schema";
import { parseJson } from "@quorumkit/schema/internal/kit/json.ts";
import { nodeContainerName, rolloutAnnotation } from "../../plan/kubernetes-names.ts";
import { isPodReady, getPodRevision, type ContainerStatus, type Pod } from "./objects.ts";

export interface PodProblem {
  /** The message from Kubernetes or the node, shown after the pod's name. */
  text: string;
  /**
   * `never`: cannot recover without a change. `unlikely`: gets a grace period. `possible`: may recover.
   * `expected`: a normal part of every rollout.
   */
  recovery: "never" | "unlikely" | "possible" | "expected";
  /** The container log that may have more detail. */
  log?: { container: string; previous: boolean };
  /** The container is running, so the node itself can report what it is waiting for. */
  isRunning?: boolean;
}

const maxRestarts = 3;

/** The exit code of a node with an unusable config. */
const badConfigExitCode = 78;

const imageRecoveries = {
  ErrImagePull: "unlikely",
  ImagePullBackOff: "unlikely",
  ImageInspectError: "unlikely",
  RegistryUnavailable: "unlikely",
  InvalidImageName: "never",
  ErrImageNeverPull: "never",
} as const;

/** The reasons with which a container waits if its image cannot be pulled. */
export const imagePullReasons: readonly string[] = Object.keys(imageRecoveries);

/** The reasons why a container is not created, each with its chance of recovery. */
const waitingReasons: Readonly<Record<string, PodProblem["recovery"]>> = {
  ...imageRecoveries,
  CreateContainerConfigError: "unlikely",
  CreateContainerError: "unlikely",
  RunContainerError: "unlikely",
};

export interface DesiredPod {
  /** The newest revision of the StatefulSet. */
  revision: string;
  /** The restart checksum; undefined if it is not checked. */
  rolls: string | undefined;
}

export function isUpToDate(pod: Pod, { revision, rolls }: DesiredPod): boolean {
  return (
    getPodRevision(pod) === revision && (rolls === undefined || pod.metadata.annotations[rolloutAnnotation] === rolls)
  );
}

/**
 * Returns why `pod` is not ready, or undefined if it is up to date and ready. `restarts` is its restart count when it was
 * first observed: earlier exits may have been caused by a different config.
 */
export function diagnosePod(pod: Pod | undefined, desired: DesiredPod, restarts: number): PodProblem | undefined {
  if (pod === undefined) return { text: "its pod does not exist yet", recovery: "possible" };
  if (pod.metadata.deletionTimestamp !== undefined) return { text: "its pod is terminating", recovery: "expected" };
  // Kubernetes replaces an outdated pod regardless of its health.
  if (!isUpToDate(pod, desired)) return { text: "its pod has not been replaced yet", recovery: "expected" };
  if (isPodReady(pod)) return undefined;
  return diagnoseScheduling(pod) ?? diagnoseContainers(pod, restarts) ?? diagnoseSidecars(pod) ?? diagnosePhase(pod);
}

export function isNodeRunning(pod: Pod): boolean {
  return pod.metadata.deletionTimestamp === undefined && findNodeStatus(pod)?.state.running !== undefined;
}

function findNodeStatus(pod: Pod): ContainerStatus | undefined {
  return pod.status.containerStatuses.find(({ name }) => name === getNodeContainerName(pod));
}

/** An override may have renamed the container. */
function getNodeContainerName({ spec: { containers } }: Pod): string | undefined {
  return (containers.find(({ name }) => name === nodeContainerName) ?? containers[0])?.name;
}

export function countRestarts(pod: Pod | undefined): number {
  return (pod?.status.containerStatuses ?? []).reduce((sum, { restartCount }) => sum + restartCount, 0);
}

function diagnoseScheduling({ status: { conditions } }: Pod): PodProblem | undefined {
  const scheduled = conditions.find(({ type }) => type === "PodScheduled");
  if (scheduled?.status !== "False") return undefined;
  const text = `Pending: ${scheduled.message === "" ? scheduled.reason : scheduled.message}`;
  return { text, recovery: scheduled.reason === "Unschedulable" ? "unlikely" : "possible" };
}

function diagnoseContainers(pod: Pod, restarts: number): PodProblem | undefined {
  const { initContainerStatuses, containerStatuses } = pod.status;
  for (const status of [...initContainerStatuses, ...containerStatuses]) {
    const problem = diagnoseContainer(status, getImage(pod, status), restarts);
    if (problem !== undefined) return problem;
  }
  return undefined;
}

function diagnoseContainer(
  { name, state, lastState, restartCount }: ContainerStatus,
  image: string,
  restarts: number,
): PodProblem | undefined {
  const termination = state.terminated ?? lastState.terminated;
  const { waiting } = state;
  const recovery = waiting === undefined ? undefined : waitingReasons[waiting.reason];
  if (waiting !== undefined && recovery !== undefined) {
    const message = waiting.message === "" ? "" : `: ${waiting.message}`;
    return { text: `${waiting.reason}${message} (image ${image})`, recovery };
  }
  // An init container that exited successfully has done its work.
  if (
    termination === undefined ||
    state.running !== undefined ||
    (termination.exitCode === 0 && waiting === undefined)
  ) {
    return undefined;
  }
  const output = lastLines(termination.message, 10);
  const prefix = waiting === undefined || waiting.reason === "" ? "" : `${waiting.reason}: `;
  const reason = ["", "Error", "Completed"].includes(termination.reason) ? "" : ` (${termination.reason})`;
  const text = `${prefix}${name} exited with code ${termination.exitCode}${reason}, ${restartCount} restarts${output === "" ? "" : `: ${output}`}`;
  const hasRestarted = restartCount > restarts;
  const isCrashLooping = waiting?.reason === "CrashLoopBackOff" && restartCount >= maxRestarts;
  return {
    text,
    recovery: hasRestarted && (isCrashLooping || termination.exitCode === badConfigExitCode) ? "never" : "possible",
    ...(output === "" ? { log: { container: name, previous: state.terminated === undefined } } : {}),
  };
}

/** Finds another container, such as a service mesh's proxy, that keeps the node from starting or the pod from being ready. */
function diagnoseSidecars(pod: Pod): PodProblem | undefined {
  const { initContainerStatuses, containerStatuses } = pod.status;
  const candidates = [...initContainerStatuses, ...(findNodeStatus(pod)?.ready === true ? containerStatuses : [])];
  const blocker = candidates.find(({ ready, state }) => !ready && state.running !== undefined);
  if (blocker === undefined) return undefined;
  const { name } = blocker;
  return { text: `container ${name} is not ready`, recovery: "possible", log: { container: name, previous: false } };
}

function diagnosePhase(pod: Pod): PodProblem {
  const { phase, reason, message } = pod.status;
  const why = [reason, message].filter((part) => part !== "").join(": ");
  if (phase !== "Running") return { text: `${phase}${why === "" ? "" : `: ${why}`}`, recovery: "possible" };
  const container = getNodeContainerName(pod);
  return {
    text: "not ready",
    recovery: "possible",
    isRunning: true,
    ...(container === undefined ? {} : { log: { container, previous: false } }),
  };
}

export function lastLines(text: string, count: number): string {
  return text.trim().split("\n").slice(-count).join("\n");
}

/** Returns only the error messages from a node's log, since a running node logs many other records. */
export function extractErrorLines(log: string): string {
  return log
    .split("\n")
    .flatMap((line) => {
      const { level, msg } = mapAt(parseJson(line));
      if (typeof level !== "string") return [line];
      return level === "error" || level === "fatal" ? [typeof msg === "string" ? msg : line] : [];
    })
    .join("\n");
}

function getImage({ spec }: Pod, { name, image }: ContainerStatus): string {
  const planned = spec.containers.find((container) => container.name === name)?.image;
  return planned === undefined || planned === "" ? image : planned;
}

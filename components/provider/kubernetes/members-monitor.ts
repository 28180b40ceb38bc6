/** Monitors the members of a cluster on Kubernetes while they converge to the planned state. */
import { hasAllCopies } from "@quorumkit/schema/internal/redundancy.ts";
import { restoreFailure } from "@quorumkit/schema";
import { quorumSize } from "../../plan/clustered.ts";
import {
  listBacklogs,
  listFailedRestores,
  isReady,
  getClusterId,
  probeMembers,
  listUnmetConditions,
  type MemberStatus,
} from "../cluster/formation.ts";
import type { ClusterNode, NodeApi } from "../cluster/node-api.ts";
import { describeRefusal, type Rollout } from "../cluster/rollout.ts";
import { forceHint } from "../cluster/safe-stop.ts";
import { isRemoved, waitsForData } from "../node/ready.ts";
import { describeWaiting, type RemoteMembers, isWaitingForMembers } from "./cross-region.ts";
import type { KubernetesClient } from "./connection.ts";
import {
  corePath,
  isPodReady,
  nudgeAnnotation,
  readPod,
  readStatefulSet,
  isScalingUpFor,
  readLatestWarning,
  readNotReadySince,
  type Pod,
} from "./objects.ts";
import {
  extractErrorLines,
  isUpToDate,
  lastLines,
  countRestarts,
  isNodeRunning,
  diagnosePod,
  type PodProblem,
} from "./pod-diagnosis.ts";
import { selectPodsToReplace } from "./next-pods.ts";

interface MonitorOptions {
  kubernetes: KubernetesClient;
  api: NodeApi;
  namespace: string;
  statefulSet: string;
  /** The StatefulSet's UID; undefined to accept any. */
  statefulSetUid?: string | undefined;
  /** Node IDs are also the pod names. */
  nodes: readonly ClusterNode[];
  elsewhere?: RemoteMembers | undefined;
  rolls?: string | undefined;
  timings: MonitorTimings;
}

export interface MonitorTimings {
  /** The poll interval. */
  pollMs: number;
  /** The interval between progress lines. */
  reportMs: number;
  /** How long a pod may be stuck before the update fails. */
  stuckMs: number;
  /** The interval between attempts to make a kubelet sync a pod's config. */
  configSyncMs: number;
  /** How long a member may be unready before it counts as failing: longer than a startup and an election take. */
  failingMs: number;
}

export interface MembersReport {
  rollout: Rollout;
  /** The cluster ID, empty for a single node; undefined while any condition is unmet. */
  clusterId: string | undefined;
  /** One line per unmet condition, most serious first. */
  lines: string[];
  /** Lines about pods that cannot recover without a change. */
  unrecoverable: string[];
  /** What each member waits for, if the only missing members are in other regions. */
  waiting: string[];
  /** Outdated pods that are ready. */
  serving: string[];
  /** Pods that can be replaced now; empty if Kubernetes replaces them automatically. */
  outdated: Pod[];
  /** The number of pods that are up to date and ready. */
  done: number;
  /** One line per Kubernetes node that runs so many members that losing it would lose the quorum. */
  colocations: string[];
}

/** The StatefulSet is not in the connected Kubernetes cluster. */
export class ForeignClusterError extends Error {
  override readonly name = "ForeignClusterError";
}

interface PollOptions {
  syncConfig: boolean;
  /** The IDs of the backup password that members must load. A changed Secret reaches pods late, and changes no config checksum. */
  passwordIds?: readonly (string | undefined)[] | undefined;
}

interface PodHistory {
  uid: string;
  /** Whether the pod existed before the monitor. */
  isOriginal: boolean;
  restarts: number;
  /** When the pod was last ready, or first observed. */
  lastReady: number;
  stuckSince: number | undefined;
  configSyncedAt: number;
}

/** Keeps a history across polls to distinguish a stuck pod from one that has just started. */
export class MembersMonitor {
  readonly #options: MonitorOptions;
  readonly #histories = new Map<string, PodHistory>();

  constructor(options: MonitorOptions) {
    this.#options = options;
  }

  /** Polls once. With `syncConfig`, triggers kubelets to sync changed ConfigMaps into pods immediately. */
  async poll(signal: AbortSignal, { syncConfig, passwordIds }: PollOptions): Promise<MembersReport> {
    const { kubernetes, namespace, nodes, api, rolls: rolloutChecksum, elsewhere: remoteMembers } = this.#options;
    const set = await this.#requireStatefulSet(signal);
    const { metadata, status } = set;
    const [pods, statuses] = await Promise.all([
      Promise.all(nodes.map(({ id }) => readPod(kubernetes, namespace, id, signal))),
      probeMembers(api, nodes, signal),
    ]);
    const desired = { revision: status.updateRevision, rolls: rolloutChecksum };
    const withOldPassword = statuses.filter(
      (each) => isReady(each) && passwordIds?.includes(each.response?.backupPasswordId) === false,
    );
    const parts = await Promise.all(
      statuses.map(async (memberStatus, index) => {
        const pod = pods[index];
        const history = this.#updateHistory(memberStatus, pod);
        const problem =
          (await this.#diagnoseKubernetesNode(pod, signal)) ?? diagnosePod(pod, desired, history.restarts);
        if (problem?.recovery === "unlikely" && (await this.#awaitsKubernetesNode(pod, memberStatus, signal)))
          problem.recovery = "possible";
        if (problem !== undefined && listFailedRestores([memberStatus]).length > 0) problem.recovery = "unlikely";
        const text = problem === undefined ? undefined : await this.#explain(memberStatus, problem, signal);
        const isStale =
          memberStatus.response?.checksum !== memberStatus.node.checksum ||
          withOldPassword.includes(memberStatus) ||
          waitsForData(memberStatus.response);
        if (syncConfig && isStale && pod !== undefined && isUpToDate(pod, desired))
          await this.#triggerConfigSync(memberStatus, history, signal);
        return { id: memberStatus.node.id, problem, text, unrecoverable: this.#isUnrecoverable(history, problem) };
      }),
    );
    const unhealthy = parts.filter(({ text }) => text !== undefined);
    const line = ({ id, text }: (typeof parts)[number]) => `${id}: ${text ?? ""}`;
    const serious = unhealthy.filter(({ problem }) => problem?.recovery !== "expected");
    const lines = [
      ...(status.observedGeneration < metadata.generation
        ? ["the StatefulSet controller has not observed the change yet"]
        : []),
      ...[...serious, ...unhealthy.filter((part) => !serious.includes(part))].map(line),
    ];
    const podsHealthy = lines.length === 0;
    const unmetConditions = podsHealthy ? listUnmetConditions(statuses) : listBacklogs(statuses.filter(isReady));
    unmetConditions.push(...withOldPassword.map(({ node }) => `${node.id} has not loaded the new backup password yet`));
    const current = status.observedGeneration >= metadata.generation;
    const running = current && pods.every((pod) => pod !== undefined && isUpToDate(pod, desired) && isNodeRunning(pod));
    const waiting =
      remoteMembers !== undefined && running && statuses.every(isWaitingForMembers)
        ? statuses.map((memberStatus) => describeWaiting(memberStatus, remoteMembers))
        : [];
    // With any other strategy, Kubernetes replaces the pods.
    const replaceable = current && set.spec.updateStrategy.type === "OnDelete" ? pods : [];
    const outdated = replaceable
      .filter((pod) => pod !== undefined)
      .filter((pod) => pod.metadata.deletionTimestamp === undefined)
      .filter((pod) => !isUpToDate(pod, desired) || this.#awaitsReadmission(pod, statuses));
    const memberPods = statuses.map((each, index) => ({
      status: each,
      isOutdated: outdated.some((pod) => pod === pods[index]),
      isServing: this.#isServing(each, pods[index]),
      isRunning: pods[index] !== undefined && isNodeRunning(pods[index]),
      isFailing: Date.now() - (this.#histories.get(each.node.id)?.lastReady ?? 0) >= this.#options.timings.failingMs,
    }));
    const copying = statuses.filter((each, index) => isCopying(each, pods[index])).length;
    const next = selectPodsToReplace(
      memberPods,
      status.availableReplicas + copying >= set.spec.replicas,
      remoteMembers,
    );
    const blockers = next.blocked === undefined ? [] : [`${describeRefusal(next.blocked)}\n${forceHint}`];
    const isHealthy = podsHealthy && unmetConditions.length === 0 && waiting.length === 0;
    return {
      rollout: next.rollout,
      clusterId: isHealthy ? getClusterId(statuses, remoteMembers !== undefined) : undefined,
      lines: waiting.length > 0 ? waiting : [...blockers, ...lines, ...unmetConditions.map(stripForwardAddress)],
      waiting,
      unrecoverable: parts.filter(({ unrecoverable }) => unrecoverable).map(line),
      serving: pods.flatMap((pod) =>
        pod !== undefined && isPodReady(pod) && !isUpToDate(pod, desired) ? [pod.metadata.name] : [],
      ),
      outdated: outdated.filter(({ metadata }) => next.ids.includes(metadata.name)),
      done: pods.filter((pod) => pod !== undefined && isPodReady(pod) && isUpToDate(pod, desired)).length,
      // A cross-region quorum tolerates the loss of an entire region.
      colocations: remoteMembers === undefined ? findQuorumColocations(pods) : [],
    };
  }

  /** A removed member reads its new admission only when it starts. One new pod is enough to find out. */
  #awaitsReadmission({ metadata: { name } }: Pod, statuses: readonly MemberStatus[]): boolean {
    const { response } = statuses.find(({ node }) => node.id === name) ?? {};
    return isRemoved(response) && this.#histories.get(name)?.isOriginal === true;
  }

  /** Kubernetes still reports a pod as ready for a few probes after the other regions are lost. */
  #isServing(memberStatus: MemberStatus, pod: Pod | undefined): boolean {
    const isIsolated = this.#options.elsewhere !== undefined && isWaitingForMembers(memberStatus);
    return pod !== undefined && (isPodReady(pod) || isCopying(memberStatus, pod)) && !isIsolated;
  }

  /** Kubernetes does not replace the pods of an unreachable node, because they might still be running. */
  async #diagnoseKubernetesNode(pod: Pod | undefined, signal: AbortSignal): Promise<PodProblem | undefined> {
    const nodeName = pod?.spec.nodeName;
    if (pod === undefined || nodeName === undefined || isPodReady(pod)) return undefined;
    const since = await readNotReadySince(this.#options.kubernetes, nodeName, signal);
    if (since === undefined) return undefined;
    const text =
      `its Kubernetes node ${nodeName} has been NotReady since ${since}, and Kubernetes does not replace a pod that may still be running. ` +
      `If that node is permanently down, run: kubectl taint nodes ${nodeName} node.kubernetes.io/out-of-service=nodeshutdown:NoExecute`;
    return { text, recovery: "unlikely" };
  }

  /** An autoscaler may take minutes to add a Kubernetes node. A user who may not list events gets no extra time. */
  async #awaitsKubernetesNode(pod: Pod | undefined, { node }: MemberStatus, signal: AbortSignal): Promise<boolean> {
    const { kubernetes, namespace } = this.#options;
    if (pod === undefined || pod.spec.nodeName !== undefined) return false;
    return isScalingUpFor(kubernetes, namespace, node.id, signal).catch(() => false);
  }

  async #requireStatefulSet(signal: AbortSignal) {
    const { kubernetes, namespace, statefulSet, statefulSetUid: uid } = this.#options;
    const found = await readStatefulSet(kubernetes, namespace, statefulSet, signal);
    if (found !== undefined && (uid === undefined || uid === found.metadata.uid)) return found;
    const other =
      found === undefined
        ? ""
        : `; a different StatefulSet has that name (UID ${found.metadata.uid}, expected ${uid ?? ""})`;
    throw new ForeignClusterError(
      `the StatefulSet ${namespace}/${statefulSet} was not found in the cluster of target.kubernetes.context (${kubernetes.context})${other}. ` +
        "Fix: set target.kubernetes.kubeconfig and context to the Kubernetes cluster that the provider uses; if the StatefulSet was deleted, run pulumi up --refresh",
    );
  }

  #updateHistory(memberStatus: MemberStatus, pod: Pod | undefined): PodHistory {
    const { id } = memberStatus.node;
    const uid = pod?.metadata.uid ?? "";
    const known = this.#histories.get(id);
    if (known?.uid === uid) {
      if (this.#isServing(memberStatus, pod)) known.lastReady = Date.now();
      return known;
    }
    // All restarts of a pod created during monitoring are due to the current config; for older pods the cause is unknown.
    const restarts = known === undefined ? countRestarts(pod) : 0;
    const history: PodHistory = {
      uid,
      isOriginal: known === undefined,
      restarts,
      lastReady: Date.now(),
      stuckSince: undefined,
      configSyncedAt: Number.NEGATIVE_INFINITY,
    };
    this.#histories.set(id, history);
    return history;
  }

  #isUnrecoverable(history: PodHistory, problem: PodProblem | undefined): boolean {
    history.stuckSince = problem?.recovery === "unlikely" ? (history.stuckSince ?? Date.now()) : undefined;
    if (problem?.recovery === "never") return true;
    return history.stuckSince !== undefined && Date.now() - history.stuckSince >= this.#options.timings.stuckMs;
  }

  /** Combines the information from Kubernetes with what the node itself reports. */
  async #explain({ node, response }: MemberStatus, problem: PodProblem, signal: AbortSignal): Promise<string> {
    const { kubernetes, namespace, statefulSet } = this.#options;
    const { text, recovery, log, isRunning = false } = problem;
    if (isRunning && response !== undefined && response.reasons.length > 0)
      return `${text}: ${response.reasons.join("; ")}`;
    if (text.startsWith("its pod does not exist")) {
      const warning = await readLatestWarning(
        kubernetes,
        namespace,
        { kind: "StatefulSet", name: statefulSet },
        signal,
      );
      return warning === undefined ? text : `${text}: ${warning}`;
    }
    if (recovery === "unlikely" && /persistentvolumeclaim/i.test(text)) {
      const claims = await this.#readClaimWarnings(node.id, signal);
      return [text, ...claims].join("; ");
    }
    if (log === undefined) return text;
    const query = `container=${encodeURIComponent(log.container)}&tailLines=10${log.previous ? "&previous=true" : ""}`;
    const logText = await kubernetes
      .text(`${corePath(namespace, "pods", node.id)}/log?${query}`, signal)
      // The log is optional detail.
      .catch(() => undefined);
    signal.throwIfAborted();
    const end = lastLines(isRunning ? extractErrorLines(logText ?? "") : (logText ?? ""), isRunning ? 3 : 10);
    return end === "" ? text : `${text}: ${end}`;
  }

  async #readClaimWarnings(id: string, signal: AbortSignal): Promise<string[]> {
    const { kubernetes, namespace } = this.#options;
    const pod = await readPod(kubernetes, namespace, id, signal);
    const claims = (pod?.spec.volumes ?? []).flatMap(({ persistentVolumeClaim: claim }) => claim?.claimName ?? []);
    const warnings = await Promise.all(
      claims.map(async (name) => {
        const warning = await readLatestWarning(kubernetes, namespace, { kind: "PersistentVolumeClaim", name }, signal);
        return warning === undefined ? [] : [`${name}: ${warning}`];
      }),
    );
    return warnings.flat();
  }

  /** A kubelet syncs a changed ConfigMap into a pod within a minute, or immediately if the pod changes. */
  async #triggerConfigSync(memberStatus: MemberStatus, history: PodHistory, signal: AbortSignal): Promise<void> {
    const { kubernetes, namespace, timings } = this.#options;
    const { node, response } = memberStatus;
    // A member whose restore has failed waits for a corrected config, and one without its data for a permit.
    const reloads =
      isReady(memberStatus) ||
      waitsForData(response) ||
      response?.reasons.some((reason) => reason.startsWith(restoreFailure)) === true;
    if (!reloads || Date.now() - history.configSyncedAt < timings.configSyncMs) return;
    history.configSyncedAt = Date.now();
    const annotations = { [nudgeAnnotation]: new Date().toISOString() };
    await kubernetes
      .patch(corePath(namespace, "pods", node.id), { metadata: { annotations } }, signal)
      // A user who may not patch pods waits for the regular sync.
      .catch(() => undefined);
  }
}

/** Whether the pod is unready only because its member is missing copies. */
function isCopying(status: MemberStatus, pod: Pod | undefined): boolean {
  if (pod === undefined || isPodReady(pod) || !isNodeRunning(pod)) return false;
  return isReady(status) && !hasAllCopies(status.response?.redundancy);
}

function findQuorumColocations(pods: readonly (Pod | undefined)[]): string[] {
  const podsByNode = Map.groupBy(
    pods.filter((pod) => pod !== undefined),
    ({ spec }) => spec.nodeName,
  );
  return [...podsByNode]
    .filter(([nodeName]) => nodeName !== undefined)
    .filter(([, colocated]) => colocated.length > 1 && pods.length - colocated.length < quorumSize(pods.length))
    .map(
      ([nodeName, colocated]) =>
        `${colocated.map(({ metadata }) => metadata.name).join(" and ")} run on the same Kubernetes node, ${nodeName}`,
    );
}

/** The local address of a port-forward is meaningless to users. */
function stripForwardAddress(line: string): string {
  return line.replace(/ at https?:\/\/127\.0\.0\.1:\d+/, "");
}

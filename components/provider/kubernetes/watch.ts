/** Monitors the members of a cluster on Kubernetes while they converge to the planned state. */
import { restoreFailure } from "@quorumkit/schema";
import { quorumSize } from "../../plan/clustered.ts";
import { failedRestores, isReady, isView, leaderOf, lookAround, missing, type Sighting } from "../cluster/formation.ts";
import type { ClusterNode, NodeApi } from "../cluster/node-api.ts";
import { describeWaiting, type Elsewhere, neededForQuorum, waitsForOthers } from "./across-regions.ts";
import type { Kubernetes } from "./connection.ts";
import {
  corePath,
  isPodReady,
  nudgeAnnotation,
  readPod,
  readStatefulSet,
  readWarning,
  silentSince,
  type Pod,
  type StatefulSet,
} from "./objects.ts";
import {
  errorLines,
  isNewest,
  lastLines,
  restartsOf,
  runs,
  troubleOf,
  type Trouble,
  type Wanted,
} from "./pod-trouble.ts";
import { nextReplaced } from "./replace.ts";

interface Watched {
  kubernetes: Kubernetes;
  api: NodeApi;
  namespace: string;
  statefulSet: string;
  /** The StatefulSet's UID; undefined to accept any. */
  uid: string | undefined;
  /** Node IDs are also the pod names. */
  nodes: readonly ClusterNode[];
  /** Members in other regions. */
  elsewhere?: Elsewhere | undefined;
  rolls: string | undefined;
  pace: Pace;
}

/** In milliseconds. */
export interface Pace {
  /** The poll interval. */
  look: number;
  /** The interval between progress lines. */
  report: number;
  /** How long a pod may be stuck before the update fails. */
  stuck: number;
  /** The interval between attempts to make a kubelet sync a pod's config. */
  nudge: number;
  /** How long a member may be unready before it counts as failing: longer than a startup and an election take. */
  failing: number;
}

/** The result of one poll. */
export interface Look {
  /** The cluster ID, empty for a single node; undefined while any condition is unmet. */
  clusterId: string | undefined;
  /** One line per unmet condition, most serious first. */
  lines: string[];
  /** Lines about pods that cannot recover without a change. */
  hopeless: string[];
  /** What each member waits for, if the only missing members are in other regions. */
  waiting: string[];
  /** Outdated pods that are ready. */
  serving: string[];
  /** Pods that can be replaced now; empty if Kubernetes replaces them automatically. */
  outdated: Pod[];
  /** The number of pods that are up to date and ready. */
  done: number;
  /** One line per Kubernetes node that runs so many members that losing it would lose the quorum. */
  crowded: string[];
}

/** The StatefulSet is not in the connected Kubernetes cluster. */
export class ForeignClusterError extends Error {
  override readonly name = "ForeignClusterError";
}

/** A pod's state from earlier polls. */
interface Memory {
  uid: string;
  restarts: number;
  /** When the pod was last ready, or first observed. */
  lastReady: number;
  stuckSince: number | undefined;
  nudgedAt: number;
}

/** Keeps a history across polls to distinguish a stuck pod from one that has just started. */
export class MembersWatch {
  readonly #watched: Watched;
  readonly #memories = new Map<string, Memory>();

  constructor(watched: Watched) {
    this.#watched = watched;
  }

  /** Polls once. With `nudge`, triggers kubelets to sync changed ConfigMaps into pods immediately. */
  async look(signal: AbortSignal, { nudge }: { nudge: boolean }): Promise<Look> {
    const { kubernetes, namespace, nodes, api, rolls, elsewhere } = this.#watched;
    const set = await this.#statefulSet(signal);
    const { metadata, status } = set;
    const [pods, sightings] = await Promise.all([
      Promise.all(nodes.map(({ id }) => readPod(kubernetes, namespace, id, signal))),
      lookAround(api, nodes, signal, nodes.length > 1 || elsewhere !== undefined),
    ]);
    const wanted = { revision: status.updateRevision, rolls };
    const parts = await Promise.all(
      sightings.map(async (sighting, index) => {
        const pod = pods[index];
        const memory = this.#remember(sighting, pod);
        const trouble = (await this.#machineTrouble(pod, signal)) ?? troubleOf(pod, wanted, memory.restarts);
        if (trouble !== undefined && failedRestores([sighting]).length > 0) trouble.hope = "stuck";
        const text = trouble === undefined ? undefined : await this.#explain(sighting, trouble, signal);
        if (nudge && pod !== undefined && isNewest(pod, wanted)) await this.#nudge(sighting, memory, signal);
        return { id: sighting.node.id, trouble, text, hopeless: this.#isHopeless(memory, trouble) };
      }),
    );
    const troubled = parts.filter(({ text }) => text !== undefined);
    const line = ({ id, text }: (typeof parts)[number]) => `${id}: ${text ?? ""}`;
    const grave = troubled.filter(({ trouble }) => trouble?.hope !== "passing");
    const lines = [
      ...(status.observedGeneration < metadata.generation ? ["Kubernetes has not taken the change up yet"] : []),
      ...[...grave, ...troubled.filter((part) => !grave.includes(part))].map(line),
    ];
    const well = lines.length === 0;
    const gaps = well ? missing(sightings) : [];
    const view = sightings[0]?.view;
    const current = status.observedGeneration >= metadata.generation;
    const running = current && pods.every((pod) => pod !== undefined && isNewest(pod, wanted) && runs(pod));
    const waiting =
      elsewhere !== undefined && running && sightings.every(waitsForOthers)
        ? sightings.map((sighting) => describeWaiting(sighting, elsewhere))
        : [];
    const next = this.#replaceable(set, { pods, sightings, wanted });
    const held = sightings
      .filter(({ node }) => elsewhere !== undefined && next.some((pod) => pod.metadata.name === node.id))
      .flatMap((sighting) => neededForQuorum(sighting) ?? []);
    const whole = well && gaps.length === 0 && waiting.length === 0;
    return {
      clusterId: whole ? (isView(view) ? view.clusterId : "") : undefined,
      lines: waiting.length > 0 ? waiting : [...held, ...lines, ...gaps.map(withoutAddress)],
      waiting,
      hopeless: parts.filter(({ hopeless }) => hopeless).map(line),
      serving: pods.flatMap((pod) =>
        pod !== undefined && isPodReady(pod) && !isNewest(pod, wanted) ? [pod.metadata.name] : [],
      ),
      outdated: held.length > 0 ? [] : next,
      done: pods.filter((pod) => pod !== undefined && isPodReady(pod) && isNewest(pod, wanted)).length,
      // A cross-region quorum tolerates the loss of an entire region.
      crowded: elsewhere === undefined ? crowdedMachines(pods) : [],
    };
  }

  /** Returns the pods that can be deleted now, if the StatefulSet uses the OnDelete strategy. */
  #replaceable(
    { metadata, spec, status }: StatefulSet,
    { pods, sightings, wanted }: { pods: readonly (Pod | undefined)[]; sightings: readonly Sighting[]; wanted: Wanted },
  ): Pod[] {
    if (spec.updateStrategy.type !== "OnDelete" || status.observedGeneration < metadata.generation) return [];
    const views = sightings.flatMap(({ view }) => (isView(view) ? view.members : []));
    const members = sightings.map((sighting, index) => {
      const { id } = sighting.node;
      const pod = pods[index];
      const ready = this.#serves(sighting, pod);
      const unreachable = views.some((seen) => seen.id === id && seen.unreachable === true);
      return {
        id,
        outdated: pod !== undefined && pod.metadata.deletionTimestamp === undefined && !isNewest(pod, wanted),
        ready,
        up: ready || (pod !== undefined && runs(pod) && !unreachable),
        failing: Date.now() - (this.#memories.get(id)?.lastReady ?? 0) >= this.#watched.pace.failing,
      };
    });
    const next = nextReplaced(members, leaderOf(sightings));
    // A new pod must stay ready for minReadySeconds, so that one that crashes right after startup blocks the rollout.
    const settled = status.availableReplicas >= spec.replicas;
    const serving = members.filter(({ ready }) => ready).map(({ id }) => id);
    return pods
      .filter((pod) => pod !== undefined)
      .filter(({ metadata: { name } }) => next.includes(name) && (settled || !serving.includes(name)));
  }

  /** Kubernetes still reports a pod as ready for a few probes after the other regions are lost. */
  #serves(sighting: Sighting, pod: Pod | undefined): boolean {
    const alone = this.#watched.elsewhere !== undefined && waitsForOthers(sighting);
    return pod !== undefined && isPodReady(pod) && !alone;
  }

  /** Kubernetes does not replace the pods of an unreachable node, because they might still be running. */
  async #machineTrouble(pod: Pod | undefined, signal: AbortSignal): Promise<Trouble | undefined> {
    const machine = pod?.spec.nodeName;
    if (pod === undefined || machine === undefined || isPodReady(pod)) return undefined;
    const since = await silentSince(this.#watched.kubernetes, machine, signal);
    if (since === undefined) return undefined;
    const text =
      `its machine ${machine} has not answered since ${since}, and Kubernetes makes no other pod as long as this one may still run. ` +
      `If the machine is off for good: kubectl taint nodes ${machine} node.kubernetes.io/out-of-service=nodeshutdown:NoExecute`;
    return { text, hope: "stuck" };
  }

  async #statefulSet(signal: AbortSignal) {
    const { kubernetes, namespace, statefulSet, uid } = this.#watched;
    const found = await readStatefulSet(kubernetes, namespace, statefulSet, signal);
    if (found !== undefined && (uid === undefined || uid === found.metadata.uid)) return found;
    const other =
      found === undefined ? "" : `; another one of this name is there (${found.metadata.uid}, not ${uid ?? ""})`;
    throw new ForeignClusterError(
      `the StatefulSet ${namespace}/${statefulSet} isn't in the cluster of target.kubernetes.context (${kubernetes.context})${other}. ` +
        "Fix: set target.kubernetes.kubeconfig and context to the Kubernetes cluster that the provider uses; where somebody deleted it, pulumi up --refresh",
    );
  }

  #remember(sighting: Sighting, pod: Pod | undefined): Memory {
    const { id } = sighting.node;
    const uid = pod?.metadata.uid ?? "";
    const known = this.#memories.get(id);
    if (known?.uid === uid) {
      if (this.#serves(sighting, pod)) known.lastReady = Date.now();
      return known;
    }
    // All restarts of a pod created during monitoring are due to the current config; for older pods the cause is unknown.
    const restarts = known === undefined ? restartsOf(pod) : 0;
    const memory: Memory = {
      uid,
      restarts,
      lastReady: Date.now(),
      stuckSince: undefined,
      nudgedAt: Number.NEGATIVE_INFINITY,
    };
    this.#memories.set(id, memory);
    return memory;
  }

  #isHopeless(memory: Memory, trouble: Trouble | undefined): boolean {
    memory.stuckSince = trouble?.hope === "stuck" ? (memory.stuckSince ?? Date.now()) : undefined;
    if (trouble?.hope === "never") return true;
    return memory.stuckSince !== undefined && Date.now() - memory.stuckSince >= this.#watched.pace.stuck;
  }

  /** Combines the information from Kubernetes with what the node itself reports. */
  async #explain({ node, answer }: Sighting, trouble: Trouble, signal: AbortSignal): Promise<string> {
    const { kubernetes, namespace, statefulSet } = this.#watched;
    const { text, hope, log, runs = false } = trouble;
    if (runs && answer !== undefined && answer.reasons.length > 0) return `${text}: ${answer.reasons.join("; ")}`;
    if (text.startsWith("its pod is not there")) {
      const warning = await readWarning(kubernetes, namespace, { kind: "StatefulSet", name: statefulSet }, signal);
      return warning === undefined ? text : `${text}: ${warning}`;
    }
    if (hope === "stuck" && /persistentvolumeclaim/i.test(text)) {
      const claims = await this.#claimWarnings(node.id, signal);
      return [text, ...claims].join("; ");
    }
    if (log === undefined) return text;
    const query = `container=${encodeURIComponent(log.container)}&tailLines=10${log.previous ? "&previous=true" : ""}`;
    const said = await kubernetes
      .text(`${corePath(namespace, "pods", node.id)}/log?${query}`, signal)
      // The log is optional detail.
      .catch(() => undefined);
    signal.throwIfAborted();
    const end = lastLines(runs ? errorLines(said ?? "") : (said ?? ""), runs ? 3 : 10);
    return end === "" ? text : `${text}: ${end}`;
  }

  async #claimWarnings(id: string, signal: AbortSignal): Promise<string[]> {
    const { kubernetes, namespace } = this.#watched;
    const pod = await readPod(kubernetes, namespace, id, signal);
    const claims = (pod?.spec.volumes ?? []).flatMap(({ persistentVolumeClaim: claim }) => claim?.claimName ?? []);
    const warnings = await Promise.all(
      claims.map(async (name) => {
        const warning = await readWarning(kubernetes, namespace, { kind: "PersistentVolumeClaim", name }, signal);
        return warning === undefined ? [] : [`${name}: ${warning}`];
      }),
    );
    return warnings.flat();
  }

  /** A kubelet syncs a changed ConfigMap into a pod within a minute, or immediately if the pod changes. */
  async #nudge(sighting: Sighting, memory: Memory, signal: AbortSignal): Promise<void> {
    const { kubernetes, namespace, pace } = this.#watched;
    const { node, answer } = sighting;
    // A member whose restore has failed waits for a corrected config.
    const reloads = isReady(sighting) || answer?.reasons.some((reason) => reason.startsWith(restoreFailure)) === true;
    if (!reloads || answer?.checksum === node.checksum || Date.now() - memory.nudgedAt < pace.nudge) return;
    memory.nudgedAt = Date.now();
    const annotations = { [nudgeAnnotation]: new Date().toISOString() };
    await kubernetes
      .patch(corePath(namespace, "pods", node.id), { metadata: { annotations } }, signal)
      // A user who may not patch pods waits for the regular sync.
      .catch(() => undefined);
  }
}

function crowdedMachines(pods: readonly (Pod | undefined)[]): string[] {
  const machines = Map.groupBy(
    pods.filter((pod) => pod !== undefined),
    ({ spec }) => spec.nodeName,
  );
  return [...machines]
    .filter(([machine]) => machine !== undefined)
    .filter(([, there]) => there.length > 1 && pods.length - there.length < quorumSize(pods.length))
    .map(([machine, there]) => `${there.map(({ metadata }) => metadata.name).join(" and ")} are on machine ${machine}`);
}

/** The local address of a port-forward is meaningless to users. */
function withoutAddress(line: string): string {
  return line.replace(/ at https?:\/\/127\.0\.0\.1:\d+/, "");
}

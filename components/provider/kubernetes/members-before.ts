/**
 * `quorumkit:kubernetes:MembersBefore`: runs before the members' StatefulSet is updated. It removes members that are no
 * longer planned, and rejects a pod replacement if the cluster cannot tolerate it.
 */
import { parseDuration } from "@quorumkit/schema";
import { z } from "zod";
import { rolloutAnnotation } from "../../plan/kubernetes-names.ts";
import { kubernetesMembersBeforeInputs } from "../../resources/host/inputs/kubernetes.ts";
import { isReady, isView, findAgreedLeader, probeMembers, type MemberStatus } from "../cluster/formation.ts";
import {
  describeRolloutAction,
  describeRollout,
  type WaitOptions,
  evaluateRollout,
  requireSafeRollout,
  type RolloutRequest,
  warnIfRepair,
} from "../cluster/rollout.ts";
import { type ClusterNode, type ConnectNodes, type NodeApi, getRecordedToken } from "../cluster/node-api.ts";
import { planMemberRemovals, prepareRemovals, removeMembers } from "../cluster/remove-members.ts";
import { migrationHint, rejectClusterRename } from "../cluster/cluster-rename.ts";
import {
  type CheckFailure,
  type Context,
  type DiffResult,
  type Handler,
  type PreviewHandler,
  type Properties,
  rejectionNotePrefix,
} from "../core/handler.ts";
import { unknownValue } from "../core/values.ts";
import { completeOnChange, listOnChange, withOnChange } from "../node/on-change.ts";
import { checkInputs, createHandlerBase, readInputs } from "../core/inputs.ts";
import { poll } from "../core/requests.ts";
import { rejectMigrations } from "../node/reconcile-plan.ts";
import { getRecordedConfig } from "../node/inputs.ts";
import { findQuorumBlocker } from "./cross-region.ts";
import type { ConnectKubernetes, KubernetesClient } from "./connection.ts";
import type { Member, WithNodes } from "./members.ts";
import { type Pod, readPod, readStatefulSet } from "./objects.ts";
import { deleteOldFiles } from "./old-files.ts";
import { orderLeaderLast } from "./replacement-order.ts";

/** The config is compared option by option. */
const comparedInputs = Object.keys(kubernetesMembersBeforeInputs.shape).filter((name) => name !== "config");

const { standard, byState, parseInputs, diffInputs } = createHandlerBase(
  kubernetesMembersBeforeInputs,
  ["namespace", "statefulSet", "cluster"],
  comparedInputs,
);

type Inputs = z.output<typeof kubernetesMembersBeforeInputs>;

const recordedNodesSchema = kubernetesMembersBeforeInputs.pick({ nodes: true });
const recordedAdmissionsSchema = z.object({ admissions: z.record(z.string(), z.string()) });

interface MembersBeforeDeps {
  connect: ConnectKubernetes;
  withNodes: WithNodes;
  api: ConnectNodes<NodeApi>;
  /** Milliseconds since the epoch. */
  now: () => number;
}

interface PendingWork {
  kubernetes: KubernetesClient;
  /** The members that have a pod or are leaving, in ascending ordinal order. */
  members: Member[];
  /** IDs of the members to remove from the cluster, in ascending ordinal order. */
  dropped: string[];
  /** IDs of the members that have a pod. */
  standing: string[];
  /** IDs of the members whose pod will be replaced, in ascending ordinal order. */
  rolling: string[];
  /** Some pods are already replaced. In that case members-ready.ts reports what blocks the others. */
  begun: boolean;
  /** The cluster has members in other regions. */
  across: boolean;
  /** The previous join token, which the members may still use. */
  formerToken: string | undefined;
}

const check: PreviewHandler["check"] = (_context, olds, news) => {
  const failures = checkInputs(kubernetesMembersBeforeInputs, news);
  return Promise.resolve(failures.length > 0 || olds === undefined ? failures : rejectMoves(olds, news));
};

const complete: NonNullable<PreviewHandler["completeInputs"]> = (context, olds, news) =>
  completeOnChange(context, olds, news, ({ apply }, hot) => {
    if (hot) return "hot, reloaded without a restart";
    return `${apply}, ${apply === "hot" ? "applied by the new pods" : "replaces the pods one at a time, the leader last"}`;
  });

export function membersBefore({ connect, withNodes, api: createApi, now }: MembersBeforeDeps): Handler {
  const findPendingWork = async (inputs: Inputs, old: Properties, signal: AbortSignal): Promise<PendingWork> => {
    const kubernetes = await connect(inputs.connection);
    const leaving = getRecordedNodes(old).filter(({ id }) => !inputs.nodes.some((node) => node.id === id));
    const all = [...inputs.nodes, ...leaving].map((node) => ({ ...node, checksum: "" }));
    const found = await Promise.all(all.map(({ id }) => readPod(kubernetes, inputs.namespace, id, signal)));
    const pods = found.filter((pod) => pod !== undefined);
    const dropped = leaving.map(({ id }) => id);
    // Uses the live state, not the recorded state: an update may have been interrupted.
    const isNew = ({ metadata: { annotations } }: Pod) => annotations[rolloutAnnotation] === inputs.rolls;
    const rolling = pods
      .filter((pod) => !isNew(pod))
      .map(({ metadata: { name } }) => name)
      .filter((id) => !dropped.includes(id));
    const standing = pods.map(({ metadata: { name } }) => name);
    const members = all.filter(({ id }) => standing.includes(id) || dropped.includes(id));
    const begun = pods.some(isNew);
    return {
      kubernetes,
      members,
      dropped,
      rolling,
      begun,
      standing,
      across: inputs.elsewhere !== undefined,
      formerToken: getRecordedToken(old),
    };
  };

  const withMemberApi = <Result>(
    { cluster, namespace, joinToken }: Inputs,
    { kubernetes, members, formerToken }: PendingWork,
    work: (api: NodeApi, nodes: ClusterNode[]) => Promise<Result>,
  ): Promise<Result> =>
    withNodes(kubernetes, namespace, members, (nodes) => work(createApi(cluster, joinToken, formerToken), nodes));

  /** Returns the nodes to admit. */
  const prepare = async (inputs: Inputs, old: Properties, { log, signal }: Context): Promise<string[]> => {
    const work = await findPendingWork(inputs, old, signal);
    const added = listAddedNodes(old, inputs);
    if (work.standing.length === 0) return added;
    const options = { log, signal, patience: parseDuration(inputs.patience) };
    const statuses = await withMemberApi(inputs, work, (api, nodes) =>
      (work.across ? prepareCrossRegionChanges : prepareChanges)(api, nodes, work, options),
    );
    return [...added, ...listNonMembers(statuses, inputs, work)];
  };

  const toState = (inputs: Inputs, old: Properties, admitted: readonly string[]): Properties => {
    const time = new Date(now()).toISOString();
    return { ...inputs, admissions: computeAdmissions(inputs, old, admitted, time) };
  };

  return {
    ...standard,
    byState: { check, completeInputs: complete, diff: withOnChange(byState.diff) },
    secrets: ["joinToken"],
    outputs: ["admissions"],

    check,

    completeInputs: complete,

    async diff({ signal }, _id, old, news): Promise<DiffResult> {
      const inputs = parseInputs(news);
      const changes = [...diffInputs(old, inputs), ...listOnChange(news)];
      const work = await findPendingWork(inputs, old, signal);
      if (work.standing.length === 0) return { changes, notes: [] };
      const statuses = await withMemberApi(inputs, work, (api, nodes) =>
        probeMembers(api, nodes, signal, work.across || nodes.length > 1),
      );
      const readmitted = listNonMembers(statuses, inputs, work).filter(
        (id) => !listAddedNodes(old, inputs).includes(id),
      );
      if (changes.length === 0 && work.rolling.length > 0)
        changes.push({ path: "rolls", kind: "update", input: false });
      if (changes.length === 0 && readmitted.length > 0)
        changes.push({ path: "admissions", kind: "update", input: false });
      const notes = readmitted.map((id) => `readmits ${id}, which is currently not a member`);
      return { changes, notes: [...describePendingWork(statuses, work), ...notes] };
    },

    predictOutputs(old, news) {
      const inputs = parseInputs(news);
      return { admissions: computeAdmissions(inputs, old, listAddedNodes(old, inputs), unknownValue) };
    },

    async create(context, news) {
      const inputs = parseInputs(news);
      // Members may already exist if this resource was lost or added later.
      const admitted = await prepare(inputs, {}, context);
      const id = `${inputs.namespace}/${inputs.statefulSet}`;
      return { id, state: toState(inputs, {}, admitted) };
    },

    async update(context, _id, old, news) {
      const inputs = parseInputs(news);
      return toState(inputs, old, await prepare(inputs, old, context));
    },

    /**
     * The StatefulSet is being deleted by now; resources deleted after this one wait for its pods. Pulumi retains the pods'
     * files, because only this handler knows when they are no longer needed.
     */
    async delete({ log, signal }, _id, old) {
      const { connection, namespace, statefulSet } = kubernetesMembersBeforeInputs
        .pick({ connection: true, namespace: true, statefulSet: true })
        .parse(old);
      try {
        const kubernetes = await connect(connection);
        await waitForStatefulSetDeletion(kubernetes, { namespace, statefulSet }, { log, signal });
        await deleteOldFiles(kubernetes, { namespace, cluster: statefulSet, all: true }, signal);
      } catch (error) {
        signal.throwIfAborted();
        await log("warning", `the members' ConfigMaps and Secrets could not be deleted: ${(error as Error).message}`);
      }
    },
  };
}

/** A deleted StatefulSet remains until its pods have stopped. Pods on a lost Kubernetes node may never stop. */
async function waitForStatefulSetDeletion(
  kubernetes: KubernetesClient,
  { namespace, statefulSet }: Pick<Inputs, "namespace" | "statefulSet">,
  { log, signal }: Pick<Context, "log" | "signal">,
): Promise<void> {
  const readCurrent = () => readStatefulSet(kubernetes, namespace, statefulSet, signal);
  const found = await readCurrent();
  if (found?.metadata.deletionTimestamp === undefined) return;
  const seconds = found.spec.template.spec.terminationGracePeriodSeconds + 30;
  const { done } = await poll(
    readCurrent,
    (now) => now?.metadata.deletionTimestamp === undefined,
    seconds * 1_000,
    signal,
  );
  if (!done) {
    await log(
      "warning",
      `pods of StatefulSet ${statefulSet} are still running after ${seconds} s; continuing without waiting for them`,
    );
  }
}

/** Rejects an unsafe change before doing anything, then removes leaving members. Returns the statuses from before the removal. */
async function prepareChanges(
  api: NodeApi,
  nodes: readonly ClusterNode[],
  { rolling, begun, dropped }: PendingWork,
  options: WaitOptions,
): Promise<readonly MemberStatus[]> {
  if (rolling.length > 0 && !begun && nodes.length > 1) {
    const { plan, statuses } = await requireSafeRollout(
      api,
      createRolloutRequest(nodes, { rolling, dropped }),
      options,
    );
    await warnIfRepair(plan, options);
    if (dropped.length === 0) return statuses;
  }
  const probe = () => probeMembers(api, nodes, options.signal);
  if (dropped.length === 0) return probe();
  const found = await prepareRemovals(probe, pickNodes(nodes, dropped), options);
  await removeMembers(api, found.removals, options);
  return found.statuses;
}

/** Like `prepareChanges` for a cluster that spans regions, where no member is removed ({@link rejectVoterChanges}). */
async function prepareCrossRegionChanges(
  api: NodeApi,
  nodes: readonly ClusterNode[],
  work: PendingWork,
  { patience, signal }: WaitOptions,
): Promise<readonly MemberStatus[]> {
  const probe = () => probeMembers(api, nodes, signal, true);
  const { seen } = await poll(
    probe,
    (statuses) => findCrossRegionRejection(statuses, work) === undefined,
    patience,
    signal,
  );
  const rejection = findCrossRegionRejection(seen, work);
  if (rejection === undefined) return seen;
  throw new Error(
    `cannot restart ${work.rolling.join(", ")}: ${rejection}. Fix: recover the other regions first, or revert the changed options.`,
  );
}

function findCrossRegionRejection(
  statuses: readonly MemberStatus[],
  { rolling, begun }: PendingWork,
): string | undefined {
  const stopping = begun ? [] : statuses.filter(({ node }) => rolling.includes(node.id));
  return stopping.map((status) => findQuorumBlocker(status, rolling)).find((reason) => reason !== undefined);
}

function createRolloutRequest(
  nodes: readonly ClusterNode[],
  { rolling, dropped }: Pick<PendingWork, "rolling" | "dropped">,
): RolloutRequest {
  return { nodes, rolling, gone: dropped, unreadyFirst: true };
}

/** Returns preview lines for the planned actions, in order. */
function describePendingWork(statuses: readonly MemberStatus[], work: PendingWork): string[] {
  const { dropped, rolling, begun, standing, across } = work;
  if (across && rolling.length > 0) {
    const rejection = findCrossRegionRejection(statuses, work);
    const rolls = `rolling update: restarts ${rolling.join(", ")}, each only if the cross-region quorum survives without it`;
    return [rolls, ...(rejection === undefined ? [] : [`${rejectionNotePrefix}${rejection}`])];
  }
  const nodes = statuses.map(({ node }) => node);
  const lines: string[] = [];
  if (dropped.length > 0) {
    const removals = planMemberRemovals(statuses, pickNodes(nodes, dropped));
    if ("refusal" in removals) lines.push(`${rejectionNotePrefix}${removals.refusal}`);
    else lines.push(...removals.ids.map((id) => `removes member ${id}`));
  }
  if (rolling.length > 0) {
    const ready = (id: string) => statuses.some((status) => status.node.id === id && isReady(status));
    const unready = rolling.filter((id) => !ready(id));
    const order = [...unready, ...orderLeaderLast(rolling.filter(ready), findAgreedLeader(statuses))];
    lines.push(describeRollout(order, standing.filter((id) => !dropped.includes(id)).length));
    if (!begun)
      lines.push(
        ...describeRolloutAction(evaluateRollout(statuses, createRolloutRequest(nodes, { rolling, dropped }))),
      );
  }
  return lines;
}

function pickNodes(nodes: readonly ClusterNode[], ids: readonly string[]): ClusterNode[] {
  return ids.flatMap((id) => nodes.filter((node) => node.id === id));
}

/** Lists the nodes added since the last update. Empty on the first update, when all nodes bootstrap the cluster. */
function listAddedNodes(old: Properties, { nodes }: Inputs): string[] {
  const before = getRecordedNodes(old);
  return before.length === 0
    ? []
    : nodes.filter(({ id }) => !before.some((node) => node.id === id)).map(({ id }) => id);
}

/** Lists the nodes that have a pod but are not members of the serving cluster, because a removal was abandoned. */
function listNonMembers(statuses: readonly MemberStatus[], { nodes }: Inputs, { standing }: PendingWork): string[] {
  const view = statuses.find((status) => isReady(status) && isView(status.view))?.view;
  if (!isView(view)) return [];
  return nodes
    .map(({ id }) => id)
    .filter((id) => standing.includes(id) && !view.members.some((member) => member.id === id));
}

/** Returns the admission times of the planned nodes, with a new time for each node admitted now. */
function computeAdmissions(
  { nodes }: Inputs,
  old: Properties,
  admitted: readonly string[],
  time: string,
): Record<string, string> {
  const parsed = recordedAdmissionsSchema.safeParse(old);
  const before = parsed.success ? parsed.data.admissions : {};
  return Object.fromEntries(
    nodes.flatMap(({ id }) => {
      const value = admitted.includes(id) ? time : before[id];
      return value === undefined ? [] : [[id, value]];
    }),
  );
}

function getRecordedNodes(old: Properties): Inputs["nodes"] {
  // An unreadable list must not count as empty, or leaving members would be stopped without being removed.
  return old["nodes"] === undefined ? [] : readInputs(recordedNodesSchema, old).nodes;
}

/** No single update sees all regions, so none can safely add or remove a voter. */
function rejectVoterChanges(olds: Properties, news: Properties): CheckFailure[] {
  const [before, after] = [olds, news].map((properties) =>
    getRecordedNodes(properties)
      .map(({ id }) => id)
      .join(", "),
  );
  const across = olds["elsewhere"] !== undefined || news["elsewhere"] !== undefined;
  if (!across || after === "" || before === after) return [];
  const reason = `the voting members of a stretched cluster cannot change from ${before ?? ""} to ${after ?? ""} in place (options members and regions). ${migrationHint}`;
  return [{ property: "nodes", reason }];
}

/** Rejects changes that would leave the data behind: the members would start over with empty or unreadable volumes. */
function rejectMoves(olds: Properties, news: Properties): CheckFailure[] {
  const renamed = rejectClusterRename(olds, news);
  if (renamed.length > 0) return renamed;
  const voterFailures = rejectVoterChanges(olds, news);
  if (voterFailures.length > 0) return voterFailures;
  const [from, to] = [olds["namespace"], news["namespace"]].map(String);
  if (to !== "undefined" && from !== to) {
    const reason = `target.kubernetes.namespace cannot change from ${from ?? ""} to ${to ?? ""} in place (migrate): PVCs cannot move between namespaces. ${migrationHint}`;
    return [{ property: "namespace", reason }];
  }
  const [before, after] = [getRecordedConfig(olds), getRecordedConfig(news)];
  // A config that is unknown in a preview is checked in the update.
  if (before === undefined || after === undefined) return [];
  // A node's address may follow the Service domain, unless the members in other regions know it by that address.
  const isLocal = olds["elsewhere"] === undefined;
  const moves = rejectMigrations(before, after).filter(({ path }) => !isLocal || path !== "node.address");
  return moves.map(({ path, reason }) => ({ property: `config.${path}`, reason }));
}

/**
 * `quorumkit:kubernetes:MembersBefore`: runs before the members' StatefulSet is updated. It removes members that are no
 * longer planned, and rejects a pod replacement if the cluster cannot tolerate it.
 */
import { parseDuration } from "@quorumkit/schema";
import { z } from "zod";
import { rolloutAnnotation } from "../../plan/kubernetes-names.ts";
import { isReady, isView, leaderOf, lookAround, type Sighting } from "../cluster/formation.ts";
import {
  describePlan,
  describeRoll,
  type Manner,
  planScene,
  requireRoll,
  type Scene,
  warnOfRepair,
} from "../cluster/rolling.ts";
import { type ClusterNode, type ConnectNodes, type NodeApi, recordedToken } from "../cluster/node-api.ts";
import { planMemberRemovals, prepareRemovals, removeMembers } from "../cluster/remove-members.ts";
import { makeAnother, refuseOtherName } from "../cluster/other-name.ts";
import {
  type CheckFailure,
  type Context,
  type Difference,
  type Handler,
  type Previews,
  type Properties,
  refusalNote,
} from "../core/handler.ts";
import { unknownValue } from "../core/values.ts";
import { completeOnChange, listOnChange, withOnChange } from "../node/on-change.ts";
import { checkInputs, durationInput, kindOf } from "../core/inputs.ts";
import { poll } from "../core/requests.ts";
import { refuseMigrations } from "../node/decide.ts";
import { configInputs, recordedConfig } from "../node/inputs.ts";
import { elsewhereInput, neededForQuorum } from "./across-regions.ts";
import { connectionInput, type Connect, type Kubernetes } from "./connection.ts";
import { memberInput, type Member, type WithNodes } from "./members.ts";
import { type Pod, readPod, readStatefulSet } from "./objects.ts";
import { deleteOldFiles } from "./old-files.ts";
import { lastLeading } from "./replace.ts";

const shape = z.object({
  connection: connectionInput,
  namespace: z.string().min(1),
  /** The StatefulSet's name. Together with the namespace and the cluster name, it identifies the resource. */
  statefulSet: z.string().min(1),
  cluster: z.string().min(1),
  /** In ascending ordinal order. Their config is irrelevant here. */
  nodes: z.array(memberInput.omit({ checksum: true })).min(1),
  elsewhere: elsewhereInput,
  /** The desired value of the pods' `quorumkit.io/checksum` annotation. */
  rolls: z.string(),
  /** Signs requests to the nodes; it is never sent. */
  joinToken: z.string().min(1),
  patience: durationInput.default("20s"),
  /** The first member's config without secrets, so that a preview can describe the effect of changes. */
  config: configInputs.config.optional(),
});

/** The config is compared option by option. */
const compared = Object.keys(shape.shape).filter((name) => name !== "config");

const { standard, byState, inputsOf, changesOf } = kindOf(shape, ["namespace", "statefulSet", "cluster"], compared);

type Inputs = z.output<typeof shape>;

const recordedNodes = shape.pick({ nodes: true });
const recordedAdmissions = z.object({ admissions: z.record(z.string(), z.string()) });

/** The handler's dependencies, which tests replace. */
interface MembersBeforeDeps {
  connect: Connect;
  withNodes: WithNodes;
  api: ConnectNodes<NodeApi>;
  /** Milliseconds since the epoch. */
  now: () => number;
}

interface Work {
  kubernetes: Kubernetes;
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

const check: Previews["check"] = (_context, olds, news) => {
  const failures = checkInputs(shape, news);
  return Promise.resolve(failures.length > 0 || olds === undefined ? failures : refuseMoves(olds, news));
};

const complete: NonNullable<Previews["complete"]> = (context, olds, news) =>
  Promise.resolve(
    completeOnChange(context, olds, news, ({ apply }, hot) => {
      if (hot) return "hot, reloaded without a restart";
      return `${apply}, ${apply === "hot" ? "taken over by the new pods" : "replaces the pods one at a time, the leader last"}`;
    }),
  );

export function membersBefore({ connect, withNodes, api: apiOf, now }: MembersBeforeDeps): Handler {
  const find = async (inputs: Inputs, old: Properties, signal: AbortSignal): Promise<Work> => {
    const kubernetes = await connect(inputs.connection);
    const leaving = nodesOf(old).filter(({ id }) => !inputs.nodes.some((node) => node.id === id));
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
      formerToken: recordedToken(old),
    };
  };

  const reach = <Result>(
    { cluster, namespace, joinToken }: Inputs,
    { kubernetes, members, formerToken }: Work,
    work: (api: NodeApi, nodes: ClusterNode[]) => Promise<Result>,
  ): Promise<Result> =>
    withNodes(kubernetes, namespace, members, (nodes) => work(apiOf(cluster, joinToken, formerToken), nodes));

  /** Returns the nodes to admit. */
  const prepare = async (inputs: Inputs, old: Properties, { log, signal }: Context): Promise<string[]> => {
    const work = await find(inputs, old, signal);
    const added = addedTo(old, inputs);
    if (work.standing.length === 0) return added;
    const manner = { log, signal, patience: parseDuration(inputs.patience) };
    const sightings = await reach(inputs, work, (api, nodes) =>
      (work.across ? settleAcross : settleChanges)(api, nodes, work, manner),
    );
    return [...added, ...strayed(sightings, inputs, work)];
  };

  const state = (inputs: Inputs, old: Properties, admitted: readonly string[]): Properties => {
    const time = new Date(now()).toISOString();
    return { ...inputs, admissions: admissionsOf(inputs, old, admitted, time) };
  };

  return {
    ...standard,
    byState: { check, complete, diff: withOnChange(byState.diff) },
    secrets: ["joinToken"],
    outputs: ["admissions"],

    check,

    complete,

    async diff({ signal }, _id, old, news): Promise<Difference> {
      const inputs = inputsOf(news);
      const changes = [...changesOf(old, inputs), ...listOnChange(news)];
      const work = await find(inputs, old, signal);
      if (work.standing.length === 0) return { changes, notes: [] };
      const sightings = await reach(inputs, work, (api, nodes) =>
        lookAround(api, nodes, signal, work.across || nodes.length > 1),
      );
      const back = strayed(sightings, inputs, work).filter((id) => !addedTo(old, inputs).includes(id));
      if (changes.length === 0 && work.rolling.length > 0)
        changes.push({ path: "rolls", kind: "update", input: false });
      if (changes.length === 0 && back.length > 0) changes.push({ path: "admissions", kind: "update", input: false });
      const notes = back.map((id) => `lets ${id} in, which is no member now`);
      return { changes, notes: [...describeWork(sightings, work), ...notes] };
    },

    foresee(old, news) {
      const inputs = inputsOf(news);
      return { admissions: admissionsOf(inputs, old, addedTo(old, inputs), unknownValue) };
    },

    async create(context, news) {
      const inputs = inputsOf(news);
      // Members may already exist if this resource was lost or added later.
      const admitted = await prepare(inputs, {}, context);
      const id = `${inputs.namespace}/${inputs.statefulSet}`;
      return { id, state: state(inputs, {}, admitted) };
    },

    async update(context, _id, old, news) {
      const inputs = inputsOf(news);
      return state(inputs, old, await prepare(inputs, old, context));
    },

    /**
     * The StatefulSet is being deleted by now; resources deleted after this one wait for its pods. Pulumi retains the pods'
     * files, because only this handler knows when they are no longer needed.
     */
    async delete({ log, signal }, _id, old) {
      const { connection, namespace, statefulSet } = shape
        .pick({ connection: true, namespace: true, statefulSet: true })
        .parse(old);
      try {
        const kubernetes = await connect(connection);
        await waitForEnd(kubernetes, { namespace, statefulSet }, { log, signal });
        await deleteOldFiles(kubernetes, { namespace, cluster: statefulSet, all: true }, signal);
      } catch (error) {
        signal.throwIfAborted();
        await log("warning", `ConfigMaps and Secrets of the members were left: ${(error as Error).message}`);
      }
    },
  };
}

/** A deleted StatefulSet remains until its pods have stopped. Pods on a lost Kubernetes node may never stop. */
async function waitForEnd(
  kubernetes: Kubernetes,
  { namespace, statefulSet }: Pick<Inputs, "namespace" | "statefulSet">,
  { log, signal }: Pick<Context, "log" | "signal">,
): Promise<void> {
  const look = () => readStatefulSet(kubernetes, namespace, statefulSet, signal);
  const found = await look();
  if (found?.metadata.deletionTimestamp === undefined) return;
  const seconds = found.spec.template.spec.terminationGracePeriodSeconds + 30;
  const { done } = await poll(look, (now) => now?.metadata.deletionTimestamp === undefined, seconds * 1_000, signal);
  if (!done) {
    await log("warning", `pods of StatefulSet ${statefulSet} still run after ${seconds} s, and weren't waited for`);
  }
}

/** Rejects an unsafe change before doing anything, then removes leaving members. Returns the statuses from before the removal. */
async function settleChanges(
  api: NodeApi,
  nodes: readonly ClusterNode[],
  { rolling, begun, dropped }: Work,
  manner: Manner,
): Promise<readonly Sighting[]> {
  if (rolling.length > 0 && !begun && nodes.length > 1) {
    const { plan, sightings } = await requireRoll(api, sceneOf(nodes, { rolling, dropped }), manner);
    await warnOfRepair(plan, manner);
    if (dropped.length === 0) return sightings;
  }
  const see = () => lookAround(api, nodes, manner.signal);
  if (dropped.length === 0) return see();
  const found = await prepareRemovals(see, nodesWith(nodes, dropped), manner);
  await removeMembers(api, found.removals, manner);
  return found.sightings;
}

/** Like `prepareChanges` for a cluster that spans regions, where no member is removed ({@link refuseOtherVoters}). */
async function settleAcross(
  api: NodeApi,
  nodes: readonly ClusterNode[],
  work: Work,
  { patience, signal }: Manner,
): Promise<readonly Sighting[]> {
  const see = () => lookAround(api, nodes, signal, true);
  const { seen } = await poll(see, (sightings) => refusalAcross(sightings, work) === undefined, patience, signal);
  const refusal = refusalAcross(seen, work);
  if (refusal === undefined) return seen;
  throw new Error(
    `${work.rolling.join(", ")} can't be restarted: ${refusal}. Fix: bring the other regions back first, or set the changed options back.`,
  );
}

function refusalAcross(sightings: readonly Sighting[], { rolling, begun }: Work): string | undefined {
  const stopping = begun ? [] : sightings.filter(({ node }) => rolling.includes(node.id));
  return stopping.map((sighting) => neededForQuorum(sighting, rolling)).find((reason) => reason !== undefined);
}

function sceneOf(nodes: readonly ClusterNode[], { rolling, dropped }: Pick<Work, "rolling" | "dropped">): Scene {
  return { nodes, rolling, gone: dropped, unreadyFirst: true };
}

/** Returns preview lines for the planned actions, in order. */
function describeWork(sightings: readonly Sighting[], work: Work): string[] {
  const { dropped, rolling, begun, standing, across } = work;
  if (across && rolling.length > 0) {
    const refusal = refusalAcross(sightings, work);
    const rolls = `rolls ${rolling.join(", ")}, each when the quorum of all regions can do without it`;
    return [rolls, ...(refusal === undefined ? [] : [`${refusalNote}${refusal}`])];
  }
  const nodes = sightings.map(({ node }) => node);
  const lines: string[] = [];
  if (dropped.length > 0) {
    const removals = planMemberRemovals(sightings, nodesWith(nodes, dropped));
    if ("refusal" in removals) lines.push(`${refusalNote}${removals.refusal}`);
    else lines.push(...removals.ids.map((id) => `removes member ${id}`));
  }
  if (rolling.length > 0) {
    const ready = (id: string) => sightings.some((sighting) => sighting.node.id === id && isReady(sighting));
    const broken = rolling.filter((id) => !ready(id));
    const order = [...broken, ...lastLeading(rolling.filter(ready), leaderOf(sightings))];
    lines.push(describeRoll(order, standing.filter((id) => !dropped.includes(id)).length));
    if (!begun) lines.push(...describePlan(planScene(sightings, sceneOf(nodes, { rolling, dropped }))));
  }
  return lines;
}

function nodesWith(nodes: readonly ClusterNode[], ids: readonly string[]): ClusterNode[] {
  return ids.flatMap((id) => nodes.filter((node) => node.id === id));
}

/** Lists the nodes added since the last update. Empty on the first update, when all nodes bootstrap the cluster. */
function addedTo(old: Properties, { nodes }: Inputs): string[] {
  const before = nodesOf(old);
  return before.length === 0
    ? []
    : nodes.filter(({ id }) => !before.some((node) => node.id === id)).map(({ id }) => id);
}

/** Lists the nodes that have a pod but are not members of the serving cluster, because a removal was abandoned. */
function strayed(sightings: readonly Sighting[], { nodes }: Inputs, { standing }: Work): string[] {
  const view = sightings.find((sighting) => isReady(sighting) && isView(sighting.view))?.view;
  if (!isView(view)) return [];
  return nodes
    .map(({ id }) => id)
    .filter((id) => standing.includes(id) && !view.members.some((member) => member.id === id));
}

/** Returns the admission times of the planned nodes, with a new time for each node admitted now. */
function admissionsOf(
  { nodes }: Inputs,
  old: Properties,
  admitted: readonly string[],
  time: string,
): Record<string, string> {
  const parsed = recordedAdmissions.safeParse(old);
  const before = parsed.success ? parsed.data.admissions : {};
  return Object.fromEntries(
    nodes.flatMap(({ id }) => {
      const value = admitted.includes(id) ? time : before[id];
      return value === undefined ? [] : [[id, value]];
    }),
  );
}

function nodesOf(old: Properties): Inputs["nodes"] {
  const parsed = recordedNodes.safeParse(old);
  return parsed.success ? parsed.data.nodes : [];
}

/** No single update sees all regions, so none can safely add or remove a voter. */
function refuseOtherVoters(olds: Properties, news: Properties): CheckFailure[] {
  const [before, after] = [olds, news].map((properties) =>
    nodesOf(properties)
      .map(({ id }) => id)
      .join(", "),
  );
  const across = olds["elsewhere"] !== undefined || news["elsewhere"] !== undefined;
  if (!across || after === "" || before === after) return [];
  const reason = `the members that vote across regions can't change from ${before ?? ""} to ${after ?? ""} in place: set members and regions back. ${makeAnother}`;
  return [{ property: "nodes", reason }];
}

/** Rejects changes that would leave the data behind: the members would start over with empty or unreadable volumes. */
function refuseMoves(olds: Properties, news: Properties): CheckFailure[] {
  const renamed = refuseOtherName(olds, news);
  if (renamed.length > 0) return renamed;
  const others = refuseOtherVoters(olds, news);
  if (others.length > 0) return others;
  const [from, to] = [olds["namespace"], news["namespace"]].map(String);
  if (to !== "undefined" && from !== to) {
    const reason = `target.kubernetes.namespace can't change from ${from ?? ""} to ${to ?? ""} in place (migrate): the volumes stay where they are. ${makeAnother}`;
    return [{ property: "namespace", reason }];
  }
  const [before, after] = [recordedConfig(olds), recordedConfig(news)];
  if (before === undefined || after === undefined) return [];
  // Node addresses may change, because they follow the Service domain.
  const moves = refuseMigrations(before, after).filter(({ path }) => path !== "node.address");
  return moves.map(({ path, reason }) => ({ property: `config.${path}`, reason }));
}

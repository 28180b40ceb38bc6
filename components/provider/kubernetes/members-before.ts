/**
 * `quorumkit:kubernetes:MembersBefore`: stands before the StatefulSet of the members. Members that are no longer planned
 * leave the cluster; where pods are going to be replaced, it refuses if the cluster can't do without one of them.
 */
import { parseDuration } from "@quorumkit/schema";
import { z } from "zod";
import { rollsAnnotation } from "../../plan/kubernetes-names.ts";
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
  /** Name of the StatefulSet. It identifies the resource, with the namespace and the cluster's name. */
  statefulSet: z.string().min(1),
  cluster: z.string().min(1),
  /** By their numbers, lowest first. What config they run doesn't matter here. */
  nodes: z.array(memberInput.omit({ checksum: true })).min(1),
  elsewhere: elsewhereInput,
  /** What the annotation `quorumkit.io/checksum` of the pods is to be. */
  rolls: z.string(),
  /** Signs what is asked of the nodes; it is never sent. */
  joinToken: z.string().min(1),
  patience: durationInput.default("20s"),
  /** The config of the first member, without its secrets: a preview says what its changes do. */
  config: configInputs.config.optional(),
});

/** The config is compared option by option. */
const compared = Object.keys(shape.shape).filter((name) => name !== "config");

const { standard, byState, inputsOf, changesOf } = kindOf(shape, ["namespace", "statefulSet", "cluster"], compared);

type Inputs = z.output<typeof shape>;

const recordedNodes = shape.pick({ nodes: true });
const recordedAdmissions = z.object({ admissions: z.record(z.string(), z.string()) });

/** What the handler reaches. A test puts others in its place. */
interface MembersBeforeDeps {
  connect: Connect;
  withNodes: WithNodes;
  api: ConnectNodes<NodeApi>;
  /** Milliseconds since the epoch. */
  now: () => number;
}

/** What there is to do. */
interface Work {
  kubernetes: Kubernetes;
  /** Those that have a pod, or leave; lowest number first. */
  members: Member[];
  /** Ids of members that leave the cluster, lowest number first. */
  dropped: string[];
  /** Ids of those that have a pod. */
  standing: string[];
  /** Ids of those whose pod is replaced, lowest number first. */
  rolling: string[];
  /** Some of them have been: what keeps the others is told by those that wait for them (members-ready.ts). */
  begun: boolean;
  /** Their cluster has members in other regions. */
  across: boolean;
  /** The join token that they may still have. */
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

/** The handler. */
export function membersBefore({ connect, withNodes, api: apiOf, now }: MembersBeforeDeps): Handler {
  const find = async (inputs: Inputs, old: Properties, signal: AbortSignal): Promise<Work> => {
    const kubernetes = await connect(inputs.connection);
    const leaving = nodesOf(old).filter(({ id }) => !inputs.nodes.some((node) => node.id === id));
    const all = [...inputs.nodes, ...leaving].map((node) => ({ ...node, checksum: "" }));
    const found = await Promise.all(all.map(({ id }) => readPod(kubernetes, inputs.namespace, id, signal)));
    const pods = found.filter((pod) => pod !== undefined);
    const dropped = leaving.map(({ id }) => id);
    // What really runs counts, not what is recorded: an update may have stopped half-way.
    const isNew = ({ metadata: { annotations } }: Pod) => annotations[rollsAnnotation] === inputs.rolls;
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

  /** Returns the nodes that are let in. */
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
      // Members may be there already, where the resource was lost or is new to them.
      const admitted = await prepare(inputs, {}, context);
      const id = `${inputs.namespace}/${inputs.statefulSet}`;
      return { id, state: state(inputs, {}, admitted) };
    },

    async update(context, _id, old, news) {
      const inputs = inputsOf(news);
      return state(inputs, old, await prepare(inputs, old, context));
    },

    /**
     * The StatefulSet is being deleted by now: what goes after this waits for its pods. Their files are kept by Pulumi, since
     * only here it is known when nobody needs them any more.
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

/** A StatefulSet that is deleted stays until its pods have stopped. Those of a machine that is gone may never do. */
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

/** Refuses before anything is done; else lets members leave. Returns what was seen first. */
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

/** The same for members that vote across regions, of which none leaves ({@link refuseOtherVoters}). */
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

/** Lines for a preview: what will happen, in this order. */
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

/** Nodes that the last update didn't know. None at the first one: then all of them are the cluster. */
function addedTo(old: Properties, { nodes }: Inputs): string[] {
  const before = nodesOf(old);
  return before.length === 0
    ? []
    : nodes.filter(({ id }) => !before.some((node) => node.id === id)).map(({ id }) => id);
}

/** Nodes that stand there and are no members of a cluster that serves: a removal wasn't gone through with. */
function strayed(sightings: readonly Sighting[], { nodes }: Inputs, { standing }: Work): string[] {
  const view = sightings.find((sighting) => isReady(sighting) && isView(sighting.view))?.view;
  if (!isView(view)) return [];
  return nodes
    .map(({ id }) => id)
    .filter((id) => standing.includes(id) && !view.members.some((member) => member.id === id));
}

/** Those of nodes that are planned, with a new time for each that is let in now. */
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

/** No one update sees all regions, so none can add or remove a voter safely. */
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

/** Changes that would leave the data behind: the members would start anew, with empty volumes or none that they can read. */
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
  // Members come back at other addresses, which follow the domain of Services.
  const moves = refuseMigrations(before, after).filter(({ path }) => path !== "node.address");
  return moves.map(({ path, reason }) => ({ property: `config.${path}`, reason }));
}

/**
 * `quorumkit:kubernetes:MembersBefore`: runs before the members' StatefulSet is updated. It removes members that are no
 * longer planned, and rejects a pod replacement if the cluster cannot tolerate it.
 */
import { parseDuration } from "@quorumkit/schema";
import { z } from "zod";
import { rolloutAnnotation } from "../../plan/kubernetes-names.ts";
import { kubernetesMembersBeforeInputs } from "../../resources/host/inputs/kubernetes.ts";
import { isReady, isView, probeMembers, type MemberStatus } from "../cluster/formation.ts";
import { type ClusterNode, type ConnectNodes, type NodeApi, getRecordedToken } from "../cluster/node-api.ts";
import type { Context, DiffResult, Handler, PreviewHandler, Properties } from "../core/handler.ts";
import { unknownValue } from "../core/values.ts";
import { completeOnChange, listOnChange, withOnChange } from "../node/on-change.ts";
import { checkInputs, createHandlerBase } from "../core/inputs.ts";
import type { ConnectKubernetes } from "./connection.ts";
import { rejectMoves } from "./immutable-inputs.ts";
import { type PendingWork, prepareChanges, prepareCrossRegionChanges, describePendingWork } from "./member-changes.ts";
import { type WithNodes, getRecordedNodes } from "./members.ts";
import { type Pod, readPod } from "./objects.ts";
import { deleteOldFiles, waitForStatefulSetDeletion } from "./old-files.ts";

/** The config is compared option by option. */
const comparedInputs = Object.keys(kubernetesMembersBeforeInputs.shape).filter((name) => name !== "config");

const { standard, byState, parseInputs, diffInputs } = createHandlerBase(
  kubernetesMembersBeforeInputs,
  ["namespace", "statefulSet", "cluster"],
  comparedInputs,
);

type Inputs = z.output<typeof kubernetesMembersBeforeInputs>;

const recordedAdmissionsSchema = z.object({ admissions: z.record(z.string(), z.string()) });

interface MembersBeforeDeps {
  connect: ConnectKubernetes;
  withNodes: WithNodes;
  api: ConnectNodes<NodeApi>;
  /** Milliseconds since the epoch. */
  now: () => number;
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

/**
 * `quorumkit:kubernetes:MembersBefore`: runs before the members' StatefulSet is updated. It removes members that are no
 * longer planned, and rejects a pod replacement if the cluster cannot tolerate it.
 */
import { parseDuration } from "@quorumkit/schema";
import * as z from "zod";
import { kubernetesMembersBeforeInputs } from "../../resources/host/inputs/kubernetes.ts";
import { rolloutAnnotation } from "../../plan/kubernetes-names.ts";
import { probeMembers } from "../cluster/formation.ts";
import { type ConnectNodes, type NodeApi, getRecordedToken } from "../cluster/node-api.ts";
import { removeMembers } from "../cluster/remove-members.ts";
import { describeSteps, describeSurplus, evaluateRollout, isStop, type Rollout } from "../cluster/rollout.ts";
import { requireSafeSteps, warnIfNoneReady } from "../cluster/safe-stop.ts";
import { type Context, type Handler, type Properties, rejectionNotePrefix } from "../core/handler.ts";
import { unknownValue } from "../core/values.ts";
import { completeOnChange, listChangesWithEffects } from "../node/on-change.ts";
import { checkInputs, readInputs } from "../core/inputs.ts";
import { createHandler } from "../core/create-handler.ts";
import type { ConnectKubernetes } from "./connection.ts";
import { rejectImmutableChanges } from "./immutable-inputs.ts";
import { type WithNodes, getRecordedNodes } from "./members.ts";
import { readPod } from "./objects.ts";
import { deleteOldFiles, waitForStatefulSetDeletion } from "./old-files.ts";

type Inputs = z.output<typeof kubernetesMembersBeforeInputs>;

const recordedAdmissionsSchema = z.object({ admissions: z.record(z.string(), z.string()) });

interface MembersBeforeDeps {
  connect: ConnectKubernetes;
  withNodes: WithNodes;
  api: ConnectNodes<NodeApi>;
  /** Milliseconds since the epoch. */
  now: () => number;
}

const allowed = { allowed: true } as const;

interface RunningMembers {
  api: NodeApi;
  observe: () => Promise<Rollout>;
  /** Some pods are already replaced. In that case members-ready.ts reports what blocks the others. */
  isRolloutStarted: boolean;
  /** The nodes that have a pod but are not members, because a removal was abandoned. */
  listNonMembers: (rollout: Rollout) => string[];
}

export function membersBefore({ connect, withNodes, api: createApi, now }: MembersBeforeDeps): Handler {
  /** Uses the live pods, not the recorded state: an update may have been interrupted. Skips `work` if no member has a pod. */
  const withMembers = async <Result>(
    inputs: Inputs,
    old: Properties,
    signal: AbortSignal,
    work: (members: RunningMembers) => Promise<Result>,
  ): Promise<Result | undefined> => {
    const { connection, namespace, cluster, joinToken } = inputs;
    const kubernetes = await connect(connection);
    const leaving = getRecordedNodes(old).filter(({ id }) => !inputs.nodes.some((node) => node.id === id));
    const all = [...inputs.nodes, ...leaving].map((node) => ({ ...node, checksum: "" }));
    const found = await Promise.all(all.map(({ id }) => readPod(kubernetes, namespace, id, signal)));
    const pods = found.flatMap((pod) => pod?.metadata ?? []);
    if (pods.length === 0) return undefined;
    const goals = {
      restart: pods
        .filter(({ annotations }) => annotations[rolloutAnnotation] !== inputs.rolls)
        .map(({ name }) => name),
      leaving: leaving.map(({ id }) => id),
      elsewhere: (inputs.elsewhere ?? []).map(({ id }) => id),
      isStatefulSet: true,
    };
    // The members may still use the previous join token.
    const api = createApi(cluster, joinToken, getRecordedToken(old));
    return withNodes(kubernetes, namespace, all, (nodes) =>
      work({
        api,
        observe: async () => evaluateRollout(await probeMembers(api, nodes, signal), goals),
        isRolloutStarted: goals.restart.length < pods.length,
        listNonMembers: ({ members }) =>
          members
            .filter(({ id, isMember, goal }) => !isMember && goal !== "remove" && pods.some(({ name }) => name === id))
            .map(({ id }) => id),
      }),
    );
  };

  /** Returns the new state. */
  const prepare = async ({ log, signal }: Context, inputs: Inputs, old: Properties): Promise<Properties> => {
    const options = { log, signal, timeoutMs: parseDuration(inputs.patience) };
    const readmitted = await withMembers(inputs, old, signal, async (members) => {
      const { api, observe, isRolloutStarted, listNonMembers } = members;
      const select = (steps: Rollout["steps"]) =>
        steps.filter((step) => step.action === "remove" || (isStop(step) && !isRolloutStarted));
      const rollout = await requireSafeSteps(observe, select, options);
      await warnIfNoneReady(rollout, options);
      if (rollout.steps[0]?.action === "remove") await removeMembers(api, observe, options);
      return listNonMembers(rollout);
    });
    const admitted = [...listAddedNodes(old, inputs), ...(readmitted ?? [])];
    return { ...inputs, admissions: computeAdmissions(inputs, old, admitted, new Date(now()).toISOString()) };
  };

  return createHandler(kubernetesMembersBeforeInputs, {
    replacing: ["namespace", "statefulSet", "cluster"],
    secrets: ["joinToken", "secretConfig"],
    outputs: ["admissions"],
    getId: ({ namespace, statefulSet }) => `${namespace}/${statefulSet}`,
    // The config is compared option by option.
    isCompared: (name) => name !== "config" && name !== "secretConfig",

    check(_context, olds, news) {
      const failures = checkInputs(kubernetesMembersBeforeInputs, news);
      return failures.length > 0 || olds === undefined ? failures : rejectImmutableChanges(olds, news);
    },

    completeInputs: (context, olds, news) =>
      // Earlier releases did not record the secrets, which would all appear to be new.
      completeOnChange(
        context,
        olds,
        olds?.["secretConfig"] ? news : { ...news, secretConfig: undefined },
        ({ apply }, hot) => {
          if (hot) return "hot, reloaded without a restart";
          return `${apply}, ${apply === "hot" ? "applied by the new pods" : "replaces the pods one at a time, the leader last"}`;
        },
      ),

    diff: (_context, request) => ({ changes: listChangesWithEffects(request) }),

    async diffLive({ signal }, request) {
      const { inputs, old } = request;
      const changes = listChangesWithEffects(request);
      const planned = await withMembers(inputs, old, signal, async ({ observe, isRolloutStarted, listNonMembers }) => {
        const rollout = await observe();
        const steps = rollout.steps.map((step) =>
          isRolloutStarted && isStop(step) ? { ...step, decision: allowed } : step,
        );
        const notes = describeSteps(rollout, steps);
        if (rollout.surplus.length > 0) notes.push(`${rejectionNotePrefix}${describeSurplus(rollout)}`);
        if (steps.some(isStop)) return { notes, drift: "rolls" };
        return { notes, drift: listNonMembers(rollout).length > 0 ? "admissions" : undefined };
      });
      return { changes, ...planned };
    },

    predictOutputs(old, news) {
      const inputs = readInputs(kubernetesMembersBeforeInputs, news);
      return { admissions: computeAdmissions(inputs, old, listAddedNodes(old, inputs), unknownValue) };
    },

    // It also runs on create: members may already exist if this resource was lost or added later.
    update: prepare,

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
  });
}

/** Lists the nodes added since the last update. Empty on the first update, when all nodes bootstrap the cluster. */
function listAddedNodes(old: Properties, { nodes }: Inputs): string[] {
  const before = getRecordedNodes(old);
  return before.length === 0
    ? []
    : nodes.filter(({ id }) => !before.some((node) => node.id === id)).map(({ id }) => id);
}

/** Returns the admission times of the planned nodes, with a new time for each node admitted now. */
function computeAdmissions(
  { nodes }: Inputs,
  old: Properties,
  admitted: readonly string[],
  time: string,
): Record<string, string> {
  const before = recordedAdmissionsSchema.safeParse(old).data?.admissions ?? {};
  return Object.fromEntries(
    nodes.flatMap(({ id }) => {
      const value = admitted.includes(id) ? time : before[id];
      return value === undefined ? [] : [[id, value]];
    }),
  );
}

/**
 * `quorumkit:kubernetes:MembersReady`: runs after the members' StatefulSet is updated. It replaces pods one at a time,
 * expands volumes, and waits until every pod is ready at the newest revision, every node runs its planned config, and all
 * nodes form one cluster.
 */
import { setTimeout as delay } from "node:timers/promises";
import { parseDuration } from "@quorumkit/schema";
import { z } from "zod";
import type { NodeApi } from "../cluster/node-api.ts";
import type { Context, Difference, Handler, Properties } from "../core/handler.ts";
import { checkInputs, durationInput, kindOf } from "../core/inputs.ts";
import { elsewhereInput } from "./across-regions.ts";
import { connectionInput, type Connect, type Kubernetes } from "./connection.ts";
import { memberInput, type WithNodes } from "./members.ts";
import { corePath } from "./objects.ts";
import { deleteOldFiles } from "./old-files.ts";
import { KubernetesError } from "./requests.ts";
import { describeVolumes, growVolumes, volumeInput, volumeProblems } from "./volumes.ts";
import { ForeignClusterError, MembersWatch, type Look, type Pace } from "./watch.ts";

const shape = z.object({
  connection: connectionInput,
  namespace: z.string().min(1),
  /** The StatefulSet's name. Together with the namespace and the cluster name, it identifies the resource. */
  statefulSet: z.string().min(1),
  /** Differs from the live UID if the connection points to a different Kubernetes cluster. */
  statefulSetUid: z.string().optional(),
  cluster: z.string().min(1),
  nodes: z.array(memberInput.required({ checksum: true })).min(1),
  elsewhere: elsewhereInput,
  /** The required value of the pods' `quorumkit.io/checksum` annotation. */
  rolls: z.string().optional(),
  /** The volumes of each member. */
  volumes: z.array(volumeInput).default([]),
  /** Signs requests to the nodes; it is never sent. */
  joinToken: z.string().min(1),
  /** Applies to each replaced member, and to the cluster as a whole. */
  readyTimeout: durationInput.default("5m"),
});

type Inputs = z.output<typeof shape>;

/** The timeout does not affect a healthy cluster. */
const compared = Object.keys(shape.shape).filter((name) => name !== "readyTimeout");

const { standard, byState, inputsOf, changesOf } = kindOf(shape, ["namespace", "statefulSet", "cluster"], compared);

/** The handler's dependencies, which tests replace. */
export interface MembersReadyDeps {
  connect: Connect;
  withNodes: WithNodes;
  api: (cluster: string, joinToken: string) => NodeApi;
  pace: Pace;
}

/** The timings that the plugin uses. */
export const pace: Pace = { look: 1_000, report: 10_000, stuck: 60_000, nudge: 5_000, failing: 60_000 };

export function membersReady({ connect, withNodes, api, pace }: MembersReadyDeps): Handler {
  const withWatch = async <Result>(
    inputs: Inputs,
    work: (watch: MembersWatch, kubernetes: Kubernetes) => Promise<Result>,
  ): Promise<Result> => {
    const kubernetes = await connect(inputs.connection);
    return withNodes(kubernetes, inputs.namespace, inputs.nodes, (nodes) =>
      work(
        new MembersWatch({
          kubernetes,
          api: api(inputs.cluster, inputs.joinToken),
          namespace: inputs.namespace,
          statefulSet: inputs.statefulSet,
          uid: inputs.statefulSetUid,
          nodes,
          elsewhere: inputs.elsewhere,
          rolls: inputs.rolls,
          pace,
        }),
        kubernetes,
      ),
    );
  };

  const waitFor = (inputs: Inputs, context: Context): Promise<Properties> =>
    withWatch(inputs, async (watch, kubernetes) => {
      const { log, signal } = context;
      // A full disk may be the reason why a node is not ready.
      await growVolumes(kubernetes, inputs, signal);
      const patience = parseDuration(inputs.readyTimeout);
      let deadline = Date.now() + patience;
      let reported = Date.now();
      let done = 0;
      let lastBusy = Date.now();
      for (;;) {
        signal.throwIfAborted();
        const seen = await watch.look(signal, { nudge: true });
        const lines = seen.clusterId === undefined ? seen.lines : await growVolumes(kubernetes, inputs, signal);
        if (seen.clusterId !== undefined && lines.length === 0) {
          await finish(kubernetes, inputs, seen, context);
          return { ...inputs, clusterId: seen.clusterId };
        }
        // If the other regions are up, members find them within moments.
        if (seen.waiting.length === 0) lastBusy = Date.now();
        else if (Date.now() - lastBusy >= pace.report) {
          for (const line of seen.waiting) await log("warning", line);
          await finish(kubernetes, inputs, seen, context);
          return { ...inputs, clusterId: "" };
        }
        if (seen.done > done) deadline = Date.now() + patience;
        ({ done } = seen);
        if (seen.hopeless.length > 0 || Date.now() + pace.look >= deadline)
          throw new Error(describeFailure(inputs, { ...seen, lines }));
        for (const { metadata } of seen.outdated) {
          await kubernetes.remove(corePath(inputs.namespace, "pods", metadata.name), metadata.uid, signal);
          await log("info", `replaces ${metadata.name}`);
          reported = Date.now();
        }
        if (Date.now() - reported >= pace.report) {
          reported = Date.now();
          // A node's log output may be long; the error includes all of it.
          await log("info", `waits: ${lines.map((line) => line.split("\n")[0]).join("; ")}`);
        }
        await delay(pace.look, undefined, { signal });
      }
    });

  return {
    ...standard,
    byState,
    secrets: ["joinToken"],
    outputs: ["clusterId"],

    async check({ signal }, _olds, news) {
      const failures = checkInputs(shape, news);
      const parsed = shape.pick({ connection: true, namespace: true, nodes: true, volumes: true }).safeParse(news);
      if (failures.length > 0 || !parsed.success) return failures;
      // The preflight reports an unreachable Kubernetes API.
      return connect(parsed.data.connection)
        .then((kubernetes) => volumeProblems(kubernetes, parsed.data, signal))
        .catch(() => []);
    },

    async diff({ signal }, _id, old, news): Promise<Difference> {
      const inputs = inputsOf(news);
      const changes = changesOf(old, inputs);
      if (changes.length > 0) {
        return { changes, notes: await describeVolumes(await connect(inputs.connection), inputs, signal) };
      }
      const lines = await withWatch(inputs, async (watch) => {
        const { clusterId, lines } = await watch.look(signal, { nudge: false });
        if (clusterId === undefined) return lines;
        // The ID changes with a restore, and when the other regions of a stretched cluster have joined.
        return old["clusterId"] === clusterId ? undefined : [];
      }).catch((error: unknown) => {
        if (error instanceof ForeignClusterError) return [error.message];
        throw error;
      });
      if (lines === undefined) return { changes, notes: [] };
      return {
        changes: [{ path: "clusterId", kind: "update", input: false }],
        notes: lines.map((line) => `waits for the members, which are not well: ${line}`),
      };
    },

    foresee: ({ clusterId, elsewhere }) =>
      typeof clusterId === "string" && (clusterId !== "" || elsewhere === undefined) ? { clusterId } : {},

    async create(context, news) {
      const inputs = inputsOf(news);
      return { id: `${inputs.namespace}/${inputs.statefulSet}`, state: await waitFor(inputs, context) };
    },

    update(context, _id, _old, news) {
      return waitFor(inputsOf(news), context);
    },
  };
}

/** Runs the final steps once the members are healthy. */
async function finish(
  kubernetes: Kubernetes,
  { namespace, statefulSet }: Inputs,
  { crowded }: Look,
  { log, signal }: Context,
): Promise<void> {
  if (crowded.length > 0) {
    await log(
      "warning",
      `${crowded.join("; ")}: the quorum is lost with it. Fix: add machines, and delete one of these pods`,
    );
  }
  try {
    await deleteOldFiles(kubernetes, { namespace, cluster: statefulSet }, signal);
  } catch (error) {
    if (!(error instanceof KubernetesError)) throw error;
    await log("info", `files that no pod starts with any more were left: ${error.message}`);
  }
}

function describeFailure({ cluster, namespace, readyTimeout }: Inputs, { lines, hopeless, serving }: Look): string {
  const given = hopeless.length > 0;
  const head = given
    ? `the members of ${cluster} can't become ready as they are:`
    : `the members of ${cluster} were not one healthy cluster within ${readyTimeout} (target.kubernetes.start_timeout):`;
  const rest = lines.filter((line) => !hopeless.includes(line));
  const old =
    serving.length === 0
      ? []
      : [`The old pods still serve: ${serving.join(", ")}. They are replaced when the new ones are ready`];
  // Without a majority there is no cluster for other members to join.
  const lost = lines.some((line) => line.includes("no majority"))
    ? ["Where most volumes are lost for good nothing comes back by itself: docs/runbooks/procedures/quorum-lost.md"]
    : [];
  return [
    head,
    ...hopeless,
    ...rest,
    ...old,
    ...lost,
    `Fix: set right what is named and run pulumi up again, or set it back; kubectl --namespace ${namespace} describe pods has more`,
  ].join("\n");
}

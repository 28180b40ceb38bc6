/**
 * `quorumkit:kubernetes:MembersReady`: runs after the members' StatefulSet is updated. It replaces pods one at a time,
 * expands volumes, and waits until every pod is ready at the newest revision, every node runs its planned config, and all
 * nodes form one cluster.
 */
import { setTimeout as delay } from "node:timers/promises";
import { parseDuration } from "@quorumkit/schema";
import { getPublicPasswordId } from "@quorumkit/schema/internal/backup-password.ts";
import { ProgressTracker } from "@quorumkit/schema/internal/kit/progress.ts";
import * as z from "zod";
import { objectName } from "../../plan/kubernetes-names.ts";
import { kubernetesMembersReadyInputs } from "../../resources/host/inputs/kubernetes.ts";
import { followMembers, lostQuorumHint } from "../cluster/formation.ts";
import type { NodeApi } from "../cluster/node-api.ts";
import { removeMembers } from "../cluster/remove-members.ts";
import { describeSurplus } from "../cluster/rollout.ts";
import type { Context, Handler, Properties } from "../core/handler.ts";
import { pickPreviousInputs } from "../core/inputs.ts";
import { createHandler } from "../core/create-handler.ts";
import type { ConnectKubernetes, KubernetesClient } from "./connection.ts";
import type { WithNodes } from "./members.ts";
import { corePath, readStatefulSet } from "./objects.ts";
import { deleteOldFiles } from "./old-files.ts";
import { describeRegion, readRegion, waitForRegion } from "./region-status.ts";
import { KubernetesError, UnreachableError } from "./requests.ts";
import { planGrowth, withGrownSize } from "./volume-growth.ts";
import { describeVolumes, expandVolumes, checkVolumes } from "./volumes.ts";
import { ForeignClusterError, MembersMonitor, type MembersReport, type MonitorTimings } from "./members-monitor.ts";

const inputSchema = kubernetesMembersReadyInputs.extend({
  /** The size to which `growth` has expanded the volume. Computed by the provider and recorded, so that new members get it too. */
  grownSize: z.string().optional(),
});

type Inputs = z.output<typeof inputSchema>;

export interface MembersReadyDeps {
  connect: ConnectKubernetes;
  withNodes: WithNodes;
  api: (cluster: string, joinToken: string) => NodeApi;
  timings: MonitorTimings;
}

export const timings: MonitorTimings = {
  pollMs: 1_000,
  reportMs: 10_000,
  stuckMs: 60_000,
  configSyncMs: 5_000,
  failingMs: 60_000,
};

/** A member that is down has nothing to hand over. If it hangs, the pod's own grace period would outlast the update. */
const downGraceSeconds = 30;

export function membersReady({ connect, withNodes, api, timings }: MembersReadyDeps): Handler {
  const withMonitor = async <Result>(
    inputs: Inputs,
    work: (monitor: MembersMonitor, kubernetes: KubernetesClient) => Promise<Result>,
  ): Promise<Result> => {
    const kubernetes = await connect(inputs.connection);
    return withNodes(kubernetes, inputs.namespace, inputs.nodes, (nodes) => {
      const options = { ...inputs, kubernetes, api: api(inputs.cluster, inputs.joinToken), nodes, timings };
      return work(new MembersMonitor(options), kubernetes);
    });
  };

  /** Logs a warning if a region in standby mode does not serve, or has no regional failover. */
  const warnAboutRegion = async (inputs: Inputs, { log, signal }: Context, timeoutMs: number): Promise<void> => {
    if (inputs.standby !== true) return;
    const status = await withNodes(await connect(inputs.connection), inputs.namespace, inputs.nodes, (nodes) =>
      waitForRegion(() => readRegion(inputs, nodes, signal), timeoutMs, signal),
    );
    const warning = describeRegion(status);
    if (warning !== undefined) await log("warning", warning);
  };

  const waitUntilReady = (
    inputs: Inputs,
    context: Context,
    passwordIds?: (string | undefined)[],
  ): Promise<Properties> =>
    withMonitor(inputs, async (monitor, kubernetes) => {
      const { log, signal } = context;
      const volumes = withGrownSize(inputs);
      // A full disk may be the reason why a node is not ready.
      await expandVolumes(kubernetes, volumes, signal);
      const timeoutMs = parseDuration(inputs.readyTimeout);
      let deadline = Date.now() + timeoutMs;
      let reported = Date.now();
      let done = 0;
      let tracker = new ProgressTracker();
      const measure = followMembers((line) => void log("info", line));
      let lastBusy = Date.now();
      for (;;) {
        signal.throwIfAborted();
        const report = await monitor.poll(signal, { syncConfig: true, passwordIds });
        const { rollout } = report;
        const [next] = rollout.steps;
        if (next?.action === "remove" && next.decision.allowed) {
          const observe = async () => (await monitor.poll(signal, { syncConfig: false })).rollout;
          await removeMembers(api(inputs.cluster, inputs.joinToken), observe, { log, signal, timeoutMs });
          deadline = Date.now() + timeoutMs;
          continue;
        }
        const lines =
          report.clusterId === undefined
            ? report.lines
            : [
                ...(await expandVolumes(kubernetes, volumes, signal)),
                ...(await checkGateways(kubernetes, inputs, signal)),
              ];
        if (report.clusterId !== undefined && lines.length === 0) {
          if (rollout.surplus.length > 0) throw new Error(describeSurplus(rollout));
          await finish(kubernetes, inputs, report, context);
          await warnAboutRegion(inputs, context, 3 * timings.reportMs);
          return { ...inputs, clusterId: report.clusterId };
        }
        // If the other regions are up, members find them within moments.
        if (report.waiting.length === 0) lastBusy = Date.now();
        else if (Date.now() - lastBusy >= timings.reportMs) {
          for (const line of report.waiting) await log("warning", line);
          await finish(kubernetes, inputs, report, context);
          return { ...inputs, clusterId: "" };
        }
        if (tracker.advance(measure(rollout.statuses)).length > 0 || report.done > done)
          deadline = Date.now() + timeoutMs;
        ({ done } = report);
        if (report.unrecoverable.length > 0 || Date.now() + timings.pollMs >= deadline)
          throw new Error(describeFailure(inputs, { ...report, lines }));
        for (const { metadata } of report.outdated) {
          const isDown = rollout.members.some(({ id, state }) => id === metadata.name && state === "down");
          const path = corePath(inputs.namespace, "pods", metadata.name);
          await kubernetes.remove(path, metadata.uid, signal, isDown ? downGraceSeconds : undefined);
          // The new pod counts from zero.
          tracker = new ProgressTracker();
          await log("info", `replacing pod ${metadata.name}`);
          reported = Date.now();
        }
        if (Date.now() - reported >= timings.reportMs) {
          reported = Date.now();
          // A node's log output may be long; the error includes all of it.
          await log("info", `waiting: ${lines.map((line) => line.split("\n")[0]).join("; ")}`);
        }
        await delay(timings.pollMs, undefined, { signal });
      }
    });

  return createHandler(inputSchema, {
    replacing: ["namespace", "statefulSet", "cluster"],
    secrets: ["joinToken", "backupPassword"],
    outputs: ["clusterId"],
    getId: ({ namespace, statefulSet }) => `${namespace}/${statefulSet}`,
    // The timeout does not affect a healthy cluster.
    isCompared: (name) => name !== "readyTimeout",

    async checkLive({ signal, log }, _olds, news) {
      const parsed = inputSchema
        .pick({ connection: true, namespace: true, nodes: true, volumes: true })
        .safeParse(news);
      if (!parsed.success) return [];
      // The preflight reports a missing kubeconfig.
      const kubernetes = await connect(parsed.data.connection).catch(() => undefined);
      if (kubernetes === undefined) return [];
      return checkVolumes(kubernetes, parsed.data, signal, log).catch(async (error: unknown) => {
        // A region can be previewed without its Kubernetes cluster. An update cannot run without it.
        if (!(error instanceof UnreachableError)) throw error;
        await log("warning", "the members' volumes were not checked, because the Kubernetes API did not respond");
        return [];
      });
    },

    completeInputs: keepGrownSize,

    async completeInputsLive(context, olds, news) {
      const kept = keepGrownSize(context, olds, news);
      const parsed = inputSchema
        .pick({ connection: true, namespace: true, nodes: true, volumes: true, growth: true, grownSize: true })
        .safeParse({ ...news, ...kept });
      if (olds === undefined || parsed.data?.growth === undefined) return kept;
      const { log, signal } = context;
      try {
        const kubernetes = await connect(parsed.data.connection);
        const grownSize = await planGrowth({ kubernetes, withNodes, log, signal }, parsed.data);
        return grownSize === undefined ? kept : { grownSize };
      } catch (error) {
        signal.throwIfAborted();
        await log("warning", `autoscaling.vertical.storage is not applied: ${(error as Error).message}`);
        return kept;
      }
    },

    async diffLive(context, { old, inputs, changes }) {
      const { signal } = context;
      if (changes.length > 0) {
        return { notes: await describeVolumes(await connect(inputs.connection), withGrownSize(inputs), signal) };
      }
      const lines = await withMonitor(inputs, async (monitor) => {
        const { clusterId, lines, waiting, rollout } = await monitor.poll(signal, { syncConfig: false });
        // The last update ended in this state, and only the stacks of the other regions can change it.
        if (waiting.length > 0 && old["clusterId"] === "") {
          for (const line of waiting) await context.log("warning", line);
          return undefined;
        }
        if (clusterId === undefined) return lines;
        // The ID changes with a restore, and when the other regions of a stretched cluster have joined.
        return old["clusterId"] === clusterId && rollout.steps.length + rollout.surplus.length === 0 ? undefined : [];
      }).catch((error: unknown) => {
        if (error instanceof ForeignClusterError) return [error.message];
        throw error;
      });
      if (lines === undefined) {
        await warnAboutRegion(inputs, context, 0);
        return {};
      }
      return { drift: "clusterId", notes: lines.map((line) => `waits for the members to become healthy: ${line}`) };
    },

    predictOutputs: ({ clusterId, elsewhere }) =>
      typeof clusterId === "string" && (clusterId !== "" || elsewhere === undefined) ? { clusterId } : {},

    update(context, inputs, old) {
      const { backupPassword: password, joinToken } = inputs;
      const isRotated = password !== undefined && (old["backupPassword"] ?? password) !== password;
      // A single member does not get the join token.
      const ids = isRotated ? [joinToken, undefined].map((token) => getPublicPasswordId(password, token)) : undefined;
      return waitUntilReady(inputs, context, ids);
    },
  });
}

function keepGrownSize({ unknowns }: Context, olds: Properties | undefined, news: Properties): Properties {
  return news["growth"] !== undefined || unknowns?.has("growth") === true ? pickPreviousInputs(olds, "grownSize") : {};
}

/** Pulumi does not await the gateways of a cluster that may be restored, because its timeout is fixed. */
async function checkGateways(
  kubernetes: KubernetesClient,
  { namespace, statefulSet }: Inputs,
  signal: AbortSignal,
): Promise<string[]> {
  const found = await readStatefulSet(kubernetes, namespace, objectName({ name: statefulSet }, "gateway"), signal);
  if (found?.metadata.annotations?.["pulumi.com/skipAwait"] !== "true") return [];
  const { metadata, spec, status } = found;
  const ready =
    status.observedGeneration < metadata.generation ? 0 : Math.min(status.readyReplicas, status.updatedReplicas);
  return ready < spec.replicas ? [`${ready} of ${spec.replicas} gateways are ready`] : [];
}

/** Runs the final steps once the members are healthy. */
async function finish(
  kubernetes: KubernetesClient,
  { namespace, statefulSet }: Inputs,
  { colocations }: MembersReport,
  { log, signal }: Context,
): Promise<void> {
  if (colocations.length > 0) {
    await log(
      "warning",
      `${colocations.join("; ")}: if that node fails, the cluster loses its quorum. Fix: add Kubernetes nodes, then delete one of these pods`,
    );
  }
  try {
    await deleteOldFiles(kubernetes, { namespace, cluster: statefulSet }, signal);
  } catch (error) {
    if (!(error instanceof KubernetesError)) throw error;
    await log("info", `unused ConfigMaps and Secrets could not be deleted: ${error.message}`);
  }
}

function describeFailure(
  { cluster, namespace, readyTimeout }: Inputs,
  { lines, unrecoverable, serving }: MembersReport,
): string {
  const isUnrecoverable = unrecoverable.length > 0;
  const head = isUnrecoverable
    ? `the members of ${cluster} cannot become ready without intervention:`
    : `the members of ${cluster} did not form a healthy cluster within ${readyTimeout} of their last progress (target.kubernetes.start_timeout):`;
  const rest = lines.filter((line) => !unrecoverable.includes(line));
  const old =
    serving.length === 0
      ? []
      : [`The old pods are still serving: ${serving.join(", ")}. They will be replaced once the new ones are ready`];
  // Without a majority there is no cluster for other members to join.
  const lost = lines.some((line) => line.includes("no majority")) ? [lostQuorumHint] : [];
  return [
    head,
    ...unrecoverable,
    ...rest,
    ...old,
    ...lost,
    `Fix: resolve the problems above or revert the change, then run pulumi up again. For details, run kubectl --namespace ${namespace} describe pods`,
  ].join("\n");
}

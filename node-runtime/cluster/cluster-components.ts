/** Starts the background work of an etcd-backed cluster node, and connects it to the changes that wake it. */
import { logFirstFailure, Loop } from "../common/loop.ts";
import { ClockSkewMonitor } from "./clock-skew.ts";
import type { ClusterContext } from "./context.ts";
import { ElectionRecorder } from "./events/elections.ts";
import { IntegrityChecker } from "./integrity.ts";
import { NodeFailureCounter } from "./presence/node-table.ts";
import { reconcileRoster, startRosterReconciler, toPresenceEvent } from "./events/roster.ts";
import { startLearnerPromoter } from "./membership/learners.ts";

export interface ClusterComponents {
  failures: NodeFailureCounter;
  clocks: ClockSkewMonitor | undefined;
  elections: ElectionRecorder;
  integrity: IntegrityChecker;
  /** Also closes the context. */
  close: () => Promise<void>;
}

export function startClusterComponents(context: ClusterContext): ClusterComponents {
  const { nodeId, kind, changes, directory, recorder, publisher, now } = context;
  const failures = new NodeFailureCounter({ nodeId, members: () => directory.current?.members });
  const clocks = startClockMonitor(context);
  const elections = new ElectionRecorder(context);
  const integrity = new IntegrityChecker(context);
  const roster = startRosterReconciler(context);
  const promoter = startLearnerPromoter(context);
  const memberPolls = startMemberPolls(context);
  const integrityChecks = startIntegrityChecks(context, integrity);

  changes.on("admission", () => {
    promoter.wake();
  });
  changes.on("presence", (change) => {
    failures.observe(change);
    if (change.before === undefined) clocks?.wake();
    const event = toPresenceEvent(change, { nodeId, at: new Date(now()) });
    if (event !== undefined && kind !== "gateway") recorder.enqueue(event);
    promoter.wake();
  });
  changes.on("membership", () => {
    promoter.wake();
    memberPolls.wake();
    // The leader would write the event at its next check, but the node that made the change does not rely on that.
    reconcileRoster(context).catch(() => {
      roster.wake();
    });
  });
  const unsubscribe = context.monitor.subscribe(() => {
    for (const loop of [promoter, roster, memberPolls]) loop.wake();
  });
  publisher.start();

  const close = async (): Promise<void> => {
    unsubscribe();
    elections.close();
    await publisher.withdraw();
    const loops = [
      promoter,
      roster,
      memberPolls,
      integrityChecks,
      recorder,
      context.presence,
      context.admitted,
      clocks,
    ];
    await Promise.all(loops.map(async (loop) => loop?.close()));
    context.clients.close();
  };
  return { failures, clocks, elections, integrity, close };
}

function startClockMonitor({ nodeId, presence, queryClock, now }: ClusterContext): ClockSkewMonitor | undefined {
  const peers = () =>
    [...presence.values].flatMap(([id, { value }]) => (id === nodeId ? [] : { nodeId: id, address: value.address }));
  return queryClock && new ClockSkewMonitor({ peers, queryClock, now });
}

function startMemberPolls({ poller, timing, logger }: ClusterContext): Loop {
  return new Loop({
    round: () => poller.poll().then(() => timing.pollIntervalMilliseconds),
    onError: logFirstFailure(logger, "cannot poll the members"),
  });
}

function startIntegrityChecks({ isEventWriter, timing, logger }: ClusterContext, checker: IntegrityChecker): Loop {
  let startingUp = true;
  return new Loop({
    round: async () => {
      // Skip the first round: there is nothing new to compare at startup.
      if (!startingUp && isEventWriter()) await checker.check();
      startingUp = false;
      return timing.integrityMilliseconds;
    },
    onError: logFirstFailure(logger, "cannot run the integrity check"),
  });
}

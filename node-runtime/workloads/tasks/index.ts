/** The `tasks` workload of system coordinator: tasks that workers claim, run and complete. */
import type { FastifyInstance } from "fastify";
import { liveSettings } from "../live-settings.ts";
import type { Workload, WorkloadContext } from "../workload.ts";
import { ClaimDispatcher } from "./claim-dispatcher.ts";
import { Committer } from "./committer.ts";
import { checkTasks, describeActivity } from "./health.ts";
import { taskPrefix } from "./layout.ts";
import { LedgerReader } from "./ledger.ts";
import { LogTrimmer, OperationsLog } from "./operations-log.ts";
import { MaintenanceMode } from "./maintenance.ts";
import { registerGauges, TaskMetrics } from "./metrics.ts";
import { operationRoutes } from "./operation-routes.ts";
import { enforceAllowedTypes } from "./allowed-types.ts";
import { QueueWatch } from "./queue-watch.ts";
import { taskSettings } from "./settings.ts";
import { Sweeper } from "./sweeper.ts";
import { TaskReader } from "./task-reader.ts";
import { TaskService } from "./task-service.ts";
import { taskRoutes } from "./task-routes.ts";
import { TransitionWriter } from "./transition-writer.ts";
import { UptimeTracker } from "./uptime.ts";
import { workerRoutes } from "./worker-routes.ts";

/** The workload with its components exposed, for tests and benchmarks. */
export interface TasksWorkload extends Workload {
  readonly service: TaskService;
  readonly dispatcher: ClaimDispatcher;
  readonly reader: TaskReader;
  readonly ledgers: LedgerReader;
  readonly maintenance: MaintenanceMode;
  readonly operations: OperationsLog;
  readonly sweeper: Sweeper;
  readonly uptime: UptimeTracker;
}

export function createTasksWorkload(
  context: Pick<WorkloadContext, "nodeId" | "config" | "store" | "metrics" | "log" | "now" | "outOfStep" | "term">,
): TasksWorkload {
  const { nodeId, store, now, term, outOfStep, log } = context;
  const settings = liveSettings(context.config, taskSettings);
  const metrics = new TaskMetrics(context.metrics);
  const committer = new Committer(store, nodeId);
  const reader = new TaskReader(store);
  const ledgers = new LedgerReader({ store, committer, nodeId, now });
  const maintenance = new MaintenanceMode(store, committer, now);
  const writer = new TransitionWriter({
    committer,
    metrics,
    now,
    onCommit: (located) => {
      sweeper.scheduleFor(located);
    },
  });
  const trimmer = new LogTrimmer({ store, nodeId, committer, ledgers });
  const uptime = new UptimeTracker({ store, committer, settings, now, term, outOfStep });
  const sweeper = new Sweeper({
    store,
    reader,
    writer,
    committer,
    ledgers,
    trimmer,
    uptime,
    settings,
    now,
    outOfStep,
    log,
  });
  const dispatcher = new ClaimDispatcher({ store, reader, writer, maintenance, metrics, settings, now });
  const service = new TaskService({ store, reader, writer, committer, ledgers, maintenance, metrics, settings, now });
  const operations = new OperationsLog(store, ledgers);
  const watch = new QueueWatch(store, log, (types) => {
    dispatcher.wake(types);
  });
  registerGauges(context.metrics, {
    ledger: () => ledgers.sum(),
    queueLimit: () => settings().maxQueued,
    maintenance: async () => (await maintenance.read()) !== null,
    claimsWaiting: () => dispatcher.waiting,
  });
  const deps = {
    store,
    committer,
    service,
    dispatcher,
    reader,
    ledgers,
    maintenance,
    operations,
    trimmer,
    sweeper,
    settings,
    now,
  };
  const health = () => checkTasks(deps);
  const activity = () => describeActivity(deps);
  const routeDeps = { ...deps, health, activity };
  return {
    name: "tasks",
    // Existing tasks grow by their results, so that workers can still finish them.
    quotaPrefixes: [taskPrefix],
    service,
    dispatcher,
    reader,
    ledgers,
    maintenance,
    operations,
    sweeper,
    uptime,
    start: async () => {
      await committer.open();
      watch.start();
      uptime.start();
      sweeper.start();
    },
    stop: async () => {
      await Promise.all([watch.stop(), sweeper.stop(), uptime.stop(), dispatcher.stop()]);
      await committer.drained();
    },
    routes: (app: FastifyInstance) => {
      // Waiting claims must not delay a draining node.
      app.addHook("preClose", (done) => {
        dispatcher.endWaiting();
        done();
      });
      enforceAllowedTypes(app, reader);
      for (const base of ["/api", "/api/v1"]) {
        taskRoutes(app, `${base}/tasks`, routeDeps);
        workerRoutes(app, `${base}/tasks`, routeDeps);
        operationRoutes(app, base, routeDeps);
      }
    },
    health,
    activity,
  };
}

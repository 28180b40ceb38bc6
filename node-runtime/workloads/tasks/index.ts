/** The `tasks` workload of system coordinator: tasks that workers claim, run and complete. */
import type { FastifyInstance } from "fastify";
import { liveSettings } from "../live-settings.ts";
import type { Workload, WorkloadContext } from "../workload.ts";
import type { NodeServices, TaskContext } from "./context.ts";
import { ClaimDispatcher } from "./claim-dispatcher.ts";
import { Committer } from "./committer.ts";
import { checkTasks, describeActivity } from "./health.ts";
import { type LocatedTask, taskPrefix } from "./layout.ts";
import { LedgerReader } from "./ledger.ts";
import { LogTrimmer, OperationsLog } from "./operations-log.ts";
import { MaintenanceMode } from "./maintenance.ts";
import { registerGauges, TaskMetrics } from "./metrics.ts";
import { operationRoutes } from "./operation-routes.ts";
import { enforceAllowedTypes } from "./allowed-types.ts";
import { bulkRoutes } from "./bulk-routes.ts";
import { scheduleRoutes } from "./schedules/schedule-routes.ts";
import { ScheduleStore } from "./schedules/schedule-store.ts";
import { Scheduler } from "./schedules/scheduler.ts";
import { rewriteSqsUrl, sqsRoutes } from "./sqs/routes.ts";
import { Submitter } from "./submitter.ts";
import { TypeCounts } from "./types/type-counts.ts";
import { formatVersion, TypePolicies } from "./types/type-policies.ts";
import { typeRoutes } from "./types/type-routes.ts";
import { RecentTasks } from "./recent-tasks.ts";
import { RetentionPause } from "./retention-pause.ts";
import { taskSettings } from "./settings.ts";
import { Sweeper } from "./sweeper.ts";
import { TaskReader } from "./task-reader.ts";
import { TaskService } from "./task-service.ts";
import { taskRoutes } from "./task-routes.ts";
import { TransitionWriter } from "./transition-writer.ts";
import { UptimeTracker } from "./uptime.ts";
import { workerRoutes } from "./worker-routes.ts";

type NodeContext = NodeServices & Pick<WorkloadContext, "config" | "metrics">;

export type TaskComponents = Readonly<ReturnType<typeof createComponents>>;

/** The workload with its components exposed, for tests and benchmarks. */
export type TasksWorkload = Workload & TaskComponents;

function createComponents(node: NodeContext) {
  const { nodeId, store, now } = node;
  const metrics = new TaskMetrics(node.metrics);
  const committer = new Committer(store, nodeId);
  const recent = new RecentTasks(now);
  const onCommit = (located: LocatedTask): void => {
    recent.put(located);
    sweeper.scheduleFor(located);
  };
  const settings = liveSettings(node.config, taskSettings);
  const context: TaskContext = {
    ...node,
    settings,
    metrics,
    committer,
    reader: new TaskReader(store),
    recent,
    writer: new TransitionWriter({ committer, metrics, now, onCommit }),
    ledgers: new LedgerReader({ store, committer, nodeId, now }),
    maintenance: new MaintenanceMode(store, committer, now),
    policies: new TypePolicies({ ...node, committer }),
    counts: new TypeCounts({ ...node, settings }),
  };
  const trimmer = new LogTrimmer(context);
  const uptime = new UptimeTracker(context);
  const retentionPause = new RetentionPause(context);
  const sweeper = new Sweeper({ ...context, trimmer, uptime, retentionPause });
  const dispatcher = new ClaimDispatcher(context);
  context.counts.on("queued", (types) => {
    dispatcher.wake(types);
  });
  const submitter = new Submitter(context);
  const service = new TaskService({ ...context, submitter });
  const schedules = new ScheduleStore(context);
  const scheduler = new Scheduler({ ...context, schedules, submitter });
  const operations = new OperationsLog(store, context.ledgers);
  return {
    ...context,
    trimmer,
    uptime,
    retentionPause,
    sweeper,
    dispatcher,
    submitter,
    service,
    schedules,
    scheduler,
    operations,
  };
}

export function createTasksWorkload(node: NodeContext): TasksWorkload {
  const components = createComponents(node);
  const { committer, reader, dispatcher, sweeper, uptime, counts, scheduler } = components;
  registerGauges(node.metrics, components);
  return {
    ...components,
    name: "tasks",
    // Existing tasks grow by their results, so that workers can still finish them.
    quotaPrefixes: [taskPrefix],
    start: async () => {
      await committer.open();
      counts.start();
      uptime.start();
      sweeper.start();
      scheduler.start();
    },
    stop: async () => {
      await Promise.all([scheduler.stop(), sweeper.stop(), uptime.stop(), dispatcher.stop()]);
      await counts.stop();
      await committer.drained();
    },
    routes: (app: FastifyInstance) => {
      // Waiting claims must not delay a draining node.
      app.addHook("preClose", (done) => {
        dispatcher.endWaiting();
        done();
      });
      enforceAllowedTypes(app, reader);
      sqsRoutes(app, components);
      for (const base of ["/api", "/api/v1"]) {
        taskRoutes(app, `${base}/tasks`, components);
        workerRoutes(app, `${base}/tasks`, components);
        bulkRoutes(app, `${base}/tasks`, components);
        typeRoutes(app, `${base}/task-types`, components);
        scheduleRoutes(app, `${base}/schedules`, components);
        operationRoutes(app, base, components);
      }
    },
    rewriteUrl: rewriteSqsUrl,
    formatVersion: () => formatVersion,
    health: () => checkTasks(components),
    activity: () => describeActivity(components),
  };
}

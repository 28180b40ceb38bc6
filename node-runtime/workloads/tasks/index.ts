/** The `tasks` workload of system coordinator: tasks that workers claim, run and complete. */
import type { FastifyInstance } from "fastify";
import type { Loop } from "../../common/loop.ts";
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
import { watchQueue } from "./queue-watch.ts";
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
  const onCommit = (located: LocatedTask): void => {
    sweeper.scheduleFor(located);
  };
  const context: TaskContext = {
    ...node,
    settings: liveSettings(node.config, taskSettings),
    metrics,
    committer,
    reader: new TaskReader(store),
    writer: new TransitionWriter({ committer, metrics, now, onCommit }),
    ledgers: new LedgerReader({ store, committer, nodeId, now }),
    maintenance: new MaintenanceMode(store, committer, now),
  };
  const trimmer = new LogTrimmer(context);
  const uptime = new UptimeTracker(context);
  const sweeper = new Sweeper({ ...context, trimmer, uptime });
  const dispatcher = new ClaimDispatcher(context);
  const service = new TaskService(context);
  const operations = new OperationsLog(store, context.ledgers);
  return { ...context, trimmer, uptime, sweeper, dispatcher, service, operations };
}

export function createTasksWorkload(node: NodeContext): TasksWorkload {
  const components = createComponents(node);
  const { committer, reader, dispatcher, sweeper, uptime } = components;
  registerGauges(node.metrics, components);
  let queueWatch: Loop | undefined;
  return {
    ...components,
    name: "tasks",
    // Existing tasks grow by their results, so that workers can still finish them.
    quotaPrefixes: [taskPrefix],
    start: async () => {
      await committer.open();
      queueWatch ??= watchQueue(components);
      uptime.start();
      sweeper.start();
    },
    stop: async () => {
      await Promise.all([queueWatch?.close(), sweeper.stop(), uptime.stop(), dispatcher.stop()]);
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
        taskRoutes(app, `${base}/tasks`, components);
        workerRoutes(app, `${base}/tasks`, components);
        operationRoutes(app, base, components);
      }
    },
    health: () => checkTasks(components),
    activity: () => describeActivity(components),
  };
}

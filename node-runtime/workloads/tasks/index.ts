/** The `tasks` workload of system coordinator: tasks that workers claim, run and complete. */
import type { FastifyInstance } from "fastify";
import { RequestForwarder } from "../request-forwarder.ts";
import { liveSettings } from "../live-settings.ts";
import type { Workload, WorkloadContext } from "../workload.ts";
import type { NodeServices, TaskContext } from "./context.ts";
import { ClaimDispatcher } from "./engine/claim-dispatcher.ts";
import { Engine } from "./engine/engine.ts";
import { forwardToOwner } from "./engine/forwarding.ts";
import { Ownership } from "./engine/ownership.ts";
import { checkTasks, describeActivity } from "./health.ts";
import { formatVersion, statePrefix, taskPrefix } from "./layout.ts";
import { LogTrimmer, OperationsLog } from "./operations-log.ts";
import { MaintenanceMode } from "./maintenance.ts";
import { registerGauges, TaskMetrics } from "./metrics.ts";
import { operationRoutes } from "./operation-routes.ts";
import { enforceAllowedTypes } from "./allowed-types.ts";
import { batchCompletionRoute } from "./batch-completion.ts";
import { batchSubmissionRoute } from "./batch-submission.ts";
import { BulkOperations } from "./bulk/bulk-operations.ts";
import { bulkRoutes } from "./bulk/bulk-routes.ts";
import { BulkRunner } from "./bulk/bulk-runner.ts";
import { Declarations } from "./declarations.ts";
import { scheduleRoutes } from "./schedules/schedule-routes.ts";
import { ScheduleStore } from "./schedules/schedule-store.ts";
import { Scheduler } from "./schedules/scheduler.ts";
import { rewriteSqsUrl, sqsRoutes } from "./sqs/routes.ts";
import { Submitter } from "./submitter.ts";
import { TypeCounts } from "./types/type-counts.ts";
import { registerTypeGauges } from "./types/type-gauges.ts";
import { TypePolicies } from "./types/type-policies.ts";
import { typeRoutes } from "./types/type-routes.ts";
import { Retention } from "./retention/retention.ts";
import { taskSettings } from "./settings.ts";
import { StoreSpace } from "./store-space.ts";
import { Sweeper } from "./sweeper.ts";
import { TaskReader } from "./task-reader.ts";
import { TaskService } from "./task-service.ts";
import { taskRoutes } from "./task-routes.ts";
import { UptimeTracker } from "./uptime.ts";
import { workerRoutes } from "./worker-routes.ts";

type NodeContext = NodeServices & Pick<WorkloadContext, "config" | "metrics" | "peers">;

export type TaskComponents = Readonly<ReturnType<typeof createComponents>>;

/** The workload with its components exposed, for tests and benchmarks. */
export type TasksWorkload = Workload & TaskComponents;

function createComponents(node: NodeContext) {
  const { store, now } = node;
  const settings = liveSettings(node.config, taskSettings);
  const metrics = new TaskMetrics(node.metrics, settings);
  const onClaimable = (type?: string): void => {
    dispatcher.wake(type);
  };
  const counts = new TypeCounts({ ...node, settings });
  const space = new StoreSpace(store);
  const engine = new Engine({
    ...node,
    counts,
    onClaimable,
    onCommit: (before, transition, at) => {
      metrics.observe(before, transition, at);
      sweeper.scheduleFor(transition.after);
      if (transition.after.task.finishedAt !== null) retention.observe(transition.after.task);
    },
    onResize: (bytes) => {
      space.resize(bytes);
      if (space.isOutdated) sweeper.wake();
    },
    onFenced: () => {
      metrics.conflict();
    },
  });
  const ownership = new Ownership(node);
  // This node would not notice the owner's new tasks.
  ownership.on("remote", () => {
    dispatcher.timeOutAll();
    engine.release();
  });
  ownership.on("local", () => {
    if (declarations.hasChanged && !node.isPassive()) sweeper.wake();
  });
  const onStart = (): void => {
    bulkRunner.wake();
  };
  const bulk = new BulkOperations({ store, engine, now, onStart });
  const context: TaskContext = {
    ...node,
    settings,
    metrics,
    engine,
    ownership,
    reader: new TaskReader(store),
    maintenance: new MaintenanceMode({ store, engine, now }),
    policies: new TypePolicies({ store, engine, now, bulk, onClaimable }),
    counts,
    space,
    bulk,
  };
  const trimmer = new LogTrimmer(context);
  const uptime = new UptimeTracker(context);
  const schedules = new ScheduleStore(context);
  const declarations: Declarations = new Declarations({ ...context, schedules });
  const retention: Retention = new Retention({ ...context, trimmer, declarations });
  const sweeper: Sweeper = new Sweeper({ ...context, uptime, retention, declarations });
  const bulkRunner: BulkRunner = new BulkRunner(context);
  const submitter = new Submitter(context);
  const service = new TaskService({ ...context, submitter });
  const dispatcher: ClaimDispatcher = new ClaimDispatcher({ ...context, service });
  const scheduler = new Scheduler({ ...context, schedules, submitter });
  const operations = new OperationsLog(store);
  return {
    ...context,
    trimmer,
    uptime,
    retention,
    sweeper,
    bulkRunner,
    dispatcher,
    submitter,
    service,
    schedules,
    scheduler,
    operations,
    forwarder: node.peers && new RequestForwarder(node.peers, node.config),
  };
}

export function createTasksWorkload(node: NodeContext): TasksWorkload {
  const components = createComponents(node);
  const { engine, ownership, forwarder, reader, dispatcher, sweeper, uptime, counts, scheduler, bulkRunner } =
    components;
  registerGauges(node.metrics, components);
  registerTypeGauges(node.metrics, components);
  return {
    ...components,
    name: "tasks",
    quotaPrefixes: [taskPrefix],
    // Workers must still be able to finish the existing tasks.
    updatePrefixes: [statePrefix],
    start: () => {
      ownership.start();
      counts.start();
      uptime.start();
      sweeper.start();
      scheduler.start();
      bulkRunner.start();
      return Promise.resolve();
    },
    stop: async () => {
      await Promise.all([scheduler, sweeper, bulkRunner, uptime, ownership, dispatcher].map((each) => each.stop()));
      await counts.stop();
      await engine.drained();
    },
    routes: (app: FastifyInstance) => {
      // Waiting claims must not delay a draining node.
      app.addHook("preClose", (done) => {
        dispatcher.endWaiting();
        done();
      });
      if (forwarder !== undefined) forwardToOwner(app, ownership, forwarder);
      enforceAllowedTypes(app, reader);
      sqsRoutes(app, components);
      for (const base of ["/api", "/api/v1"]) {
        taskRoutes(app, `${base}/tasks`, components);
        workerRoutes(app, `${base}/tasks`, components);
        batchCompletionRoute(app, `${base}/tasks`, components);
        batchSubmissionRoute(app, `${base}/tasks`, components);
        bulkRoutes(app, base, components);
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

/** Routes that submit or retry many tasks at once. */
import type { FastifyInstance, FastifyRequest } from "fastify";
import type { ZodTypeProvider } from "fastify-type-provider-zod";
import * as z from "zod";
import { buildJsonArray, buildJsonObject, type JsonText } from "../../common/json-text.ts";
import { createClientSignal } from "../../http/deadlines.ts";
import { toProblem } from "../../http/error-handlers.ts";
import { ApiProblem, problemResponses } from "../../http/problem.ts";
import { sendJson } from "../../http/send-json.ts";
import { resolveRequestedTypes } from "./allowed-types.ts";
import { changeAll } from "./bulk-changes.ts";
import type { TaskComponents } from "./index.ts";
import { maxBatch, parseList } from "./json-list.ts";
import { getActor, json, listedTask, pageQuery, time, typeName } from "./route-common.ts";
import { parseDeadline, parseSubmission, submissionBody } from "./submission.ts";
import { type Task, taskBody } from "./task.ts";
import { compileFilter, taskFilter } from "./task-filter.ts";
import { retry, type Submission } from "./transitions.ts";

const maxRetries = 10_000;

const retryBody = taskFilter.extend({
  status: z.enum(["failed", "cancelled"]).default("failed"),
  type: typeName.optional(),
  labels: submissionBody.shape.labels.describe("A task must have all of these labels"),
  deadline: time.nullable().optional().describe("Replaces the old deadlines; null means no deadline"),
  limit: z.int().min(1).max(maxRetries).default(maxRetries),
  cursor: pageQuery.shape.cursor.nullable(),
});

const retryResponse = z.object({
  retried: z.int(),
  skipped: z.int().describe("Tasks that are past their deadline, or that were changed in the meantime"),
  next_cursor: z.string().nullable().describe("If it is not null, repeat the request with it as `cursor`"),
});

const tags = ["tasks"];
const permission = "tasks:submit";

/** @param base path of the tasks: `/api/v1/tasks` or `/api/tasks` */
export function bulkRoutes(parent: FastifyInstance, base: string, deps: TaskComponents): void {
  const app = parent.withTypeProvider<ZodTypeProvider>();
  app.post(
    `${base}/batch`,
    {
      config: {
        permission,
        keepsText: ["tasks"],
        documented: { body: z.strictObject({ tasks: z.array(submissionBody).min(1).max(maxBatch) }) },
      },
      schema: {
        tags,
        summary: "Submit several tasks",
        description:
          "If a task is not valid or the queue cannot take all of them, none is queued. If an outage interrupts the batch, the error's `task_ids` lists the queued tasks. Give each task an `idempotency_key`, so that the request can be repeated.",
        body: z.strictObject({ tasks: json }),
        response: {
          200: z.object({ tasks: z.array(listedTask).describe("In the order of the request"), created: z.int() }),
          ...problemResponses(400, 409, 413, 429, 503),
        },
      },
    },
    async (request, reply) => {
      const submitted = await deps.submitter.submitAll(
        parseBatch(request, request.body.tasks, deps),
        getActor(request),
      );
      const created = submitted.filter((each) => each.created).length;
      const tasks = buildJsonArray(submitted.map(({ state }) => taskBody(state, false)));
      return sendJson(reply, buildJsonObject({ created }, { tasks }));
    },
  );
  app.post(
    `${base}/retry`,
    {
      config: { permission, untimed: true, destructive: true },
      schema: {
        tags,
        summary: "Requeue the failed or cancelled tasks that match a filter",
        description:
          "Oldest first. A task that fails again in the meantime is not retried twice, also on later pages. If an error interrupts it, the error has `retried` and `next_cursor` too.",
        body: retryBody,
        response: { 200: retryResponse, ...problemResponses(400, 429, 503) },
      },
    },
    async (request, reply) => retryAll(request, request.body, deps, createClientSignal(reply)),
  );
}

function parseBatch(
  request: FastifyRequest,
  text: JsonText | undefined,
  { settings, now }: TaskComponents,
): Submission[] {
  if (request.headers["idempotency-key"] !== undefined)
    throw new ApiProblem(
      "invalid-request",
      "a batch cannot use the Idempotency-Key header; set idempotency_key in each task",
    );
  const keys = new Set<string>();
  const at = now();
  return parseList("tasks", text, submissionBody, "payload").map((body, index) => {
    resolveRequestedTypes(request, [body.type]);
    try {
      const key = `${body.type} ${body.idempotency_key ?? ""}`;
      if (body.idempotency_key !== undefined && keys.has(key))
        throw new ApiProblem("invalid-request", "an earlier task of the batch has the same type and idempotency_key");
      keys.add(key);
      return parseSubmission(body, settings(), at);
    } catch (error) {
      if (!(error instanceof ApiProblem)) throw error;
      throw error.withDetail(`tasks[${index}]: ${error.message}`);
    }
  });
}

async function retryAll(
  request: FastifyRequest,
  body: z.output<typeof retryBody>,
  deps: TaskComponents,
  signal: AbortSignal,
): Promise<z.output<typeof retryResponse>> {
  const { service, submitter, now } = deps;
  const { status, type, limit } = body;
  const deadline = body.deadline === undefined ? undefined : parseDeadline(body.deadline, now());
  // The cursor starts with the time of the first request.
  const [, began = now(), position = body.cursor ?? ""] = /^(\d{1,16})\.(.*)$/.exec(body.cursor ?? "") ?? [];
  const cursor = position === "" ? undefined : position;
  let retried = 0;
  const filter = compileFilter({ ...body, labels: Object.entries(body.labels ?? {}) });
  const matches = (task: Task): boolean => (task.finishedAt ?? 0) <= Number(began) && filter?.(task) !== false;
  const types = resolveRequestedTypes(request, type === undefined ? [] : [type]);
  const actor = getActor(request);
  const retryOne = async (listed: Task): Promise<void> => {
    await service.change(listed.id, (state, queue) => {
      if (state.task.finishedAt !== listed.finishedAt) throw new ApiProblem("conflict", "the task has changed");
      const transition = retry(state, deadline, now());
      submitter.assertCapacity(queue, 1);
      return [transition, actor];
    });
    retried += 1;
  };
  const outcome = await changeAll(deps, { status, types, matches, limit, cursor }, retryOne, signal).catch(
    (error: unknown) => {
      if (retried === 0) throw error;
      const problem = toProblem(error);
      const members = { retried, next_cursor: `${began}.${position}` };
      throw problem.withDetail(`${retried} tasks were requeued before this error: ${problem.message}`, { members });
    },
  );
  const next = outcome.nextCursor === null ? null : `${began}.${outcome.nextCursor}`;
  return { retried: outcome.changed, skipped: outcome.skipped, next_cursor: next };
}

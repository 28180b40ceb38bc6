/** Routes for bulk operations. */
import type { FastifyInstance, FastifyRequest } from "fastify";
import type { ZodTypeProvider } from "fastify-type-provider-zod";
import * as z from "zod";
import { createClientSignal } from "../../../http/deadlines.ts";
import { ApiProblem, problemResponses } from "../../../http/problem.ts";
import { getAllowedTypes, resolveRequestedTypes } from "../allowed-types.ts";
import type { TaskComponents } from "../index.ts";
import { taskProblem } from "../problems.ts";
import { getActor, pageQuery, taskParams, time, typeName } from "../route-common.ts";
import { parseDeadline, submissionBody } from "../submission.ts";
import { taskFilter } from "../task-filter.ts";
import { formatCursor, parseCursor } from "../task-reader.ts";
import { formatTime, isOfType, taskStatuses } from "../task.ts";
import { actionStatuses } from "./bulk-actions.ts";
import { bulkActions, type BulkOperation, type BulkRequest, bulkStates } from "./bulk-operation.ts";
import { bulkOperationNotFound } from "./bulk-operations.ts";

const maxRetries = 10_000;

const selection = taskFilter.extend({
  type: typeName.optional(),
  labels: submissionBody.shape.labels.describe("A task must have all of these labels"),
  deadline: time.nullable().optional().describe("Replaces the deadlines of retried tasks; null means no deadline"),
});

const startBody = selection.extend({
  action: z.enum(bulkActions).exclude(["set-retention"]),
  type: typeName,
  statuses: z
    .array(z.enum(taskStatuses))
    .min(1)
    .optional()
    .describe("Required for `delete`. Default: `failed` for `retry`, and otherwise all that the action can change"),
  destination: typeName.optional().describe("Of a redrive; default: the type that each dead letter came from"),
});

const retryBody = selection.extend({
  status: z.enum(["failed", "cancelled"]).default("failed"),
  limit: z.int().min(1).max(maxRetries).default(maxRetries),
  cursor: pageQuery.shape.cursor.nullable(),
});

const retryResponse = z.object({
  retried: z.int(),
  skipped: z.int().describe("Tasks that are past their deadline, or whose unique key is in use"),
  next_cursor: z.string().nullable().describe("If it is not null, repeat the request with it as `cursor`"),
});

const bulkResponse = z.object({
  id: z.string(),
  action: z.enum(bulkActions),
  types: z.array(z.string()).readonly().describe("Empty means all types"),
  actor: z.string(),
  state: z.enum(bulkStates),
  candidates: z.int().nullable().describe("The tasks that had its types and statuses at its start, before any filter"),
  changed: z.int(),
  skipped: z.int().describe("Tasks that match, but cannot be changed"),
  reason: z.string().nullable().describe("Why it last skipped a task, or why it waits"),
  started_at: time,
  ended_at: time.nullable(),
});

export const bulkListResponse = z.object({ operations: z.array(bulkResponse) });

const tags = ["bulk operations"];
const params = z.object({ operation: taskParams.shape.id });
const read = { permission: "tasks:read" };
const manage = { permission: "tasks:manage" };
const response = { 200: bulkResponse, ...problemResponses(400, 404, 409, 503) };

/** @param base `/api/v1` or `/api` */
export function bulkRoutes(parent: FastifyInstance, base: string, deps: TaskComponents): void {
  const app = parent.withTypeProvider<ZodTypeProvider>();
  const { bulk } = deps;
  const path = `${base}/bulk-operations`;
  const getVisible = async (request: FastifyRequest, id: string): Promise<BulkOperation> => {
    const operation = await bulk.get(id);
    if (!isVisible(request, operation)) throw bulkOperationNotFound(id);
    return operation;
  };
  app.post(
    path,
    {
      config: { ...manage, destructive: true },
      schema: {
        tags,
        summary: "Cancel, delete, retry or redrive the tasks of a type that match a filter",
        description:
          "The cluster finishes it in the background. It leaves alone what happens to a task after its start.",
        body: startBody,
        response: { 202: bulkResponse, ...problemResponses(400, 429, 503) },
      },
    },
    async (request, reply) => {
      const wanted = parseOperation(request, request.body, deps);
      if (wanted.action === "delete" || wanted.action === "cancel") request.deletion = { ...request.body };
      const operation = await bulk.start(wanted);
      return reply.code(202).header("location", `${path}/${operation.id}`).send(formatOperation(operation));
    },
  );
  app.get(
    path,
    {
      config: read,
      schema: {
        tags,
        summary: "List the running and recent bulk operations",
        description: "Newest first.",
        querystring: z.strictObject({ type: typeName.optional() }),
        response: { 200: bulkListResponse, ...problemResponses(400, 503) },
      },
    },
    async (request) => {
      const { type } = request.query;
      const visible = (await bulk.list()).filter((each) => isVisible(request, each));
      return {
        operations: visible.filter(({ types }) => type === undefined || isOfType(types, type)).map(formatOperation),
      };
    },
  );
  app.get(
    `${path}/:operation`,
    { config: read, schema: { tags, summary: "Get the progress of a bulk operation", params, response } },
    async (request) => formatOperation(await getVisible(request, request.params.operation)),
  );
  app.post(
    `${path}/:operation/cancel`,
    {
      config: manage,
      schema: { tags, summary: "Stop a bulk operation", description: "Its changes stay.", params, response },
    },
    async (request) => formatOperation(await bulk.cancel((await getVisible(request, request.params.operation)).id)),
  );
  app.post(
    `${base}/tasks/retry`,
    {
      config: { permission: "tasks:submit", untimed: true, destructive: true },
      schema: {
        tags: ["tasks"],
        summary: "Requeue the failed or cancelled tasks that match a filter",
        description:
          "Starts a bulk operation, and waits for it. Oldest first. A task that fails again in the meantime is not retried twice, also on later pages. If the queue is full, the error has `retried` and `next_cursor` too.",
        body: retryBody,
        response: { 200: retryResponse, ...problemResponses(400, 409, 429, 503) },
      },
    },
    async (request, reply) => retryPage(request, request.body, deps, createClientSignal(reply)),
  );
}

function isVisible(request: FastifyRequest, { types }: BulkOperation): boolean {
  const allowed = getAllowedTypes(request);
  return allowed.length === 0 || (types.length > 0 && types.every((type) => allowed.includes(type)));
}

function parseSelection(
  request: FastifyRequest,
  { type, labels = {}, deadline, ...rest }: z.output<typeof selection>,
  { now }: TaskComponents,
): Omit<BulkRequest, "action"> {
  return {
    actor: getActor(request),
    types: resolveRequestedTypes(request, type === undefined ? [] : [type]),
    filter: { ...taskFilter.strip().parse(rest), labels: Object.entries(labels) },
    deadline: deadline === undefined ? undefined : parseDeadline(deadline, now()),
  };
}

function parseOperation(request: FastifyRequest, body: z.output<typeof startBody>, deps: TaskComponents): BulkRequest {
  const { action, destination, statuses = action === "retry" ? ["failed"] : undefined } = body;
  const invalid = (detail: string): ApiProblem => new ApiProblem("invalid-request", detail);
  if (action === "delete" && statuses === undefined) throw invalid("delete requires statuses");
  if (statuses?.some((status) => !actionStatuses[action].includes(status)))
    throw invalid(`the statuses of ${action} must be among ${actionStatuses[action].join(", ")}`);
  if (destination !== undefined && action !== "redrive") throw invalid("only redrive has a destination");
  if (body.deadline !== undefined && action !== "retry") throw invalid("only retry has a deadline");
  if (destination !== undefined) resolveRequestedTypes(request, [destination]);
  return {
    ...parseSelection(request, body, deps),
    action,
    statuses,
    destination,
    allowedTypes: getAllowedTypes(request),
  };
}

async function retryPage(
  request: FastifyRequest,
  body: z.output<typeof retryBody>,
  deps: TaskComponents,
  signal: AbortSignal,
): Promise<z.output<typeof retryResponse>> {
  // The cursor starts with the time of the first request.
  const [, first, cursor = body.cursor ?? ""] = /^(\d{1,16})\.(.*)$/.exec(body.cursor ?? "") ?? [];
  const { id } = await deps.bulk.start({
    ...parseSelection(request, body, deps),
    action: "retry",
    statuses: [body.status],
    limit: body.limit,
    began: first === undefined ? undefined : Math.min(Number(first), deps.now()),
    position: cursor === "" ? undefined : parseCursor(cursor),
  });
  const {
    state,
    changed: retried,
    skipped,
    reason,
    began,
    position = "",
    remaining,
  } = await deps.bulk.wait(id, signal);
  const next = remaining.length === 0 ? null : `${began}.${formatCursor(position)}`;
  if (state === "completed") return { retried, skipped, next_cursor: next };
  const detail = `${retried} tasks were requeued before this error: ${state === "failed" ? reason : "the retry was stopped"}`;
  const members = { retried, next_cursor: next };
  throw state === "failed"
    ? taskProblem("queue-full", detail, { headers: { "retry-after": "1" }, members })
    : new ApiProblem("conflict", detail, { members });
}

function formatOperation(operation: BulkOperation): z.output<typeof bulkResponse> {
  const {
    id,
    action,
    types,
    actor,
    state,
    candidates,
    changed,
    skipped,
    reason = null,
    began,
    endedAt = null,
  } = operation;
  const times = { started_at: new Date(began).toISOString(), ended_at: formatTime(endedAt) };
  return { id, action, types, actor, state, candidates, changed, skipped, reason, ...times };
}

/** Routes for task types: statistics, settings, pause and resume. */
import type { FastifyInstance, FastifyRequest } from "fastify";
import type { ZodTypeProvider } from "fastify-type-provider-zod";
import * as z from "zod";
import { ApiProblem, problemResponses } from "../../../http/problem.ts";
import { getAllowedTypes, resolveRequestedTypes } from "../allowed-types.ts";
import { getPendingSeconds } from "../health.ts";
import type { TaskComponents } from "../index.ts";
import { getActor, namePageQuery, takePage, typeName } from "../route-common.ts";
import { type TaskStatus, taskStatuses } from "../task.ts";
import type { TypePolicy } from "./type-policy.ts";
import { applySettings, formatSettings, settingsBody, settingsResponse } from "./type-settings.ts";
import { getHistoryBytes, noUsage, type TypeUsage } from "./usage.ts";

const typeResponse = settingsResponse.extend({
  counts: z.record(z.enum(taskStatuses), z.int()).describe("Tasks by status"),
  oldest_pending_seconds: z.number().nullable(),
  dead_letters: z.int().describe("Unfinished tasks that have moved from this type to a dead-letter queue"),
  queued: z.int().describe("What counts towards `max_queued`: pending and scheduled tasks, with its dead letters"),
  queued_bytes: z.int().describe("The estimated size of its unfinished tasks and dead letters"),
  retained_bytes: z.int().describe("The estimated size of its finished tasks"),
});

export const typesResponse = z.object({ types: z.array(typeResponse), next_cursor: z.string().nullable() });

const tags = ["task types"];
const params = z.object({ type: typeName });
const read = { permission: "tasks:read" };
const manage = { permission: "tasks:manage" };
const response = { 200: settingsResponse, ...problemResponses(400, 409, 503) };

/** @param base `/api/v1/task-types` or `/api/task-types` */
export function typeRoutes(parent: FastifyInstance, base: string, deps: TaskComponents): void {
  const app = parent.withTypeProvider<ZodTypeProvider>();
  const { policies, counts } = deps;
  const update = async (
    request: FastifyRequest,
    type: string,
    body: z.output<typeof settingsBody>,
  ): Promise<z.output<typeof settingsResponse>> => {
    const target = body.dead_letter_queue;
    if (target === type) throw new ApiProblem("invalid-request", "a type cannot be its own dead-letter queue");
    if (typeof target === "string") resolveRequestedTypes(request, [target]);
    return formatSettings(
      type,
      await policies.update(type, getActor(request), (policy) => applySettings(policy, body)),
    );
  };
  app.get(
    base,
    {
      config: read,
      schema: {
        tags,
        summary: "List task types",
        description: "Lists the types that have tasks or settings, by name.",
        querystring: namePageQuery,
        response: { 200: typesResponse, ...problemResponses(400, 503) },
      },
    },
    async (request) => {
      const stored = await policies.all();
      const current = await counts.current();
      const allowed = getAllowedTypes(request);
      const names = [...new Set([...current.keys(), ...stored.keys()])];
      const visible = allowed.length === 0 ? names : names.filter((type) => allowed.includes(type));
      const { page, nextCursor } = takePage(visible.sort(), request.query);
      const types = await Promise.all(page.map((type) => formatType(deps, type, stored.get(type), current.get(type))));
      return { types, next_cursor: nextCursor };
    },
  );
  app.get(
    `${base}/:type`,
    {
      config: read,
      schema: {
        tags,
        summary: "Get the statistics and settings of a task type",
        params,
        response: { 200: typeResponse, ...problemResponses(400, 503) },
      },
    },
    async ({ params: { type } }) =>
      formatType(deps, type, await policies.read(type), (await counts.current()).get(type)),
  );
  app.patch(
    `${base}/:type`,
    {
      config: manage,
      schema: {
        tags,
        summary: "Change the settings of a task type",
        description:
          "A missing field stays unchanged, and null removes a setting. What the stack file declares cannot be changed.",
        params,
        body: settingsBody,
        response,
      },
    },
    (request) => update(request, request.params.type, request.body),
  );
  for (const [action, summary] of [
    ["pause", "Pause a task type"],
    ["resume", "Resume a task type"],
  ] as const) {
    app.post(`${base}/:type/${action}`, { config: manage, schema: { tags, summary, params, response } }, (request) =>
      update(request, request.params.type, { paused: action === "pause" }),
    );
  }
}

async function formatType(
  deps: TaskComponents,
  type: string,
  policy: TypePolicy = {},
  usage: TypeUsage = noUsage,
): Promise<z.output<typeof typeResponse>> {
  return {
    ...formatSettings(type, policy),
    counts: Object.fromEntries(taskStatuses.map((status) => [status, usage[status]])) as Record<TaskStatus, number>,
    dead_letters: usage.deadLetters,
    queued: usage.queued,
    queued_bytes: usage.openBytes,
    retained_bytes: getHistoryBytes(usage),
    oldest_pending_seconds: usage.pending === 0 ? null : await getPendingSeconds(deps, type),
  };
}

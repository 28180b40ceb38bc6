/** Routes for cron schedules. */
import type { FastifyInstance } from "fastify";
import type { ZodTypeProvider } from "fastify-type-provider-zod";
import * as z from "zod";
import { buildJsonArray, buildJsonObject, jsonNull, type JsonText } from "../../../common/json-text.ts";
import { ApiProblem, problemResponses } from "../../../http/problem.ts";
import { sendJson } from "../../../http/send-json.ts";
import { resolveRequestedTypes } from "../allowed-types.ts";
import type { TaskComponents } from "../index.ts";
import { getActor, json, namePageQuery, takePage, time, typeName } from "../route-common.ts";
import { fitToLimit, parseSubmission, submissionBody } from "../submission.ts";
import { formatTime } from "../task.ts";
import { getScheduleId, type Schedule, type ScheduleSpec } from "./schedule-store.ts";
import { getNextSlot, missedSlotPolicies, validateTiming } from "./slots.ts";

/** Each slot rewrites the schedule. */
const maxPayloadBytes = 64 * 1024;

const template = submissionBody.pick({ priority: true, labels: true, timeout_seconds: true, max_attempts: true });

const scheduleBody = template.extend({
  cron: z.string().min(1).max(200).describe("Five fields, or six with seconds first, or a name such as `@daily`"),
  time_zone: z.string().min(1).max(64).default("UTC").describe("An IANA name, for example `Europe/Berlin`"),
  missed_slots: z
    .enum(missedSlotPolicies)
    .default("latest")
    .describe("Which slots fire after an outage: the latest, none that is over a minute late, or all of the last 100"),
  paused: z.boolean().default(false).describe("A paused schedule has no slots"),
  payload: json.optional(),
});

const listedSchedule = z.object({
  type: z.string(),
  name: z.string(),
  cron: z.string(),
  time_zone: z.string(),
  missed_slots: z.enum(missedSlotPolicies),
  paused: z.boolean(),
  ...template.shape,
  next_slot: time.nullable(),
  last_slot: time.nullable().describe("The latest slot that fired"),
  last_task_id: z.string().nullable(),
  last_missed_at: time.nullable().describe("When the schedule last dropped missed slots"),
});

const scheduleResponse = listedSchedule.extend({ payload: json });

export const schedulesResponse = z.object({ schedules: z.array(listedSchedule), next_cursor: z.string().nullable() });

const tags = ["task schedules"];
const params = z.object({ type: typeName, name: typeName.describe("Unique among the schedules of the type") });
const read = { permission: "tasks:read" };
const manage = { permission: "tasks:manage" };
const response = { 200: scheduleResponse, ...problemResponses(400, 404, 409, 503) };

/** @param base `/api/v1/schedules` or `/api/schedules` */
export function scheduleRoutes(parent: FastifyInstance, base: string, deps: TaskComponents): void {
  const app = parent.withTypeProvider<ZodTypeProvider>();
  const { schedules, now } = deps;
  app.get(
    base,
    {
      config: read,
      schema: {
        tags,
        summary: "List schedules",
        querystring: namePageQuery.extend({ type: typeName.optional() }),
        response: { 200: schedulesResponse, ...problemResponses(400, 503) },
      },
    },
    async (request, reply) => {
      const { type } = request.query;
      const types = resolveRequestedTypes(request, type === undefined ? [] : [type]);
      const isVisible = (id: string): boolean => types.length === 0 || types.some((each) => id.startsWith(`${each}/`));
      const { page, nextCursor } = takePage([...(await schedules.list()).keys()].filter(isVisible), request.query);
      const found = await Promise.all(page.map((id) => schedules.find(id)));
      const listed = found.flatMap((stored) => (stored === null ? [] : [formatSchedule(stored, now(), false)]));
      return sendJson(reply, buildJsonObject({ next_cursor: nextCursor }, { schedules: buildJsonArray(listed) }));
    },
  );
  app.get(
    `${base}/:type/:name`,
    { config: read, schema: { tags, summary: "Get a schedule", params, response } },
    async (request, reply) => {
      const schedule = await schedules.get(getScheduleId(request.params));
      return sendJson(reply, formatSchedule(schedule, now(), true));
    },
  );
  app.put(
    `${base}/:type/:name`,
    {
      config: { ...manage, keepsText: ["payload"] },
      schema: {
        tags,
        summary: "Create or replace a schedule",
        description: "Submits one task of this type in each slot, with the additional labels `schedule` and `slot`.",
        params,
        body: scheduleBody,
        response: { 200: scheduleResponse, 201: scheduleResponse, ...problemResponses(400, 409, 413, 503) },
      },
    },
    async (request, reply) => {
      const spec = parseSchedule(request.params, request.body, deps);
      const { schedule, created } = await schedules.put(spec, getActor(request));
      return sendJson(reply.code(created ? 201 : 200), formatSchedule(schedule, now(), true));
    },
  );
  app.delete(
    `${base}/:type/:name`,
    {
      config: manage,
      schema: { tags, summary: "Delete a schedule", description: "Its tasks stay.", params, response },
    },
    async (request, reply) => {
      const schedule = await schedules.delete(getScheduleId(request.params), getActor(request));
      return sendJson(reply, formatSchedule({ ...schedule, paused: true }, now(), true));
    },
  );
}

function parseSchedule(
  { type, name }: z.output<typeof params>,
  body: z.output<typeof scheduleBody>,
  { settings, now }: TaskComponents,
): ScheduleSpec {
  const { cron, time_zone: timeZone, missed_slots: missedSlots, paused, payload = jsonNull, ...task } = body;
  const timing = { cron, timeZone, missedSlots };
  const hasReservedLabel = ["schedule", "slot"].some((label) => task.labels?.[label] !== undefined);
  const problem = hasReservedLabel
    ? "the schedule sets the labels `schedule` and `slot` itself"
    : validateTiming(timing, now());
  if (problem !== undefined) throw new ApiProblem("invalid-request", problem);
  const checked = parseSubmission({ ...task, type, payload }, settings(), now());
  return { type, name, ...timing, paused, task, payload: fitToLimit("payload", checked.payload, maxPayloadBytes) };
}

function formatSchedule(schedule: Schedule, now: number, withPayload: boolean): JsonText {
  const { type, name, cron, paused, task, payload } = schedule;
  const fields = {
    type,
    name,
    cron,
    time_zone: schedule.timeZone,
    missed_slots: schedule.missedSlots,
    paused,
    ...task,
    next_slot: formatTime(paused ? null : (getNextSlot(schedule, schedule.progress, now) ?? null)),
    last_slot: formatTime(schedule.lastSlot),
    last_task_id: schedule.lastTaskId,
    last_missed_at: formatTime(schedule.lastMissedAt),
  };
  return buildJsonObject(fields, withPayload ? { payload } : {});
}

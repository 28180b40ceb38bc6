/** Routes for cron schedules. */
import { missedSlotPolicies, overlapPolicies, validateCron } from "@quorumkit/schema/internal/workloads/tasks/cron.ts";
import { maxSchedulePayloadBytes } from "@quorumkit/schema/internal/workloads/tasks/declaration-rules.ts";
import type { FastifyInstance } from "fastify";
import type { ZodTypeProvider } from "fastify-type-provider-zod";
import * as z from "zod";
import { buildJsonArray, buildJsonObject, jsonNull, type JsonText } from "../../../common/json-text.ts";
import { ApiProblem, problemResponses } from "../../../http/problem.ts";
import { sendJson } from "../../../http/send-json.ts";
import { resolveRequestedTypes } from "../allowed-types.ts";
import type { TaskComponents } from "../index.ts";
import { getActor, json, namePageQuery, takePage, taskResponse, time, typeName } from "../route-common.ts";
import { fitToLimit, parseSubmission, submissionBody } from "../submission.ts";
import { formatTime, taskBody } from "../task.ts";
import { getScheduleId, type Schedule, type ScheduleSpec } from "./schedule-store.ts";
import { getNextSlot } from "./slots.ts";

const template = submissionBody.pick({ priority: true, labels: true, timeout_seconds: true, max_attempts: true });

const readOnlyFields = z.object({
  type: z.string(),
  name: z.string(),
  declared: z.boolean().describe("It comes from tasks.schedules, so it can be paused and run, but not changed"),
  next_slot: time.nullable(),
  last_slot: time.nullable().describe("The latest slot that fired"),
  last_task_id: z.string().nullable(),
  last_missed_at: time.nullable().describe("When the schedule last dropped missed slots"),
  last_skipped_slot: time.nullable().describe("The latest slot that was skipped, because it would have overlapped"),
});

const scheduleBody = template.extend({
  cron: z.string().min(1).max(200).describe("Five fields, or six with seconds first, or a name such as `@daily`"),
  time_zone: z.string().min(1).max(64).default("UTC").describe("An IANA name, for example `Europe/Berlin`"),
  missed_slots: z
    .enum(missedSlotPolicies)
    .default("latest")
    .describe("Which slots fire after an outage: the latest, none that is over a minute late, or all of the last 100"),
  overlap: z
    .enum(overlapPolicies)
    .default("allow")
    .describe("Whether a slot fires while the previous task is unfinished"),
  paused: z.boolean().optional().describe("A paused schedule has no slots; default: as it was"),
  payload: json.optional(),
  ...readOnlyFields.partial().shape,
});

const listedSchedule = readOnlyFields.extend({
  cron: z.string(),
  time_zone: z.string(),
  missed_slots: z.enum(missedSlotPolicies),
  overlap: z.enum(overlapPolicies),
  paused: z.boolean(),
  ...template.shape,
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
  const { schedules, scheduler, now } = deps;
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
        description:
          "Submits one task of this type in each slot, with the additional labels `schedule` and `slot`. The read-only fields of a schedule are ignored.",
        params,
        body: scheduleBody,
        response: { 200: scheduleResponse, 201: scheduleResponse, ...problemResponses(400, 409, 413, 503) },
      },
    },
    async (request, reply) => {
      const spec = await parseSchedule(request.params, request.body, deps);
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
  for (const [action, summary] of [
    ["pause", "Pause a schedule"],
    ["resume", "Resume a schedule"],
  ] as const) {
    app.post(
      `${base}/:type/:name/${action}`,
      { config: manage, schema: { tags, summary, params, response } },
      async (request, reply) => {
        const schedule = await schedules.setPaused(
          getScheduleId(request.params),
          action === "pause",
          getActor(request),
        );
        return sendJson(reply, formatSchedule(schedule, now(), true));
      },
    );
  }
  app.post(
    `${base}/:type/:name/run`,
    {
      config: manage,
      schema: {
        tags,
        summary: "Submit a task of a schedule now",
        description:
          "Its label `slot` is `manual`. With `overlap: skip`, it is rejected while the previous task is unfinished.",
        params,
        response: { 201: taskResponse, ...problemResponses(400, 404, 409, 429, 503) },
      },
    },
    async (request, reply) =>
      sendJson(reply.code(201), taskBody(await scheduler.run(getScheduleId(request.params), getActor(request)), true)),
  );
}

async function parseSchedule(
  { type, name }: z.output<typeof params>,
  body: z.output<typeof scheduleBody>,
  { settings, policies, now }: TaskComponents,
): Promise<ScheduleSpec> {
  const { cron, time_zone: timeZone, missed_slots: missedSlots, overlap, paused, payload = jsonNull } = body;
  const task = template.strip().parse(body);
  const hasReservedLabel = ["schedule", "slot"].some((label) => task.labels?.[label] !== undefined);
  const problem = hasReservedLabel
    ? "the schedule sets the labels `schedule` and `slot` itself"
    : validateCron(cron, timeZone, now());
  if (problem !== undefined) throw new ApiProblem("invalid-request", problem);
  const { submission, applyPolicy } = parseSubmission({ ...task, type, payload }, settings(), now());
  applyPolicy(await policies.read(type), now());
  const fitted = fitToLimit("payload", submission.payload, maxSchedulePayloadBytes);
  return { type, name, cron, timeZone, missedSlots, overlap, paused, task, payload: fitted };
}

function formatSchedule(schedule: Schedule, now: number, withPayload: boolean): JsonText {
  const { type, name, cron, paused, task, payload } = schedule;
  const fields = {
    type,
    name,
    cron,
    time_zone: schedule.timeZone,
    missed_slots: schedule.missedSlots,
    overlap: schedule.overlap ?? "allow",
    paused,
    declared: schedule.isDeclared === true,
    ...task,
    next_slot: formatTime(paused ? null : (getNextSlot(schedule, schedule.progress, now) ?? null)),
    last_slot: formatTime(schedule.lastSlot),
    last_task_id: schedule.lastTaskId,
    last_missed_at: formatTime(schedule.lastMissedAt),
    last_skipped_slot: formatTime(schedule.lastSkippedSlot ?? null),
  };
  return buildJsonObject(fields, withPayload ? { payload } : {});
}

/** Routes for task types: statistics, limits, pause and resume. */
import type { FastifyInstance, FastifyRequest } from "fastify";
import type { ZodTypeProvider } from "fastify-type-provider-zod";
import * as z from "zod";
import { problemResponses } from "../../../http/problem.ts";
import { getAllowedTypes } from "../allowed-types.ts";
import { getPendingSeconds } from "../health.ts";
import type { TaskComponents } from "../index.ts";
import { emptyLedger } from "../ledger.ts";
import { getActor, namePageQuery, takePage, typeName } from "../route-common.ts";
import { taskStatuses } from "../task.ts";
import type { StatusCounts } from "./type-counts.ts";
import type { TypePolicy } from "./type-policies.ts";

const limits = {
  paused: z.boolean().describe("Tasks of a paused type are accepted, but not claimed. Running tasks continue"),
  concurrency: z.int().min(1).max(1_000_000).nullable().describe("The maximum number of running tasks in the cluster"),
  rate_limit: z
    .strictObject({ limit: z.int().min(1).max(1_000_000_000), period_seconds: z.number().min(0.1).max(86_400) })
    .nullable()
    .describe("The maximum number of claims in the cluster in each period"),
};

const limitsBody = z.strictObject(limits).partial();

const limitsResponse = z.object({ type: z.string(), ...limits });

const typeResponse = limitsResponse.extend({
  counts: z.record(z.enum(taskStatuses), z.int()).describe("Tasks by status"),
  oldest_pending_seconds: z.number().nullable(),
});

export const typesResponse = z.object({ types: z.array(typeResponse), next_cursor: z.string().nullable() });

type TypeBody = z.output<typeof typeResponse>;

const tags = ["task types"];
const params = z.object({ type: typeName });
const read = { permission: "tasks:read" };
const manage = { permission: "tasks:manage" };
const response = { 200: limitsResponse, ...problemResponses(400, 409, 503) };

/** @param base `/api/v1/task-types` or `/api/task-types` */
export function typeRoutes(parent: FastifyInstance, base: string, deps: TaskComponents): void {
  const app = parent.withTypeProvider<ZodTypeProvider>();
  const { policies, counts } = deps;
  const update = async (
    request: FastifyRequest,
    type: string,
    body: z.output<typeof limitsBody>,
  ): Promise<z.output<typeof limitsResponse>> => {
    const policy = await policies.update(type, getActor(request), (current) => applyLimits(current, body));
    return { type, ...formatLimits(policy) };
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
      const types = await Promise.all(
        page.map(async (type) => ({
          ...(await getStatistics(deps, type, current.get(type))),
          ...formatLimits(stored.get(type) ?? {}),
        })),
      );
      return { types, next_cursor: nextCursor };
    },
  );
  app.get(
    `${base}/:type`,
    {
      config: read,
      schema: {
        tags,
        summary: "Get the statistics and limits of a task type",
        params,
        response: { 200: typeResponse, ...problemResponses(400, 503) },
      },
    },
    async ({ params: { type } }) => ({
      ...(await getStatistics(deps, type, (await counts.current()).get(type))),
      ...formatLimits(await policies.read(type)),
    }),
  );
  app.patch(
    `${base}/:type`,
    {
      config: manage,
      schema: {
        tags,
        summary: "Change the limits of a task type",
        description: "A missing field stays unchanged, and null removes a limit.",
        params,
        body: limitsBody,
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

function applyLimits(
  policy: TypePolicy,
  { paused, concurrency, rate_limit: rate }: z.output<typeof limitsBody>,
): TypePolicy {
  const rateLimit = rate ? { limit: rate.limit, period: Math.round(rate.period_seconds * 1000) } : undefined;
  return {
    ...policy,
    ...(paused !== undefined && { paused: paused || undefined }),
    ...(concurrency !== undefined && { concurrency: concurrency ?? undefined }),
    ...(rate !== undefined && { rateLimit }),
  };
}

function formatLimits({ paused, concurrency, rateLimit }: TypePolicy): Pick<TypeBody, keyof typeof limits> {
  return {
    paused: paused === true,
    concurrency: concurrency ?? null,
    rate_limit: rateLimit === undefined ? null : { limit: rateLimit.limit, period_seconds: rateLimit.period / 1000 },
  };
}

async function getStatistics(
  deps: TaskComponents,
  type: string,
  current: StatusCounts = emptyLedger.counts,
): Promise<Omit<TypeBody, keyof typeof limits>> {
  const counts = { ...current };
  return { type, counts, oldest_pending_seconds: counts.pending === 0 ? null : await getPendingSeconds(deps, type) };
}

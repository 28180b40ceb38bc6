/** `GET /api/v1/inference/usage`: the requests, tokens and remaining quota of each API key. */
import { nearest, show } from "@quorumkit/schema";
import type { FastifyInstance } from "fastify";
import type { ZodTypeProvider } from "fastify-type-provider-zod";
import * as z from "zod";
import type { Quotas } from "../../../http/access/quotas.ts";
import { toUtcDay } from "../../../http/access/shared-counter.ts";
import { ApiProblem, problemResponses } from "../../../http/problem.ts";
import type { WorkloadContext } from "../../workload.ts";
import { addUsage, flushMilliseconds, noUsage, retentionDays, type UsageLedger, usageSchema } from "./ledger.ts";

const usageQuery = z.strictObject({
  key: z.string().min(1).optional().describe("The name of one API key. Default: all keys"),
  days: z.coerce.number().int().min(1).max(retentionDays).default(30).describe("The number of days, including today"),
});

const keyUsage = z.object({
  name: z.string(),
  configured: z.boolean().describe("False if the key has usage but is not in this node's config"),
  quota: z
    .object({ tokens_per_day: z.number(), remaining: z.number(), resets_at: z.string() })
    .nullable()
    .describe("Null if the key has no token quota"),
  today: usageSchema,
  total: usageSchema.describe("The sum of `days`"),
  days: z.array(usageSchema.extend({ date: z.string() })).describe("The UTC days with requests, newest first"),
});

export const usageResponse = z.object({ keys: z.array(keyUsage) });

export type KeyUsage = z.output<typeof keyUsage>;

interface UsageRouteDeps extends Pick<WorkloadContext, "apiKeys" | "now"> {
  usage: Pick<UsageLedger, "flush" | "read">;
  quotas: Pick<Quotas, "readLeased" | "resetsAt">;
}

export function usageRoute(app: FastifyInstance, deps: UsageRouteDeps): void {
  app.withTypeProvider<ZodTypeProvider>().get(
    "/api/v1/inference/usage",
    {
      config: { access: "admin" },
      schema: {
        tags: ["inference"],
        summary: "Get the usage of each API key",
        description: `Covers the entire cluster. The requests of other nodes appear within ${flushMilliseconds / 1000} s.`,
        querystring: usageQuery,
        response: { 200: usageResponse, ...problemResponses(400, 401, 403, 404, 503) },
      },
    },
    async ({ query }) => ({ keys: await reportUsage(deps, query) }),
  );
}

/** @throws ApiProblem if the key is unknown; store errors */
async function reportUsage(deps: UsageRouteDeps, { key, days }: z.output<typeof usageQuery>): Promise<KeyUsage[]> {
  await deps.usage.flush().catch((error: unknown) => {
    // A read-only cluster reports the totals that it had saved before.
    if (!(error instanceof ApiProblem && error.code === "read-only")) throw error;
  });
  const date = toUtcDay(deps.now());
  const recorded = Map.groupBy(await deps.usage.read(days), (row) => row.key);
  // Keys with the same name share their counters, for example while one replaces the other.
  const configured = Map.groupBy(deps.apiKeys(), ({ name }) => name);
  const names = [...new Set([...configured.keys(), ...recorded.keys()])].sort();
  if (key !== undefined && !names.includes(key)) {
    const near = nearest(key, names);
    const hint = near === undefined ? "" : `; did you mean ${near}?`;
    throw new ApiProblem("not-found", `no API key is named ${show(key)}${hint}`);
  }
  return Promise.all(
    (key === undefined ? names : [key]).map(async (name): Promise<KeyUsage> => {
      const rows = recorded.get(name)?.toReversed() ?? [];
      const today = rows.find((row) => row.date === date)?.usage ?? noUsage;
      const limit = Math.max(...(configured.get(name) ?? []).map(({ quotas }) => quotas.tokensPerDay ?? Infinity));
      const used = today.input_tokens + today.output_tokens;
      return {
        name,
        configured: configured.has(name),
        quota: Number.isFinite(limit) ? await reportQuota(deps.quotas, name, limit, used) : null,
        today,
        total: rows.map((row) => row.usage).reduce(addUsage, noUsage),
        days: rows.map((row) => ({ date: row.date, ...row.usage })),
      };
    }),
  );
}

async function reportQuota(
  quotas: UsageRouteDeps["quotas"],
  key: string,
  limit: number,
  used: number,
): Promise<KeyUsage["quota"]> {
  // Tokens from before the key had a quota were never charged, and the leases exclude them.
  const charged = Math.min(used, await quotas.readLeased({ key, kind: "tokens", limit }));
  return { tokens_per_day: limit, remaining: Math.max(0, limit - charged), resets_at: quotas.resetsAt().toISOString() };
}

/** The route that runs garbage collection, or shows what it would remove. */
import type { FastifyInstance } from "fastify";
import type { ZodTypeProvider } from "fastify-type-provider-zod";
import * as z from "zod";
import { parseDuration } from "@quorumkit/schema";
import { duration } from "@quorumkit/schema/internal/kit/duration.ts";
import { hasKeepOption, tagRetention } from "@quorumkit/schema/internal/workloads/artifacts/tag-options.ts";
import { ApiProblem, problemResponses } from "../../../http/problem.ts";
import { parseName } from "../input/names.ts";
import { collectionReport } from "../maintenance/collection-report.ts";
import type { Policy } from "../retention/state.ts";
import type { RouteDeps } from "./common.ts";
import { base, nameField, retentionFields, tags } from "./schemas.ts";

const { keepLast, keepPushedWithin, keepPulledWithin, ...selector } = tagRetention.shape;

/** An entry of `artifacts.retention.tags`, as it is written in the spec. */
const tagRule = z
  .strictObject({
    ...selector,
    keep_last: keepLast,
    keep_pushed_within: keepPushedWithin,
    keep_pulled_within: keepPulledWithin,
  })
  .transform((rule) => ({
    ...rule,
    keepLast: rule.keep_last,
    keepPushedWithin: rule.keep_pushed_within,
    keepPulledWithin: rule.keep_pulled_within,
  }))
  .refine(hasKeepOption, "must have keep_last, keep_pushed_within or keep_pulled_within");

/** `artifacts.retention` as it is written in the spec, and the time to look ahead to. */
const trial = z
  .strictObject({
    tags: z.array(tagRule).max(100).optional().describe("Replaces artifacts.retention.tags"),
    ...retentionFields,
    at: z
      .union([z.iso.datetime({ offset: true }), duration({ min: "0s", max: "36500d" })])
      .optional()
      .describe("A future time, or a duration from now. Lists what expires until then if nothing is pushed or pulled"),
  })
  .describe("Only for a dry run. An option that is omitted keeps its deployed value, and null unsets it");

function toRetention(body: z.output<typeof trial>): Partial<Policy["retention"]> {
  return {
    ...(body.tags !== undefined && { tags: body.tags }),
    ...(body.max_age !== undefined && { maxAge: body.max_age ?? undefined }),
    ...(body.keep_versions !== undefined && { keepVersions: body.keep_versions ?? undefined }),
  };
}

/** @throws ApiProblem */
function parseTime(at: string, now: number): number {
  const time = at.includes("T") ? Date.parse(at) : now + parseDuration(at);
  if (time < now) throw new ApiProblem("invalid-request", "at must not be in the past");
  return time;
}

export function collectionRoutes(parent: FastifyInstance, { collector, stopping, outOfStep, now }: RouteDeps): void {
  parent.withTypeProvider<ZodTypeProvider>().post(
    `${base}/-/garbage-collection`,
    {
      config: { access: "admin", untimed: true, anyRegion: true, destructive: true },
      schema: {
        tags,
        summary: "Collect garbage now, or list what would be removed",
        querystring: z.strictObject({
          dry_run: z.enum(["true", "false"]).default("false").describe("Removes nothing, and lists what would go"),
          repository: nameField.optional().describe("Only this repository's tags, manifests and blobs"),
        }),
        body: trial.nullish(),
        response: { 200: collectionReport, ...problemResponses(400, 401, 403, 404, 409, 503) },
      },
    },
    async (request) => {
      const { repository } = request.query;
      const dryRun = request.query.dry_run === "true";
      const body = request.body ?? {};
      if (Object.keys(body).length > 0 && !dryRun) {
        throw new ApiProblem("invalid-request", "a body needs dry_run=true; to apply its rules, add them to the spec");
      }
      if ((dryRun || repository !== undefined) && outOfStep()) {
        const detail = "retention is paused: the cluster is read-only or a standby, or this node's clock is skewed";
        throw new ApiProblem("conflict", detail);
      }
      const options = { dryRun, repository: repository === undefined ? undefined : parseName(repository) };
      const at = body.at === undefined ? undefined : parseTime(body.at, now());
      if (dryRun) return collector.run(stopping, { ...options, retention: toRetention(body), at });
      request.deletion = {};
      return (request.deletion = { ...(await collector.run(stopping, { ...options, sweeps: true })) });
    },
  );
}

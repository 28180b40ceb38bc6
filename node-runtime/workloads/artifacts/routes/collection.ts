/** The route that runs garbage collection, or shows what it would remove. */
import type { FastifyInstance } from "fastify";
import type { ZodTypeProvider } from "fastify-type-provider-zod";
import * as z from "zod";
import { hasKeepOption, tagRetention } from "@quorumkit/schema/internal/workloads/artifacts/tag-options.ts";
import { ApiProblem, problemResponses } from "../../../http/problem.ts";
import { parseName } from "../input/names.ts";
import { collectionReport } from "../maintenance/collection-report.ts";
import type { RouteDeps } from "./common.ts";
import { base, nameField, tags } from "./schemas.ts";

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

export function collectionRoutes(parent: FastifyInstance, { collector, stopping, outOfStep }: RouteDeps): void {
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
        body: z
          .strictObject({
            tags: z.array(tagRule).max(100).optional().describe("For a dry run: replaces artifacts.retention.tags"),
          })
          .nullish(),
        response: { 200: collectionReport, ...problemResponses(400, 401, 403, 409, 503) },
      },
    },
    async (request) => {
      const [{ repository }, dryRun] = [request.query, request.query.dry_run === "true"];
      const tagRules = request.body?.tags;
      if (tagRules !== undefined && !dryRun) {
        throw new ApiProblem(
          "invalid-request",
          "rules in the body need dry_run=true; to apply them, add them to the spec",
        );
      }
      if ((dryRun || repository !== undefined) && outOfStep()) {
        const detail = "retention is paused: the cluster is read-only or a standby, or this node's clock is skewed";
        throw new ApiProblem("conflict", detail);
      }
      const options = { dryRun, tagRules, repository: repository === undefined ? undefined : parseName(repository) };
      if (dryRun) return collector.run(stopping, options);
      request.deletion = {};
      return (request.deletion = { ...(await collector.run(stopping, { ...options, sweeps: true })) });
    },
  );
}

/** The route that shows how much of its storage quotas a repository has left. */
import type { FastifyInstance } from "fastify";
import type { ZodTypeProvider } from "fastify-type-provider-zod";
import * as z from "zod";
import { problemResponses } from "../../../http/problem.ts";
import { authorize, type RouteDeps, writeConfig } from "./common.ts";
import { base, nameParams, tags } from "./schemas.ts";

const quota = z.object({
  repositories: z.array(z.string()),
  max_bytes: z.int(),
  used_bytes: z
    .int()
    .describe("The distinct blobs of these repositories without deleted images, and their incomplete uploads"),
});

export function quotaRoutes(app: FastifyInstance, deps: RouteDeps): void {
  app.withTypeProvider<ZodTypeProvider>().get(
    `${base}/:name/-/quotas`,
    {
      config: writeConfig,
      schema: {
        tags,
        summary: "List the storage quotas that apply to a repository",
        params: nameParams,
        response: { 200: z.object({ quotas: z.array(quota) }), ...problemResponses(400, 403, 503) },
      },
    },
    async (request) => ({
      quotas: (await deps.storageQuotas.list(authorize(deps, request, "write"))).map((each) => ({
        repositories: each.quota.repositories,
        max_bytes: each.limit,
        used_bytes: each.usage.bytes,
      })),
    }),
  );
}

/** Routes that list and change aliases. */
import type { FastifyInstance } from "fastify";
import type { ZodTypeProvider } from "fastify-type-provider-zod";
import * as z from "zod";
import { problemResponses } from "../../../http/problem.ts";
import { maxChanges } from "../aliases.ts";
import { collectionName } from "../input/fields.ts";
import { tags, type VectorRouteDeps } from "./common.ts";

const path = "/api/v1/aliases";

const response = z.object({ aliases: z.record(z.string(), z.string()).describe("The collection of each alias") });

const changes = z
  .record(collectionName, collectionName.nullable(), {
    error: (issue) => (issue.code === "invalid_key" ? issue.issues[0]?.message : undefined),
  })
  .meta({ minProperties: 1, maxProperties: maxChanges })
  .describe("The new collection of each alias. Null removes an alias");

export function aliasRoutes(parent: FastifyInstance, { aliases }: VectorRouteDeps): void {
  const app = parent.withTypeProvider<ZodTypeProvider>();
  app.get(
    path,
    { schema: { tags, summary: "List aliases", response: { 200: response, ...problemResponses(503) } } },
    async ({ holderLimits }) => ({ aliases: Object.fromEntries(await aliases.list(holderLimits)) }),
  );
  app.post(
    path,
    {
      config: { destructive: true },
      schema: {
        tags,
        summary: "Create, switch and remove aliases atomically",
        body: z.strictObject({ aliases: changes }),
        response: { 200: response, ...problemResponses(400, 404, 409, 503, 507) },
      },
    },
    async ({ body, holderLimits }) => ({
      aliases: Object.fromEntries(await aliases.change(holderLimits, new Map(Object.entries(body.aliases)))),
    }),
  );
}

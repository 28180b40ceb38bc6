import type { FastifyInstance } from "fastify";
import type { ZodTypeProvider } from "fastify-type-provider-zod";
import { z } from "zod";
import { problemResponses } from "../../../http/problem.ts";
import type { RouteDeps } from "./common.ts";
import { base, tags } from "./schemas.ts";

const confirmation = z.strictObject({
  source_retired: z
    .literal(true, "must be true, to confirm that the source of the restore and its other clones will never run again")
    .describe("Confirms that no other cluster needs the blobs that this cluster was restored with"),
});
const status = z.object({ owner: z.boolean().describe("Whether this cluster also deletes the blobs it inherited") });

export function ownershipRoutes(parent: FastifyInstance, { ownership }: RouteDeps): void {
  const app = parent.withTypeProvider<ZodTypeProvider>();
  const url = `${base}/-/ownership`;
  const config = { access: "admin", anyRegion: true } as const;
  const response = { 200: status, ...problemResponses(401, 403, 503) };
  app.get(
    url,
    { config, schema: { tags, summary: "Check whether this cluster owns the bucket", response } },
    async () => ({
      owner: await ownership.isOwner(),
    }),
  );
  app.post(
    url,
    {
      config,
      schema: {
        tags,
        summary: "Take ownership of the bucket after a restore",
        body: confirmation,
        response: { ...response, ...problemResponses(400) },
      },
    },
    async () => {
      await ownership.adopt();
      return { owner: await ownership.isOwner() };
    },
  );
}

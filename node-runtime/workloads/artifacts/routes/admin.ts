/** Routes for operators and for other nodes. */
import type { FastifyInstance } from "fastify";
import type { ZodTypeProvider } from "fastify-type-provider-zod";
import * as z from "zod";
import { ApiProblem, problemResponses } from "../../../http/problem.ts";
import { scrubReport } from "../maintenance/scrubber.ts";
import { idPattern, isIntact, isLive } from "../blocks/block.ts";
import { blocksPath, collect } from "../blocks/peers.ts";
import { recycle } from "../blocks/pool.ts";
import { artifactProblem, hasCode } from "../problems.ts";
import { readBody, type RouteDeps } from "./common.ts";
import { base, tags } from "./schemas.ts";

const maxBlockBytes = 64 * 1024 * 1024;

export function adminRoutes(parent: FastifyInstance, deps: RouteDeps): void {
  const app = parent.withTypeProvider<ZodTypeProvider>();
  const { scrubber, stopping } = deps;
  const config = { access: "admin", untimed: true, anyRegion: true } as const;
  app.post(
    `${base}/-/scrub`,
    {
      config,
      schema: {
        tags,
        summary: "Verify and repair this member's blocks",
        response: { 200: scrubReport, ...problemResponses(401, 403, 409, 503) },
      },
    },
    () => {
      if (scrubber !== undefined) return scrubber.run(true, stopping);
      throw new ApiProblem("conflict", "this node has only a cache; a drill verifies the blocks in a bucket");
    },
  );
  blockRoutes(parent, deps);
}

/** A block's hash is in the path, so a signature need not cover the body. */
function blockRoutes(parent: FastifyInstance, deps: RouteDeps): void {
  const app = parent.withTypeProvider<ZodTypeProvider>();
  const { replicas, blocks, storageGuard, rawStore } = deps;
  const options = {
    url: `${blocksPath}/:id/:hash`,
    config: {
      ...({ access: "admin", peers: true, unsignedBody: true, audited: false } as const),
      always: true,
      anyRegion: true,
      untimed: true,
      bare: true,
    },
    schema: {
      hide: true,
      params: z.object({ id: z.string().regex(idPattern), hash: z.string().regex(/^[0-9a-f]{64}$/) }),
      querystring: z.object({
        size: z.coerce.number().int().min(1).max(maxBlockBytes),
        /** A standby region needs the block from whichever node has it. */
        from: z.literal("cluster").optional(),
      }),
    },
  };
  app.route({
    ...options,
    method: ["GET", "HEAD"],
    handler: async ({ params, query }, reply) => {
      const block = { ...params, size: query.size };
      const bytes = await (query.from === undefined
        ? replicas.readLocal(block)
        : blocks.readStored(block).catch(async (error: unknown) => {
            const isGone = hasCode(error, "content-lost") || !(await isLive(rawStore, block.id));
            throw isGone
              ? artifactProblem("block-gone", "the block has been deleted, is lost, or is not stored here")
              : error;
          }));
      if (bytes === undefined) throw artifactProblem("blob-not-found", "this node has no intact copy of the block");
      // Hijacked, because signing the response would hash it again.
      reply
        .hijack()
        .raw.writeHead(200, { "content-type": "application/octet-stream", "content-length": bytes.length })
        .end(bytes, () => {
          recycle(bytes);
        });
    },
  });
  app.route({
    ...options,
    method: "PUT",
    handler: async (request, reply) => {
      const block = { ...request.params, size: request.query.size };
      const bytes = await collect(readBody(deps, request).chunks, block.size);
      if (!(await isIntact(block, bytes)))
        throw artifactProblem("invalid-digest", "the block was corrupted in transit");
      await storageGuard.beforeWrite();
      await replicas.writeLocal(block, bytes);
      recycle(bytes);
      return reply.code(204).send();
    },
  });
}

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
      config: { ...config, destructive: true },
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

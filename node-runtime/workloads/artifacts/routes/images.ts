/** Routes that show when images expire and which ones were deleted, and that undelete them. */
import type { FastifyContextConfig, FastifyInstance } from "fastify";
import type { ZodTypeProvider } from "fastify-type-provider-zod";
import * as z from "zod";
import { Mutex } from "../../../common/mutex.ts";
import { ApiProblem, problemResponses } from "../../../http/problem.ts";
import { repositoryNotFound } from "../problems.ts";
import { readPolicy, readRepository } from "../retention/state.ts";
import { readDeleted, undelete } from "../undelete.ts";
import { authorize, type RouteDeps, writeConfig } from "./common.ts";
import { deletedResponse, imageResponse, imageState, listDeleted, type Listed, listImages } from "./image-lists.ts";
import { base, cursorField, digestField, limitField, nameParams, nextCursor, tagField, tags } from "./schemas.ts";

/** Each request reads a whole repository, so even a public one needs a credential. */
const listConfig: FastifyContextConfig = { basicAuth: true, permission: "artifacts:pull", rateLimit: "delayed" };
const problems = problemResponses(400, 403, 404, 503);
const pageFields = { after: cursorField.optional(), limit: limitField };

function selectPage<Item>(
  all: readonly Listed<Item>[],
  { after = "", limit }: { after?: string | undefined; limit: number },
): { items: Item[]; next: string | null } {
  const remaining = all.filter(([cursor]) => cursor > after).sort(([left], [right]) => (left < right ? -1 : 1));
  const page = remaining.slice(0, limit);
  return { items: page.map(([, item]) => item), next: remaining.length > limit ? (page.at(-1)?.[0] ?? null) : null };
}

export function imageRoutes(parent: FastifyInstance, deps: RouteDeps): void {
  const app = parent.withTypeProvider<ZodTypeProvider>();
  // Only one repository at a time is in memory for these lists.
  const mutex = new Mutex();
  app.get(
    `${base}/:name/-/images`,
    {
      config: listConfig,
      schema: {
        tags,
        summary: "List images with their last pull and expiry, newest first",
        params: nameParams,
        querystring: z.strictObject({ state: imageState.optional().describe("Default: all but parts"), ...pageFields }),
        response: { 200: z.object({ images: z.array(imageResponse), next: nextCursor }), ...problems },
      },
    },
    async (request) => {
      const name = authorize(deps, request, "read");
      const { state: wanted } = request.query;
      return mutex.runExclusive(async () => {
        const state = await readRepository(deps, name);
        if (state.record === undefined) throw repositoryNotFound(name);
        const selected = listImages(state, await readPolicy(deps)).filter(([, image]) =>
          wanted === undefined ? image.state !== "part" : image.state === wanted,
        );
        const { items, next } = selectPage(selected, request.query);
        return { images: items, next };
      });
    },
  );
  app.get(
    `${base}/:name/-/deleted`,
    {
      config: listConfig,
      schema: {
        tags,
        summary: "List the images and tags that can be undeleted, latest deletion first",
        params: nameParams,
        querystring: z.strictObject(pageFields),
        response: { 200: z.object({ deleted: z.array(deletedResponse), next: nextCursor }), ...problems },
      },
    },
    async (request) => {
      const name = authorize(deps, request, "read");
      return mutex.runExclusive(async () => {
        const state = await readRepository(deps, name);
        if (state.record === undefined && state.links.size === 0) throw repositoryNotFound(name);
        const policy = await readPolicy(deps);
        const deleted = await readDeleted(deps, state, policy);
        const { items, next } = selectPage(listDeleted(name, deleted, policy), request.query);
        return { deleted: items, next };
      });
    },
  );
  const undeleted = z.object({
    manifest: z.string(),
    version: z.int().nullable(),
    tags: z.array(z.string()).describe("The tags that this request has brought back"),
    skipped_tags: z.array(z.string()).describe("The image's deleted tags that now name something else"),
  });
  app.post(
    `${base}/:name/-/undelete`,
    {
      config: writeConfig,
      schema: {
        tags,
        summary: "Undelete an image or a tag",
        description: "Needs artifacts:push and artifacts:delete. It never moves a tag. Idempotent.",
        params: nameParams,
        querystring: z.strictObject({}),
        body: z.union([z.strictObject({ tag: tagField }), z.strictObject({ digest: digestField })], {
          error: "must have either a valid tag or a valid digest",
        }),
        response: { 200: undeleted, ...problems, ...problemResponses(409, 410) },
      },
    },
    async (request) => {
      const name = authorize(deps, request, "write");
      // A key that can only push must not reverse a deletion.
      if (!(await deps.permits(request, "artifacts:delete"))) {
        throw new ApiProblem("forbidden", "undeleting needs the permissions artifacts:push and artifacts:delete");
      }
      const result = await undelete(deps, name, request.body);
      const { digest: manifest, version = null } = result;
      return { manifest, version, tags: [...result.tags], skipped_tags: [...result.skippedTags] };
    },
  );
}

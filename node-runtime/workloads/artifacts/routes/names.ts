/** Routes for repositories, versions, tags and retention policies. */
import type { FastifyInstance, FastifyReply, FastifyRequest } from "fastify";
import type { ZodTypeProvider } from "fastify-type-provider-zod";
import * as z from "zod";
import { forEachConcurrently } from "../../../common/concurrently.ts";
import { problemResponses } from "../../../http/problem.ts";
import { decode, type Key, keys, read, type Reader } from "../layout.ts";
import type { DeletedRepositoryRecord, RepositoryRecord, VersionRecord } from "../layout.ts";
import { findVersion, list, requireRepository } from "../listings.ts";
import { repositoryNotFound } from "../problems.ts";
import { getWindowEnd } from "../retention/expiry.ts";
import { readPolicy } from "../retention/state.ts";
import {
  authorize,
  deleteConfig,
  listRepositories,
  readCondition,
  readConfig,
  type RouteDeps,
  writeConfig,
} from "./common.ts";
import { base, conditionHeaders, cursorField, limitField, nameField, nameParams, noContent } from "./schemas.ts";
import {
  type VersionResponse,
  nextCursor,
  renderVersion,
  retentionFields,
  tagField,
  tags,
  versionField,
  versionResponse,
  versionTagField,
} from "./schemas.ts";

const problems = problemResponses(400, 403, 404, 503);
const deleted = { 204: noContent, ...problems };
export const repository = z.object({
  name: z.string(),
  updated_at: z.iso.datetime().describe("The time of the last push, or of the deletion"),
});

/** The record of a manifest can have 300 KB. */
const concurrentReads = 32;

function done(reply: FastifyReply): FastifyReply {
  return reply.code(204).send();
}

export function nameRoutes(app: FastifyInstance, deps: RouteDeps): void {
  for (const addRoutes of [repositoryRoutes, versionRoutes, tagRoutes, retentionRoutes]) addRoutes(app, deps);
}

function repositoryRoutes(parent: FastifyInstance, deps: RouteDeps): void {
  const app = parent.withTypeProvider<ZodTypeProvider>();
  app.get(
    base,
    {
      config: readConfig(deps),
      schema: {
        tags,
        summary: "List repositories",
        querystring: z.strictObject({
          prefix: cursorField.optional(),
          deleted: z.enum(["true", "false"]).default("false").describe("Lists the recently deleted ones instead"),
          after: cursorField.optional(),
          limit: limitField,
        }),
        response: {
          200: z.object({ repositories: z.array(repository), next: nextCursor }),
          ...problemResponses(400, 503),
        },
      },
    },
    async (request, reply) => {
      const listsDeleted = request.query.deleted === "true";
      const prefix: Key<RepositoryRecord | DeletedRepositoryRecord> = listsDeleted
        ? keys.deletedRepository()
        : keys.repository();
      // The ordinary list must work without a quorum.
      const policy = listsDeleted ? await readPolicy(deps) : deps.settings();
      const filter = (name: string, record: RepositoryRecord | DeletedRepositoryRecord): boolean =>
        !("deletion" in record) || deps.now() <= getWindowEnd(name, record.deletion, policy);
      const { items, next } = await listRepositories(
        deps,
        request,
        deps.views.open(reply),
        { ...request.query, filter },
        prefix,
      );
      const repositories = [...items].map(([name, record]) => ({
        name,
        updated_at: new Date("deletion" in record ? record.deletion.deletedAt : record.updatedAt).toISOString(),
      }));
      return { repositories, next };
    },
  );
  app.delete(
    `${base}/:name`,
    {
      config: deleteConfig,
      // A query such as `?version=1` must not be ignored here.
      schema: {
        tags,
        summary: "Delete a repository",
        params: nameParams,
        querystring: z.strictObject({}),
        response: { ...deleted, ...problemResponses(409) },
      },
    },
    async (request, reply) => {
      await deps.catalog.deleteRepository(authorize(deps, request, "write"));
      return done(reply);
    },
  );
}

function versionRoutes(parent: FastifyInstance, deps: RouteDeps): void {
  const app = parent.withTypeProvider<ZodTypeProvider>();
  const { store, views, catalog, reverseIndex } = deps;
  const config = readConfig(deps);
  const url = `${base}/:name/-/versions/:version`;
  const params = z.object({ name: nameField, version: versionField });
  const page = z.object({
    versions: z.array(versionResponse),
    next: z.int().nullable().describe("The `before` of the next page"),
  });
  app.get(
    `${base}/:name/-/versions`,
    {
      config,
      schema: {
        tags,
        summary: "List versions, newest first",
        params: nameParams,
        response: { 200: page, ...problems },
        querystring: z.strictObject({ before: versionField.default(Number.MAX_SAFE_INTEGER), limit: limitField }),
      },
    },
    async (request, reply) => {
      const name = authorize(deps, request, "read");
      const view = views.open(reply);
      const { before, limit } = request.query;
      const range = { start: keys.version(name), end: keys.version(name, before) };
      const { entries, more } = await view.range({ ...range, limit, order: "descending" });
      if (entries.length === 0) await requireRepository(view, name);
      const records = entries.map((entry) => decode<VersionRecord>(entry).value);
      const findTags = await reverseIndex.open(view, keys.tag(name));
      const versions: VersionResponse[][] = [];
      await forEachConcurrently(records.entries(), concurrentReads, async ([at, record]) => {
        const manifest = await read(view, keys.manifest(name, record.digest));
        versions[at] = manifest ? [renderVersion(name, record, manifest.value, await findTags(record.digest))] : [];
      });
      return { versions: versions.flat(), next: more ? (records.at(-1)?.version ?? null) : null };
    },
  );
  app.get(
    url,
    { config, schema: { tags, summary: "Get a version", params, response: { 200: versionResponse, ...problems } } },
    async (request, reply) => {
      const name = authorize(deps, request, "read");
      const view = views.open(reply);
      const { version, manifest } = await findVersion(view, name, request.params);
      const findTags = await reverseIndex.open(view, keys.tag(name));
      return renderVersion(name, version, manifest, await findTags(version.digest));
    },
  );
  app.delete(
    url,
    {
      config: deleteConfig,
      schema: {
        tags,
        summary: "Delete a version and its tags",
        params,
        response: { ...deleted, ...problemResponses(409) },
      },
    },
    async (request, reply) => {
      const name = authorize(deps, request, "write");
      await catalog.deleteManifest(name, (await findVersion(store, name, request.params)).version.digest);
      return done(reply);
    },
  );
}

function tagRoutes(parent: FastifyInstance, deps: RouteDeps): void {
  const app = parent.withTypeProvider<ZodTypeProvider>();
  const { views, catalog } = deps;
  const tagResponse = z.object({
    tag: z.string(),
    version: z.int().describe("0 for a signature or attestation in cosign's tag format"),
    manifest: z.string(),
  });
  const url = `${base}/:name/-/tags/:tag`;
  const change = { tags, params: z.object({ name: nameField, tag: tagField }), headers: conditionHeaders };
  app.get(
    `${base}/:name/-/tags`,
    {
      config: readConfig(deps),
      schema: {
        tags,
        summary: "List tags",
        params: nameParams,
        querystring: z.strictObject({ after: cursorField.optional(), limit: limitField }),
        response: { 200: z.object({ tags: z.array(tagResponse), next: nextCursor }), ...problems },
      },
    },
    async (request, reply) => {
      const name = authorize(deps, request, "read");
      const view = views.open(reply);
      const { items, next } = await list(view, keys.tag(name), request.query);
      if (items.size === 0) await requireRepository(view, name);
      return { tags: [...items].map(([tag, { version, digest }]) => ({ tag, version, manifest: digest })), next };
    },
  );
  app.put(
    url,
    {
      config: writeConfig,
      schema: {
        ...change,
        summary: "Point a tag at a version",
        params: z.object({ name: nameField, tag: versionTagField }),
        body: z.strictObject({ version: z.int().min(1) }),
        response: { 200: tagResponse, ...problems, ...problemResponses(409, 412) },
      },
    },
    async (request) => {
      const name = authorize(deps, request, "write");
      const { tag } = request.params;
      const { version, digest } = await catalog.setTag(name, request.body.version, readCondition(request, tag));
      return { tag, version, manifest: digest };
    },
  );
  app.delete(
    url,
    {
      config: deleteConfig,
      schema: { ...change, summary: "Delete a tag", response: { ...deleted, ...problemResponses(409, 412) } },
    },
    async (request, reply) => {
      await catalog.deleteTag(authorize(deps, request, "write"), readCondition(request, request.params.tag));
      return done(reply);
    },
  );
}

function retentionRoutes(parent: FastifyInstance, deps: RouteDeps): void {
  const app = parent.withTypeProvider<ZodTypeProvider>();
  const { store, views, catalog, settings } = deps;
  const url = `${base}/:name/-/retention`;
  const policy = z.object({
    keep_versions: z.int().nullable(),
    max_age: z.string().nullable(),
    is_default: z.boolean().describe("Whether the policy is that of artifacts.retention"),
  });
  const schema = { tags, params: nameParams, response: { 200: policy, ...problems } };
  const describe = async (reader: Reader, name: string): Promise<z.output<typeof policy>> => {
    const repository = await read(reader, keys.repository(name));
    if (repository === undefined) throw repositoryNotFound(name);
    const { retention } = repository.value;
    const { keepVersions = null, maxAge = null } = retention ?? settings().retention;
    return { keep_versions: keepVersions, max_age: maxAge, is_default: retention === undefined };
  };
  const change = async (
    request: FastifyRequest,
    retention: Parameters<typeof catalog.setRetention>[1],
  ): ReturnType<typeof describe> => {
    const name = authorize(deps, request, "write");
    await catalog.setRetention(name, retention);
    return describe(store, name);
  };
  app.get(
    url,
    { config: readConfig(deps), schema: { ...schema, summary: "Get the retention policy" } },
    (request, reply) => describe(views.open(reply), authorize(deps, request, "read")),
  );
  const body = z.strictObject(retentionFields);
  app.put(
    url,
    {
      config: { ...deleteConfig, destructive: true },
      schema: { ...schema, summary: "Set the retention policy", body },
    },
    (request) =>
      change(request, {
        keepVersions: request.body.keep_versions ?? undefined,
        maxAge: request.body.max_age ?? undefined,
      }),
  );
  app.delete(
    url,
    { config: deleteConfig, schema: { ...schema, summary: "Return to the default retention policy" } },
    (request) => change(request, undefined),
  );
}

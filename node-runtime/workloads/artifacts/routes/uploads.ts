/** Routes that create a version from a file, in one request or in several. */
import type { FastifyInstance, FastifyReply, FastifyRequest } from "fastify";
import type { ZodTypeProvider } from "fastify-type-provider-zod";
import * as z from "zod";
import { problemResponses } from "../../../http/problem.ts";
import { rawBody } from "../../../http/request.ts";
import type { BlobRef } from "../content.ts";
import { createFileManifest } from "../file-manifest.ts";
import { imageManifestType, mediaTypePattern, parseManifest } from "../input/manifest.ts";
import { algorithmOf } from "../input/names.ts";
import { artifactProblem } from "../problems.ts";
import type { Upload } from "../uploads.ts";
import { authorize, readBody, readCondition, type RouteDeps, transferConfig, writeConfig } from "./common.ts";
import { base, conditionHeaders, digestField, nameField, nameParams, noContent, renderVersion } from "./schemas.ts";
import { tagField, tags, type VersionResponse, versionResponse } from "./schemas.ts";

const fileQuery = z.strictObject({
  tag: tagField.default("latest"),
  filename: z
    .string()
    .max(255)
    .regex(/^(?!\.\.?$)[^\p{Cc}/\\]+$/u, "must be a file name without a directory")
    .meta({
      description: "Default: the last part of the repository name",
      // Many OpenAPI tools support neither lookaheads nor Unicode properties.
      pattern: String.raw`^[^\x00-\x1f\x7f-\x9f/\\]+$`,
      not: { enum: [".", ".."] },
    })
    .optional(),
  digest: digestField.describe("The upload fails if the content has a different digest").optional(),
});

const uploadParams = z.object({ name: nameField, id: z.string() });
const uploadResponse = z.object({ id: z.string(), offset: z.int().describe("The number of bytes that are stored") });
const versionResponses = { 201: versionResponse, ...problemResponses(400, 403, 412, 413, 503, 507) };
const anyContent = "The body is the content, of any type.";

const contentConfig = { ...transferConfig, documented: rawBody };

export function uploadRoutes(parent: FastifyInstance, deps: RouteDeps): void {
  const app = parent.withTypeProvider<ZodTypeProvider>();
  const { uploads, catalog } = deps;
  const checkCondition = (request: FastifyRequest, name: string): Promise<void> =>
    catalog.check(name, readCondition(request, undefined));
  app.put(
    `${base}/:name`,
    {
      config: contentConfig,
      schema: {
        tags,
        summary: "Upload a file as a new version",
        description: anyContent,
        params: nameParams,
        querystring: fileQuery,
        headers: conditionHeaders,
        response: versionResponses,
      },
    },
    async (request, reply) => {
      const name = authorize(deps, request, "write");
      await checkCondition(request, name);
      const blob = await uploads.upload(name, readBody(deps, request), request.query.digest);
      return createVersion(deps, request, reply, { ...request.query, name, blob });
    },
  );

  const url = `${base}/:name/-/uploads/:id`;
  const find = (request: FastifyRequest<{ Params: { id: string } }>): Promise<Upload> =>
    uploads.find(authorize(deps, request, "write"), request.params.id);
  const describe = (reply: FastifyReply, { id, repository, size }: Upload): { id: string; offset: number } => {
    void reply.headers({
      location: `${base}/${repository}/-/uploads/${id}`,
      "upload-offset": size,
      "cache-control": "no-store",
    });
    return { id, offset: size };
  };
  app.post(
    `${base}/:name/-/uploads`,
    {
      config: writeConfig,
      schema: {
        tags,
        summary: "Start a resumable upload",
        params: nameParams,
        querystring: z.strictObject({
          size: z.coerce.number().int().min(0).describe("Checked against the limits now").optional(),
        }),
        response: { 201: uploadResponse, ...problemResponses(400, 403, 413, 503, 507) },
      },
    },
    async (request, reply) =>
      describe(reply.code(201), await uploads.create(authorize(deps, request, "write"), request.query.size)),
  );
  app.get(
    url,
    {
      config: writeConfig,
      schema: {
        tags,
        summary: "Get the offset of an upload",
        params: uploadParams,
        response: { 200: uploadResponse, ...problemResponses(403, 404, 503) },
      },
    },
    async (request, reply) => describe(reply, await find(request)),
  );
  app.patch(
    url,
    {
      config: contentConfig,
      schema: {
        tags,
        summary: "Append to an upload",
        description: anyContent,
        params: uploadParams,
        headers: z.looseObject({
          "upload-offset": z
            .string()
            .regex(/^\d{1,15}$/)
            .describe("The upload's current offset"),
        }),
        response: { 200: uploadResponse, ...problemResponses(400, 403, 404, 409, 413, 503, 507) },
      },
    },
    async (request, reply) => {
      const upload = await find(request);
      requireOffset(request, upload);
      await uploads.append(upload, readBody(deps, request), { keepsPartial: true, algorithm: "sha256" });
      return describe(reply, upload);
    },
  );
  app.put(
    url,
    {
      config: contentConfig,
      schema: {
        tags,
        summary: "Complete an upload as a new version",
        params: uploadParams,
        description: "Content-Type is that of the file. A body is appended first, and needs Upload-Offset.",
        querystring: fileQuery,
        headers: conditionHeaders,
        response: { ...versionResponses, ...problemResponses(404, 409) },
      },
    },
    async (request, reply) => {
      const upload = await find(request);
      const [name, { digest }] = [upload.repository, request.query];
      await checkCondition(request, name);
      const body = readBody(deps, request);
      // A repeated request would otherwise append its body twice.
      if (body.length !== 0) requireOffset(request, upload);
      await uploads.append(upload, body, { keepsPartial: false, algorithm: algorithmOf(digest) });
      return createVersion(deps, request, reply, {
        ...request.query,
        name,
        blob: await uploads.complete(upload, digest),
      });
    },
  );
  app.delete(
    url,
    {
      config: writeConfig,
      schema: {
        tags,
        summary: "Discard an upload",
        params: uploadParams,
        response: { 204: noContent, ...problemResponses(403, 404, 503) },
      },
    },
    async (request, reply) => {
      while (!(await uploads.discard(await find(request))));
      return reply.code(204).send(null);
    },
  );
}

function requireOffset({ headers }: FastifyRequest, { size }: Upload): void {
  if (headers["upload-offset"] === String(size)) return;
  const detail = `the upload has ${size} bytes, so a body needs the header Upload-Offset: ${size}`;
  throw artifactProblem("upload-conflict", detail, { members: { offset: size } });
}

async function createVersion(
  deps: RouteDeps,
  request: FastifyRequest,
  reply: FastifyReply,
  { name, blob, tag, filename }: z.output<typeof fileQuery> & { name: string; blob: BlobRef },
): Promise<VersionResponse> {
  const given = request.headers["content-type"]?.split(";")[0]?.trim() ?? "";
  // `curl --data-binary` labels everything as a form.
  const mediaType =
    mediaTypePattern.test(given) && !given.endsWith("form-urlencoded") ? given : "application/octet-stream";
  const title = filename ?? name.slice(name.lastIndexOf("/") + 1);
  const bytes = await createFileManifest(deps, name, blob, { mediaType, title });
  const pushed = await deps.catalog.push(name, {
    bytes,
    manifest: parseManifest(bytes, imageManifestType),
    digest: undefined,
    tags: [tag],
    condition: readCondition(request, undefined),
    author: request.holder,
  });
  const { digest, record } = pushed;
  const version = { digest, version: record.version ?? 0, createdAt: pushed.at, createdBy: request.holder };
  void reply.code(201).headers({ etag: `"${digest}"`, location: `${base}/${name}?version=${version.version}` });
  return renderVersion(name, version, record, [tag]);
}

/** Routes that create a version from a file, in one request or in several. */
import type { FastifyInstance, FastifyReply, FastifyRequest } from "fastify";
import type { ZodTypeProvider } from "fastify-type-provider-zod";
import * as z from "zod";
import { ApiProblem, problemResponses } from "../../../http/problem.ts";
import { rawBody } from "../../../http/request.ts";
import { idPattern } from "../blocks/block.ts";
import type { BlobRef } from "../content.ts";
import { createFileVersion, type FileRequest, findByKey, reusedKey } from "../file-versions.ts";
import { mediaTypePattern } from "../input/manifest.ts";
import { algorithmOf } from "../input/names.ts";
import { keys, read } from "../layout.ts";
import { artifactProblem } from "../problems.ts";
import { type Body, digestOf, type Upload } from "../uploads.ts";
import {
  authorize,
  discardBody,
  readBody,
  readCondition,
  type RouteDeps,
  transferConfig,
  writeConfig,
} from "./common.ts";
import { base, conditionHeaders, digestField, nameField, nameParams, noContent, renderVersion } from "./schemas.ts";
import { tags, versionTagField, type VersionResponse, versionResponse } from "./schemas.ts";

const fileQuery = z.strictObject({
  tag: versionTagField.default("latest"),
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

type FileUpload = FastifyRequest<{ Querystring: z.output<typeof fileQuery> }>;

const idempotencyKey = z
  .string()
  .regex(/^[ -~]{1,255}$/, "must be 1 to 255 printable ASCII characters")
  .describe("A request that is repeated with the same key gets the same version");

const uploadParams = z.object({ name: nameField, id: z.string() });
const uploadResponse = z.object({ id: z.string(), offset: z.int().describe("The number of bytes that are stored") });
const versionResponses = { 201: versionResponse, ...problemResponses(400, 403, 409, 412, 413, 415, 503, 507) };
const anyContent = "The body is the content, of any type.";

const contentConfig = { ...transferConfig, documented: rawBody };

export function uploadRoutes(parent: FastifyInstance, deps: RouteDeps): void {
  const app = parent.withTypeProvider<ZodTypeProvider>();
  const { uploads } = deps;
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
        headers: conditionHeaders.extend({ "idempotency-key": idempotencyKey.optional() }),
        response: versionResponses,
      },
    },
    async (request, reply) => {
      const admitted = await admit(deps, request, request.headers["idempotency-key"]);
      if (request.headers["upload-offset"] !== undefined) throw partial("Upload-Offset");
      const { name } = admitted;
      const body = readFile(deps, request);
      const earlier = await findByKey(deps, admitted);
      return createVersion(deps, request, reply, admitted, async () => {
        if (earlier === undefined) return uploads.upload(name, body, request.query.digest);
        // A second copy might not fit into the quota.
        const digest = await digestOf(body.chunks, algorithmOf(request.query.digest));
        const link = await read(deps.store, keys.link(name, digest));
        if (link === undefined) throw reusedKey(earlier);
        return { ...link.value, digest };
      });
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
        response: { 200: uploadResponse, ...problemResponses(400, 403, 404, 409, 413, 415, 503, 507) },
      },
    },
    async (request, reply) => {
      const upload = await find(request);
      const body = await readNextBody(deps, request, upload);
      if (body !== undefined) await uploads.append(upload, body, { keepsPartial: true, algorithm: "sha256" });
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
        response: { ...versionResponses, ...problemResponses(404) },
      },
    },
    async (request, reply) => {
      const { id } = request.params;
      const { digest } = request.query;
      const admitted = await admit(deps, request, `upload ${id}`);
      return createVersion(deps, request, reply, admitted, async () => {
        const completed = await findCompleted(deps, admitted.name, id);
        if (completed !== undefined && (digest ?? completed.digest) === completed.digest) {
          await discardBody(deps, request);
          return completed;
        }
        const upload = await find(request);
        const body = readFile(deps, request).length === 0 ? undefined : await readNextBody(deps, request, upload);
        if (body !== undefined)
          await uploads.append(upload, body, { keepsPartial: false, algorithm: algorithmOf(digest) });
        return uploads.complete(upload, digest, true);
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

/**
 * @returns the request's body, or undefined if the upload has it already
 * @throws ApiProblem unless it continues the upload
 */
async function readNextBody(deps: RouteDeps, request: FastifyRequest, upload: Upload): Promise<Body | undefined> {
  const body = readFile(deps, request);
  const offset = Number(request.headers["upload-offset"]);
  const { size } = upload;
  if (offset === size) return body;
  if (await deps.uploads.endsWith(upload, offset, body)) return undefined;
  const detail = `the upload has ${size} bytes, so a body needs the header Upload-Offset: ${size}`;
  throw artifactProblem("upload-conflict", detail, { members: { offset: size } });
}

/** @throws ApiProblem if the body is not the file as it is */
function readFile(deps: RouteDeps, request: FastifyRequest): Body {
  const { "content-type": type = "", "content-encoding": encoding = "identity" } = request.headers;
  if (/^multipart\/form-data/i.test(type)) {
    throw new ApiProblem(
      "unsupported-media-type",
      "the body must be the file, not a form; use curl -T FILE instead of -F",
    );
  }
  if (encoding.toLowerCase() !== "identity") {
    const detail =
      "the body is stored as it is, so it cannot have a Content-Encoding; send the file without that header";
    throw new ApiProblem("unsupported-media-type", detail, { headers: { "accept-encoding": "identity" } });
  }
  if (request.headers["content-range"] !== undefined) throw partial("Content-Range");
  return readBody(deps, request);
}

function partial(header: string): ApiProblem {
  const fix = `to send a file in parts, start with POST ${base}/NAME/-/uploads`;
  return new ApiProblem("invalid-request", `this request does not support the header ${header}; ${fix}`);
}

/** Returns the blob that a resumable upload has become. */
async function findCompleted({ store, links }: RouteDeps, name: string, id: string): Promise<BlobRef | undefined> {
  const receipt = idPattern.test(id) ? (await read(store, keys.receipt(id)))?.value : undefined;
  if (receipt?.repository !== name) return undefined;
  const link = await read(store, keys.link(name, receipt.digest));
  return link && (await links.renew(link)) ? { ...link.value, digest: receipt.digest } : undefined;
}

/** @throws ApiProblem, before the content is read, if the request cannot succeed */
async function admit(deps: RouteDeps, request: FileUpload, key: string | undefined): Promise<FileRequest> {
  const name = authorize(deps, request, "write");
  const condition = readCondition(request, undefined);
  const admitted = { name, tag: request.query.tag, condition, author: request.holder, key };
  await deps.catalog.check(name, condition).catch(async (error: unknown) => {
    if ((await findByKey(deps, admitted)) === undefined) throw error;
  });
  return admitted;
}

async function createVersion(
  deps: RouteDeps,
  { headers, query }: FileUpload,
  reply: FastifyReply,
  admitted: FileRequest,
  storeFile: () => Promise<BlobRef>,
): Promise<VersionResponse> {
  const { name, tag } = admitted;
  const given = headers["content-type"]?.split(";")[0]?.trim() ?? "";
  // `curl --data-binary` labels everything as a form.
  const mediaType =
    mediaTypePattern.test(given) && !given.endsWith("form-urlencoded") ? given : "application/octet-stream";
  const title = query.filename ?? name.slice(name.lastIndexOf("/") + 1);
  const { digest, record, version } = await deps.pushes.hold(name, async () =>
    createFileVersion(deps, admitted, await storeFile(), { mediaType, title }),
  );
  if (version === undefined) throw new Error("the manifest of an upload is unique, so it gets a version");
  void reply.code(201).headers({ etag: `"${digest}"`, location: `${base}/${name}?version=${version.version}` });
  return renderVersion(name, version, record, [tag]);
}

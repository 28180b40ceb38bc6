/** Routes that download a version's file, with a credential or a signed URL. */
import type { FastifyInstance, FastifyReply, FastifyRequest } from "fastify";
import type { ZodTypeProvider } from "fastify-type-provider-zod";
import * as z from "zod";
import { parseDuration } from "@quorumkit/schema";
import { duration } from "@quorumkit/schema/internal/kit/duration.ts";
import { problemResponses } from "../../../http/problem.ts";
import { type FileDescriptor, mediaTypePattern } from "../input/manifest.ts";
import { parseName } from "../input/names.ts";
import { keys, read, type Reader, type VersionRecord } from "../layout.ts";
import { findVersion, type Selector } from "../listings.ts";
import { artifactProblem, blobNotFound } from "../problems.ts";
import type { ReadView } from "../read-view.ts";
import { authorize, readConfig, type RouteDeps, writeConfig } from "./common.ts";
import { sendBlob } from "./download.ts";
import { base, digestField, nameField, nameParams, selectsOne, tagField, tags, versionField } from "./schemas.ts";

const selector = { tag: tagField.optional(), version: versionField.optional() };
const oneSelector = "must not have both tag and version";

const content = { "*/*": { schema: z.string().meta({ format: "binary" }) } };
const fileResponses = {
  200: { description: "The content, with the content type of its upload", content },
  206: { description: "The part of the content that Range selects", content },
  304: z.null().describe("Not modified"),
  ...problemResponses(400, 403, 404, 409, 416, 503),
};

interface VersionFile {
  readonly version: VersionRecord;
  readonly file: FileDescriptor;
}

export function fileRoutes(parent: FastifyInstance, deps: RouteDeps): void {
  const app = parent.withTypeProvider<ZodTypeProvider>();
  const { store, views, signer, now } = deps;
  app.route({
    method: ["GET", "HEAD"],
    url: `${base}/:name`,
    config: { ...readConfig(deps), untimed: true, bare: true },
    schema: {
      tags,
      summary: "Download a file",
      description: "Default: the newest version.",
      params: nameParams,
      querystring: z.strictObject(selector).refine(selectsOne, oneSelector),
      response: fileResponses,
    },
    handler: async (request, reply) => {
      const name = authorize(deps, request, "read");
      const view = views.open(reply);
      await sendFile(deps, request, reply, { view, name, ...(await findFile(view, name, request.query)) });
    },
  });
  app.post(
    `${base}/:name/-/signed-urls`,
    {
      config: { ...writeConfig, permission: "artifacts:pull" },
      schema: {
        tags,
        summary: "Create a download URL that needs no credential",
        params: nameParams,
        description: "The URL works until it expires or the version is deleted, even if the credential is revoked.",
        body: z
          .strictObject({ ...selector, ttl: duration({ min: "1s", max: "7d" }).default("1h") })
          .refine(selectsOne, oneSelector)
          .nullish(),
        response: {
          201: z.object({ url: z.string(), expires_at: z.iso.datetime() }),
          ...problemResponses(400, 403, 404, 409, 503),
        },
      },
    },
    async (request, reply) => {
      const name = authorize(deps, request, "read");
      const { version: record, file } = await findFile(store, name, request.body ?? {});
      const expires = Math.ceil((now() + parseDuration(request.body?.ttl ?? "1h")) / 1000);
      const { version } = record;
      const signature = await signer.sign({ name, digest: file.digest, version, expires });
      const url = `${base}/${name}/-/blobs/${file.digest}?version=${version}&expires=${expires}&signature=${signature}`;
      return reply.code(201).send({ url, expires_at: new Date(expires * 1000).toISOString() });
    },
  );
  app.route({
    method: ["GET", "HEAD"],
    url: `${base}/:name/-/blobs/:digest`,
    config: { access: "anyone", readsReplica: true, untimed: true, bare: true },
    schema: {
      tags,
      summary: "Download a file with a signed URL",
      response: fileResponses,
      params: z.object({ name: nameField, digest: digestField }),
      querystring: z.object({ version: versionField, expires: z.coerce.number().int(), signature: z.string() }),
    },
    handler: async (request, reply) => {
      const name = parseName(request.params.name);
      const view = views.open(reply);
      const { digest } = request.params;
      const { version, expires, signature } = request.query;
      await signer.verify(view, { name, digest, version, expires }, signature);
      const found = await findFile(view, name, { version });
      // A repository that was deleted and created again reuses version numbers.
      if (found.file.digest !== digest) throw blobNotFound(name, digest);
      await sendFile(deps, request, reply, { view, name, ...found });
    },
  });
}

async function findFile(store: Reader, name: string, selected: Selector): Promise<VersionFile> {
  const { version, manifest } = await findVersion(store, name, selected);
  if (manifest.file !== undefined) return { version, file: manifest.file };
  const detail = `version ${version.version} of ${name} does not have exactly one layer; pull it with a registry client`;
  throw artifactProblem("not-a-file", detail);
}

async function sendFile(
  deps: RouteDeps,
  request: FastifyRequest,
  reply: FastifyReply,
  { view, name, version, file }: VersionFile & { view: ReadView; name: string },
): Promise<void> {
  const { digest, mediaType, filename } = file;
  const link = await read(view, keys.link(name, digest));
  if (link === undefined || !(await deps.links.recordPull(view, name, version.digest)))
    throw blobNotFound(name, digest);
  const encoded = encodeURIComponent(filename?.toWellFormed() ?? "").replace(
    /['()*]/g,
    (each) => `%${each.charCodeAt(0).toString(16)}`,
  );
  const headers = {
    "content-type": mediaTypePattern.test(mediaType) ? mediaType : "application/octet-stream",
    "content-disposition": encoded === "" ? "attachment" : `attachment; filename*=UTF-8''${encoded}`,
    "cache-control": "private, no-cache",
    "x-artifact-digest": digest,
    "x-artifact-version": version.version,
  };
  await sendBlob(deps, request, reply, { view, blob: { digest, ...link.value }, etag: version.digest, headers });
}

/** The OCI distribution API for blobs and their uploads. */
import type { FastifyInstance, FastifyReply, FastifyRequest } from "fastify";
import { idPattern } from "../blocks/block.ts";
import { algorithmOf, isDigest, isName, matchesAny, parseDigest } from "../input/names.ts";
import { parseContentRange } from "../input/range.ts";
import { keys, read } from "../layout.ts";
import { acceptsClass, classOfRepository } from "../placement.ts";
import { artifactProblem, blobNotFound, hasCode } from "../problems.ts";
import type { Body, Upload } from "../uploads.ts";
import {
  authorize,
  deleteConfig,
  discardBody,
  mayRead,
  readBody,
  readConfig,
  type RouteDeps,
  transferConfig,
  writeConfig,
} from "./common.ts";
import { sendBlob } from "./download.ts";
import { sendFromUpstream } from "./mirror-download.ts";
import { createDownloadQuery } from "./registry-auth.ts";
import { hidden, type RegistryRequest, renewLink } from "./registry-support.ts";

const blobUrl = "/v2/:name/blobs/:digest";
const uploadUrl = "/v2/:name/blobs/uploads/:id";

export function blobRoutes(app: FastifyInstance, deps: RouteDeps): void {
  const { uploads, catalog, views } = deps;
  app.route<RegistryRequest>({
    ...hidden({ ...readConfig(deps), untimed: true }),
    method: ["GET", "HEAD"],
    url: blobUrl,
    handler: async (request, reply) => {
      const name = authorize(deps, request, "read");
      const digest = parseDigest(request.params.digest);
      const view = views.open(reply);
      const link = await read(view, keys.link(name, digest));
      // Ollama fails without a Location, even if the status is 200.
      const location = `/v2/${name}/blobs/${digest}${createDownloadQuery(deps, request, name, digest)}`;
      const headers = { "content-type": "application/octet-stream", "docker-content-digest": digest, location };
      const isMissing = link === undefined || (await deps.lostBlobs.includes(view, digest, link.value.class));
      const source = isMissing ? await deps.mirror.find(view, name) : undefined;
      if (source !== undefined) {
        await sendFromUpstream(deps, request, reply, { source, view, etag: digest, headers });
        return;
      }
      // A client does not upload a blob whose HEAD succeeds. For a lost blob, the upload is the repair.
      if (link === undefined || (request.method === "HEAD" && (isMissing || !(await renewLink(deps, view, link))))) {
        throw blobNotFound(name, digest);
      }
      await sendBlob(deps, request, reply, { view, blob: { digest, ...link.value }, etag: digest, headers });
    },
  });
  app.delete<RegistryRequest>(blobUrl, hidden(deleteConfig), async (request, reply) => {
    await catalog.deleteBlob(authorize(deps, request, "write"), parseDigest(request.params.digest));
    return reply.code(202).send();
  });

  const created = (reply: FastifyReply, name: string, digest: string): FastifyReply =>
    reply.code(201).headers(blobHeaders(name, digest)).send();
  for (const url of ["/v2/:name/blobs/uploads/", "/v2/:name/blobs/uploads"]) {
    app.post<RegistryRequest>(url, hidden(transferConfig), async (request, reply) => {
      const name = authorize(deps, request, "write");
      const { digest, mount, from } = request.query;
      if (digest !== undefined) {
        return created(reply, name, (await uploads.upload(name, readBody(deps, request), parseDigest(digest))).digest);
      }
      if (mount !== undefined && isName(from)) {
        const wanted = parseDigest(mount);
        if (await mountBlob(deps, request, { name, from, digest: wanted })) return created(reply, name, wanted);
      }
      return reply
        .code(202)
        .headers(uploadHeaders(await uploads.create(name)))
        .send();
    });
  }
  const find = (request: FastifyRequest<RegistryRequest>): Promise<Upload> =>
    uploads.find(authorize(deps, request, "write"), request.params.id);
  app.get<RegistryRequest>(uploadUrl, hidden(writeConfig), async (request, reply) =>
    reply
      .code(204)
      .headers(uploadHeaders(await find(request)))
      .send(),
  );
  app.patch<RegistryRequest>(uploadUrl, hidden(transferConfig), async (request, reply) => {
    const upload = await find(request);
    await uploads.append(upload, readChunk(deps, request, upload), { keepsPartial: false, algorithm: "sha256" });
    return reply.code(202).headers(uploadHeaders(upload)).send();
  });
  app.put<RegistryRequest>(uploadUrl, hidden(transferConfig), async (request, reply) => {
    const upload = await find(request).catch(async (error: unknown) => {
      if (!hasCode(error, "upload-not-found") || !(await isCompleted(deps, request))) throw error;
    });
    const digest = parseDigest(request.query["digest"]);
    if (upload === undefined) {
      await discardBody(deps, request);
      return created(reply, request.params.name, digest);
    }
    await uploads.append(upload, readChunk(deps, request, upload), {
      keepsPartial: false,
      algorithm: algorithmOf(digest),
    });
    await uploads.complete(upload, digest);
    return created(reply, upload.repository, digest);
  });
  app.delete<RegistryRequest>(uploadUrl, hidden(writeConfig), async (request, reply) => {
    while (!(await uploads.discard(await find(request))));
    return reply.code(204).send();
  });
}

/** Whether the request repeats one that has succeeded: its upload is gone, and the repository has its blob. */
async function isCompleted(deps: RouteDeps, { params, query }: FastifyRequest<RegistryRequest>): Promise<boolean> {
  const { digest } = query;
  if (!idPattern.test(params.id) || !isDigest(digest)) return false;
  const link = await read(deps.store, keys.link(params.name, digest));
  return (
    link !== undefined &&
    !(await deps.lostBlobs.includes(deps.store, digest, link.value.class)) &&
    deps.links.renew(link)
  );
}

/** A path without a host is correct behind any proxy. */
function blobHeaders(name: string, digest: string): Record<string, string> {
  return { location: `/v2/${name}/blobs/${digest}`, "docker-content-digest": digest };
}

function uploadHeaders({ repository, id, size }: Upload): Record<string, string> {
  const location = `/v2/${repository}/blobs/uploads/${id}`;
  return { location, range: `0-${Math.max(0, size - 1)}`, "docker-upload-uuid": id };
}

/** @throws ApiProblem if the chunk does not continue the upload */
function readChunk(deps: RouteDeps, request: FastifyRequest, upload: Upload): Body {
  const body = readBody(deps, request);
  const header = request.headers["content-range"];
  if (header === undefined) return body;
  const { start, end } = parseContentRange(header);
  if (start !== upload.size) {
    const detail = `the chunk starts at ${start}, but the upload has ${upload.size} bytes`;
    throw artifactProblem("upload-conflict", detail, { headers: uploadHeaders(upload) });
  }
  if (end - start !== (body.length ?? end - start)) {
    throw artifactProblem("invalid-size", `the Content-Range has ${end - start} bytes, and the body ${body.length}`);
  }
  return { ...body, length: end - start };
}

/** A source that the caller may not read is treated like one that lacks the blob. */
async function mountBlob(
  deps: RouteDeps,
  request: FastifyRequest,
  { name, from, digest }: { name: string; from: string; digest: string },
): Promise<boolean> {
  const isPublic = matchesAny(deps.settings().publicRepositories, from);
  if (!isPublic && !(mayRead(deps, request, from) && (await deps.permits(request, "artifacts:pull")))) return false;
  const dataClass = classOfRepository(deps.config(), name);
  const source = await read(deps.store, keys.link(from, digest));
  if (source?.value.class !== dataClass || !acceptsClass(deps, dataClass)) return false;
  if (await deps.lostBlobs.includes(deps.store, digest, dataClass)) return false;
  return (await deps.links.mount(name, digest, dataClass)) !== undefined;
}

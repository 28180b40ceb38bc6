/** The OCI distribution API for manifests, tags and referrers. */
import type { FastifyInstance, FastifyRequest } from "fastify";
import { readAtMost } from "../../../common/read-at-most.ts";
import { ApiProblem } from "../../../http/problem.ts";
import { isConditional, maxTagsPerTransaction } from "../catalog.ts";
import { imageIndexType, maxManifestBytes, parseManifest } from "../input/manifest.ts";
import { isDigest, isTag, parseDigest, parseTag } from "../input/names.ts";
import { keys, read } from "../layout.ts";
import { list, requireRepository } from "../listings.ts";
import { artifactProblem, manifestNotFound } from "../problems.ts";
import { authorize, deleteConfig, readBody, readCondition, readConfig, type RouteDeps, writeConfig } from "./common.ts";
import { sendBlob } from "./download.ts";
import { hidden, readPage, type RegistryRequest, sendJson } from "./registry-support.ts";

/** Docker Hub and distribution reject larger pages. */
const maxUpstreamTags = 1_000;
const manifestUrl = "/v2/:name/manifests/:reference";

export function manifestRoutes(app: FastifyInstance, deps: RouteDeps): void {
  const { catalog, links, mirror, pushes, views } = deps;
  const config = readConfig(deps);
  app.route<RegistryRequest>({
    ...hidden(config),
    method: ["GET", "HEAD"],
    url: manifestUrl,
    handler: async (request, reply) => {
      const name = authorize(deps, request, "read");
      const { reference } = request.params;
      const view = views.open(reply);
      const notFound = (): ApiProblem => manifestNotFound(name, `manifest ${reference.slice(0, 200)}`);
      const source = isTag(reference) || isDigest(reference) ? await mirror.find(view, name) : undefined;
      const chosen = source && (await mirror.ensureManifest(view, source, reference));
      const tag = chosen === undefined && isTag(reference) ? await read(view, keys.tag(name, reference)) : undefined;
      const digest = reference.includes(":") ? parseDigest(reference) : (chosen ?? tag?.value.digest);
      const manifest = digest === undefined ? undefined : await read(view, keys.manifest(name, digest));
      if (digest === undefined || manifest === undefined) throw notFound();
      if (!(await links.recordPull(view, name, digest))) throw notFound();
      const { mediaType, size, class: dataClass } = manifest.value;
      if (await deps.lostBlobs.includes(view, digest, dataClass)) {
        if (source !== undefined) await mirror.fetchByDigest(source, digest);
        // Some clients do not push a manifest whose HEAD succeeds. For a lost one, the push is the repair.
        else if (request.method === "HEAD") throw notFound();
      }
      const headers = { "content-type": mediaType, "docker-content-digest": digest };
      await sendBlob(deps, request, reply, { view, blob: { digest, size, class: dataClass }, etag: digest, headers });
    },
  });
  app.put<RegistryRequest>(manifestUrl, hidden(writeConfig), async (request, reply) => {
    const name = authorize(deps, request, "write");
    const { reference } = request.params;
    const named = reference.includes(":") ? parseDigest(reference) : undefined;
    const tags = (named === undefined ? [reference] : [request.query["tag"] ?? []].flat()).map(parseTag);
    if (tags.length > maxTagsPerTransaction) {
      throw artifactProblem("invalid-manifest", `one request can set at most ${maxTagsPerTransaction} tags`);
    }
    const { digest, manifest } = await pushes.hold(name, async () => {
      const bytes = await readManifest(deps, request);
      const parsed = parseManifest(bytes, request.headers["content-type"]);
      const condition = readCondition(request, tags[0]);
      if (tags.length !== 1 && isConditional(condition)) {
        throw new ApiProblem("invalid-request", "If-Match and If-None-Match need exactly one tag");
      }
      const push = { bytes, manifest: parsed, digest: named, tags, condition, author: request.holder };
      return { ...(await catalog.push(name, push)), manifest: parsed };
    });
    void reply.headers({
      location: `/v2/${name}/manifests/${digest}`,
      "docker-content-digest": digest,
      etag: `"${digest}"`,
    });
    if (manifest.subject !== undefined) void reply.header("oci-subject", manifest.subject);
    if (named !== undefined && tags.length > 0) void reply.header("oci-tag", tags.join(", "));
    return reply.code(201).send();
  });
  app.delete<RegistryRequest>(manifestUrl, hidden(deleteConfig), async (request, reply) => {
    const name = authorize(deps, request, "write");
    const { reference } = request.params;
    if (reference.includes(":")) await catalog.deleteManifest(name, parseDigest(reference));
    else await catalog.deleteTag(name, readCondition(request, parseTag(reference)));
    return reply.code(202).send();
  });
}

export function listRoutes(app: FastifyInstance, deps: RouteDeps): void {
  const { mirror, views } = deps;
  const config = readConfig(deps);
  app.get<RegistryRequest>("/v2/:name/tags/list", hidden(config), async (request, reply) => {
    const name = authorize(deps, request, "read");
    const view = views.open(reply);
    const page = readPage(request);
    const source = await mirror.find(view, name);
    const query = new URLSearchParams({
      n: String(Math.min(page.limit, maxUpstreamTags)),
      ...(page.after && { last: page.after }),
    });
    const upstream = source && (await mirror.list(view, source, `tags/list?${query.toString()}`));
    if (upstream !== undefined) {
      const tags = [upstream.document["tags"]].flat().filter(isTag);
      const last = upstream.hasMore ? (tags.at(-1) ?? null) : null;
      return sendJson(page.link(reply, `/v2/${name}/tags/list`, last), { name: request.params.name, tags });
    }
    const { items, next } = await list(view, keys.tag(name), page);
    if (items.size === 0) await requireRepository(view, name);
    return sendJson(page.link(reply, `/v2/${name}/tags/list`, next), { name, tags: [...items.keys()] });
  });
  app.get<RegistryRequest>("/v2/:name/referrers/:digest", hidden(config), async (request, reply) => {
    const name = authorize(deps, request, "read");
    const digest = parseDigest(request.params.digest);
    const [artifactType] = [request.query["artifactType"] ?? []].flat().filter((type) => type !== "");
    const view = views.open(reply);
    const page = readPage(request);
    const source = await mirror.find(view, name);
    const upstream = source && (await mirror.list(view, source, `referrers/${digest}`));
    if (source !== undefined && upstream !== undefined) {
      if (upstream.hasMore)
        throw source.client.fail("has more than one page of referrers, which the cache cannot list");
      return sendJson(reply, upstream.document, imageIndexType);
    }
    const { items, next } = await list(view, keys.referrer(name, digest), {
      ...page,
      filter: (_digest, referrer) => artifactType === undefined || referrer.artifactType === artifactType,
    });
    if (artifactType !== undefined) void reply.header("oci-filters-applied", "artifactType");
    void page.link(reply, `/v2/${name}/referrers/${digest}`, next, artifactType === undefined ? {} : { artifactType });
    return sendJson(
      reply,
      { schemaVersion: 2, mediaType: imageIndexType, manifests: [...items.values()] },
      imageIndexType,
    );
  });
}

async function readManifest(deps: RouteDeps, request: FastifyRequest): Promise<Buffer> {
  const tooLarge = (): ApiProblem =>
    new ApiProblem("body-too-large", `a manifest can have at most ${maxManifestBytes} bytes`);
  const { chunks, length = 0 } = readBody(deps, request);
  if (length > maxManifestBytes) throw tooLarge();
  return readAtMost(chunks, maxManifestBytes, tooLarge);
}

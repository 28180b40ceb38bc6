/** What the routes of both APIs share: their dependencies, access control and request bodies. */
import { Readable } from "node:stream";
import { finished } from "node:stream/promises";
import type { FastifyContextConfig, FastifyRequest } from "fastify";
import { ApiProblem } from "../../../http/problem.ts";
import { readStreamedBody } from "../../../http/streamed-body.ts";
import type { Tokens } from "../auth/tokens.ts";
import type { ArtifactContext } from "../context.ts";
import type { Key, Reader } from "../layout.ts";
import { list, type Listing, type ListOptions } from "../listings.ts";
import type { Catalog, Condition } from "../catalog.ts";
import { matchesAny, parseName, quote } from "../input/names.ts";
import type { Links } from "../links.ts";
import type { Collector } from "../maintenance/collector.ts";
import type { PushLeases } from "../maintenance/push-leases.ts";
import type { Scrubber } from "../maintenance/scrubber.ts";
import type { Mirror } from "../mirror/mirror.ts";
import { findUpstream, isForeignNamespace, resolveName } from "../mirror/names.ts";
import { artifactProblem } from "../problems.ts";
import type { ReadViews } from "../read-view.ts";
import type { UrlSigner } from "../signed-urls.ts";
import type { StorageQuotas } from "../storage-quotas.ts";
import type { Body, Uploads } from "../uploads.ts";

export interface RouteDeps extends ArtifactContext {
  readonly views: ReadViews;
  readonly links: Links;
  readonly uploads: Uploads;
  readonly pushes: PushLeases;
  readonly catalog: Catalog;
  readonly tokens: Tokens;
  readonly mirror: Mirror;
  readonly storageQuotas: StorageQuotas;
  readonly signer: UrlSigner;
  readonly collector: Collector;
  readonly scrubber: Scrubber | undefined;
  readonly stopping: AbortSignal;
}

export const writeConfig: FastifyContextConfig = { basicAuth: true, permission: "artifacts:push" };
export const deleteConfig: FastifyContextConfig = { basicAuth: true, permission: "artifacts:delete" };

/** For requests that take as long as the content needs. They are authorized once, when they start. */
export const transferConfig: FastifyContextConfig = { ...writeConfig, untimed: true };

/** Returns the repository that the path stands for, without validating it. */
export function getRepository(
  { settings }: RouteDeps,
  { params, query, routeOptions }: FastifyRequest,
): string | undefined {
  const { name } = params as { name?: string };
  if (name === undefined || routeOptions.url?.startsWith("/v2/") !== true) return name;
  return resolveName(settings().upstreams, name, (query as { ns?: unknown }).ns);
}

export function readConfig(deps: RouteDeps): FastifyContextConfig {
  const allowsAnonymous = (request: FastifyRequest): boolean => {
    const name = getRepository(deps, request);
    return name !== undefined && matchesAny(deps.settings().publicRepositories, name);
  };
  return { basicAuth: true, permission: "artifacts:pull", readsReplica: true, rateLimit: "delayed", allowsAnonymous };
}

function isWithinLimits({ holderLimits }: FastifyRequest, name: string): boolean {
  return holderLimits === null || holderLimits.repositories.length === 0 || matchesAny(holderLimits.repositories, name);
}

/** Whether the repository limits of the request's credential allow it to read there. */
export function mayRead({ settings }: RouteDeps, request: FastifyRequest, name: string): boolean {
  return isWithinLimits(request, name) || matchesAny(settings().publicRepositories, name);
}

/** Lists the repositories that the request may read, without scanning the others. */
export function listRepositories<Value>(
  deps: RouteDeps,
  request: FastifyRequest,
  view: Reader,
  page: Omit<ListOptions<Value>, "within">,
  prefix: Key<Value>,
): Promise<Listing<Value>> {
  const own = request.holderLimits?.repositories ?? [];
  const within = own.length === 0 ? ["*"] : [...own, ...deps.settings().publicRepositories];
  return list(view, prefix, { ...page, within });
}

/**
 * @returns the repository in the path
 * @throws ApiProblem if it is not valid, or the credential is limited to others, or the request pushes to a cache
 */
export function authorize(deps: RouteDeps, request: FastifyRequest, action: "read" | "write"): string {
  const name = parseName(getRepository(deps, request) ?? "");
  if (action === "read") requireKnownNamespace(deps, request);
  const upstream = findUpstream(deps.settings().upstreams, name);
  if (
    upstream !== undefined &&
    request.routeOptions.config.permission === "artifacts:push" &&
    request.method !== "GET"
  ) {
    const detail = `${name} is a cache of ${upstream.registry} (artifacts.upstreams), so it takes no pushes`;
    throw artifactProblem("repository-is-cache", detail);
  }
  if (action === "read" ? mayRead(deps, request, name) : isWithinLimits(request, name)) return name;
  const allowed = request.holderLimits?.repositories.join(", ");
  throw new ApiProblem("forbidden", `this credential is only for the repositories ${allowed}`);
}

/** @throws ApiProblem if a client uses this registry as the mirror of one that is no upstream */
function requireKnownNamespace({ settings }: RouteDeps, { query, headers }: FastifyRequest): void {
  const { ns } = query as { ns?: unknown };
  const { upstreams = [], externalUrl } = settings();
  // Without upstreams, the registry is not a mirror, so `ns` is an alias for it.
  if (ns === undefined || upstreams.length === 0) return;
  const origins = [externalUrl, headers["x-quorumkit-origin"], `http://${headers.host ?? ""}`];
  const ownHosts = origins.flatMap((origin) => URL.parse(String(origin))?.host ?? []);
  if (!isForeignNamespace(upstreams, ns, ownHosts)) return;
  const detail = `the registry ${quote(ns)} is neither in artifacts.upstreams nor the host of artifacts.external_url`;
  throw artifactProblem("repository-not-found", detail);
}

export function readCondition<Tag extends string | undefined>(
  { headers }: FastifyRequest,
  tag: Tag,
): Condition & { tag: Tag } {
  return { ifMatch: headers["if-match"], ifNoneMatch: headers["if-none-match"], tag };
}

export function readBody({ settings }: RouteDeps, { raw, headers }: FastifyRequest): Body {
  const chunks = readStreamedBody(raw, settings().idleTimeout, (cause) =>
    artifactProblem("upload-interrupted", "the connection closed or was idle before the body was complete", { cause }),
  );
  const length = headers["transfer-encoding"] === undefined ? Number(headers["content-length"] ?? 0) : undefined;
  return { chunks, length };
}

/** A client that is still sending may miss the response. */
export async function discardBody(deps: RouteDeps, request: FastifyRequest): Promise<void> {
  await finished(Readable.from(readBody(deps, request).chunks).resume());
}

/** Helpers for the routes of the OCI distribution API. */
import type { FastifyContextConfig, FastifyReply, FastifyRequest, RouteShorthandOptions } from "fastify";
import { ApiProblem } from "../../../http/problem.ts";
import { StoreError } from "../../../store/errors.ts";
import type { LinkRecord, Stored } from "../layout.ts";
import type { ReadView } from "../read-view.ts";
import type { RouteDeps } from "./common.ts";

export interface RegistryRequest {
  Params: { name: string; reference: string; digest: string; id: string };
  Querystring: Partial<Record<string, string | string[]>>;
}

/** The OCI specification describes these routes, so the OpenAPI document omits them. */
export function hidden(config: FastifyContextConfig): RouteShorthandOptions {
  return { schema: { hide: true }, config: { ...config, bare: true } };
}

/** Fastify would add a charset to a string, which some clients reject. */
export function sendJson(reply: FastifyReply, body: object, type = "application/json"): FastifyReply {
  return reply
    .type(type)
    .header("x-content-type-options", "nosniff")
    .send(Buffer.from(JSON.stringify(body)));
}

const maxPageItems = 10_000;

interface Page {
  readonly after: string | undefined;
  readonly limit: number;
  /** Adds the link to the next page, if there is one. */
  link(reply: FastifyReply, path: string, next: string | null, query?: Record<string, string>): FastifyReply;
}

/** @throws ApiProblem */
export function readPage(request: FastifyRequest): Page {
  const { n = String(maxPageItems), last = "" } = request.query as RegistryRequest["Querystring"];
  if (typeof n !== "string" || !/^\d{1,15}$/.test(n) || typeof last !== "string" || !/^[ -~]{0,255}$/.test(last)) {
    throw new ApiProblem("invalid-request", "n must be a number, and last an item of the list");
  }
  const limit = Math.min(Number(n), maxPageItems);
  return {
    after: last,
    limit,
    link: (reply, path, next, query) => {
      if (next === null) return reply;
      const search = new URLSearchParams({ ...query, n: String(limit), last: next });
      return reply.header("link", `<${path}?${search.toString()}>; rel="next"`);
    },
  };
}

/**
 * A client that gets 200 for a HEAD does not upload the content, so garbage collection must keep it.
 * @returns false if it has just been removed
 */
export async function renewLink({ links }: RouteDeps, view: ReadView, link: Stored<LinkRecord>): Promise<boolean> {
  if (view.isStale) return true;
  return links.renew(link).catch((error: unknown) => {
    // Pulls go on while the store takes no writes. A manifest is checked against the links when it is pushed.
    if (error instanceof StoreError || error instanceof ApiProblem) return true;
    throw error;
  });
}

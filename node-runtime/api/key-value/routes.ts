/** `/api/v1/kv`: a JSON key-value store with compare-and-set and listing. */
import { getKeyValueLimits, keyValueSection } from "@quorumkit/schema/internal/workloads/limits.ts";
import { parseSize } from "@quorumkit/schema";
import type { FastifyReply, FastifyRequest } from "fastify";
import * as z from "zod";
import { liveSettings } from "../../workloads/live-settings.ts";
import { requireKeyAccess } from "../../http/access/principal-limits.ts";
import { acceptRawJson, decodeJsonText } from "../../http/json-body.ts";
import { ApiProblem, problemResponses } from "../../http/problem.ts";
import { sendJson } from "../../http/send-json.ts";
import type { Consistency, Store } from "../../store/store.ts";
import type { App, AppDeps } from "../deps.ts";
import {
  checkKey,
  type Condition,
  deleteKey,
  entryJson,
  listPage,
  readKey,
  writeKey,
  writeResultJson,
} from "./keyspace.ts";

export const wholeNumber = (description: string) =>
  z
    .string()
    .regex(/^\d{1,15}$/, "must be a non-negative integer")
    .transform(Number)
    .describe(description);

const consistency = z
  .enum(["linearizable", "stale"], "must be linearizable or stale")
  .default("linearizable")
  .describe("A linearizable read sees every acknowledged write. A stale read may lag, but works without a quorum");

const flag = z
  .enum(["true", "false"], "must be true or false")
  .default("false")
  .transform((text) => text === "true");

/** `/api/v1/kv/*key` */
const keyParams = z.object({
  "*": z.string().meta({ minLength: 1, description: "The key. Slashes do not need to be escaped" }),
});

type KeyRequest = Pick<FastifyRequest<{ Params: z.output<typeof keyParams> }>, "params" | "holderLimits">;

const readQuery = z.strictObject({ consistency });

const writeQuery = z.strictObject({
  compare_revision: wholeNumber(
    "Write only if the key is at this revision. 0 means that the key must not exist",
  ).optional(),
});

const listQuery = z.strictObject({
  prefix: z.string().default("").describe("Key prefix. Defaults to all keys"),
  limit: wholeNumber("Maximum number of entries per page, from 1 to 1000. Defaults to 100")
    .refine((limit) => limit >= 1 && limit <= 1000, "must be between 1 and 1000")
    .meta({ type: "integer", minimum: 1, maximum: 1000, pattern: undefined })
    .default(100),
  // The limit is not documented, because Node.js rejects a URL of that length with 431.
  cursor: z
    .string()
    .max(16_384)
    .meta({ maxLength: undefined })
    .optional()
    .describe("The next_cursor value of the previous page"),
  keys_only: flag.describe("Omit the values"),
  consistency,
});

const entryResponse = z.object({
  key: z.string(),
  value: z.unknown(),
  create_revision: z.int(),
  mod_revision: z.int(),
  version: z.int(),
});

const writeResponse = z.object({ key: z.string(), mod_revision: z.int() });
const deleteResponse = z.object({ key: z.string(), mod_revision: z.int(), deleted: z.literal(true) });
const listResponse = z.object({
  entries: z.array(entryResponse.extend({ value: z.unknown().optional().describe("Omitted with keys_only") })),
  revision: z.int(),
  next_cursor: z.string().nullable(),
});

const tags = ["key-value"];

/** Needs its own Fastify scope, because bodies are not parsed in it. */
export function keyValueRoutes(app: App, deps: AppDeps): void {
  // Bodies are validated as JSON and stored as received.
  acceptRawJson(app, { fromCurl: false });
  readRoutes(app, deps);
  writeRoutes(app, deps);
}

function readRoutes(app: App, deps: AppDeps): void {
  const store = deps.clientStore;
  app.get(
    "/api/v1/kv/*",
    {
      schema: {
        tags,
        summary: "Read a key",
        description:
          "The ETag is the key's revision. If it matches If-None-Match, the response is 304. The x-quorumkit-consistency header reports the consistency of the read.",
        params: keyParams,
        querystring: readQuery,
        response: {
          200: entryResponse,
          304: z.undefined().describe("Not modified"),
          ...problemResponses(400, 404, 503),
        },
      },
      config: { bare: true },
    },
    async (request, reply) => {
      const key = parseKey(request, store);
      markConsistency(reply, request.query.consistency);
      const entry = await readKey(store, key, request.query.consistency);
      if (entry === null) throw keyNotFound(key);
      void reply.header("etag", toEtag(entry.modRevision));
      if (hasRevision(request.headers["if-none-match"], entry.modRevision)) return reply.code(304).send(undefined);
      return sendJson(reply, entryJson(entry));
    },
  );
  app.get(
    "/api/v1/kv",
    {
      schema: {
        tags,
        summary: "List keys by prefix",
        description:
          "Keys are sorted by their UTF-8 bytes. To receive every later change, watch from the list's revision + 1.",
        querystring: listQuery,
        response: { 200: listResponse, ...problemResponses(400, 503) },
      },
    },
    async ({ query, holderLimits }, reply) => {
      const { prefix, limit, cursor, consistency } = query;
      requireKeyAccess(holderLimits, prefix);
      markConsistency(reply, consistency);
      return sendJson(reply, await listPage(store, { prefix, limit, cursor, keysOnly: query.keys_only, consistency }));
    },
  );
}

function writeRoutes(app: App, deps: AppDeps): void {
  const store = deps.clientStore;
  const maxBytes = liveSettings(
    () => deps.config.current,
    (config) => parseSize(getKeyValueLimits(config).maxValueSize),
  );
  app.put(
    "/api/v1/kv/*",
    {
      config: { quota: "documents", bare: true, documented: { body: z.unknown().describe("Any JSON value") } },
      schema: {
        tags,
        summary: "Write a key",
        description:
          "The body is any JSON value. The write is durable once it is acknowledged. For a conditional write (compare-and-swap), send If-Match, If-None-Match: * or compare_revision.",
        params: keyParams,
        querystring: writeQuery,
        response: { 200: writeResponse, ...problemResponses(400, 409, 412, 413, 415, 429, 503) },
      },
    },
    async (request, reply) => {
      const key = parseKey(request, store);
      const value = parseValue(maxBytes(), request.body as Buffer | undefined);
      const headers = request.headers as ConditionHeaders;
      const outcome = await writeKey(store, key, value, parseCondition(headers, request.query.compare_revision));
      if ("currentRevision" in outcome) throw mismatchProblem(headers, outcome.currentRevision);
      void reply.header("etag", toEtag(outcome.revision));
      return sendJson(reply, writeResultJson(key, outcome.revision));
    },
  );
  app.delete(
    "/api/v1/kv/*",
    {
      schema: {
        tags,
        summary: "Delete a key",
        params: keyParams,
        querystring: writeQuery,
        response: { 200: deleteResponse, ...problemResponses(400, 404, 409, 412, 503) },
      },
    },
    async (request, reply) => {
      const key = parseKey(request, store);
      const headers = request.headers as ConditionHeaders;
      const outcome = await deleteKey(store, key, parseCondition(headers, request.query.compare_revision));
      if ("currentRevision" in outcome) throw mismatchProblem(headers, outcome.currentRevision);
      if (!outcome.deleted) throw keyNotFound(key);
      return sendJson(reply, { key, mod_revision: outcome.revision, deleted: true });
    },
  );
}

/**
 * Returns the validated key of a request.
 * @throws ApiProblem
 */
function parseKey({ params, holderLimits }: KeyRequest, store: Store): string {
  const key = checkKey(params["*"], store);
  requireKeyAccess(holderLimits, key);
  return key;
}

/** Sets the consistency header. A stale read may lag, and is served even without a quorum. */
function markConsistency(reply: FastifyReply, consistency: Consistency): void {
  void reply.header("x-quorumkit-consistency", consistency);
}

function keyNotFound(key: string): ApiProblem {
  return new ApiProblem("not-found", `key ${JSON.stringify(key)} not found`);
}

function parseValue(limit: number, body: Buffer = Buffer.alloc(0)): string {
  if (body.length > limit) {
    const detail = `body: is ${body.length} bytes long; the limit is ${limit} (${keyValueSection}.max_value_size)`;
    throw new ApiProblem("body-too-large", detail);
  }
  return decodeJsonText(body);
}

interface ConditionHeaders {
  "if-match"?: string | undefined;
  "if-none-match"?: string | undefined;
}

function toEtag(revision: number): string {
  return `"${revision}"`;
}

/** @throws ApiProblem if a header is invalid or there are several conditions */
function parseCondition(headers: ConditionHeaders, compareRevision: number | undefined): Condition | undefined {
  const match = headers["if-match"];
  const noneMatch = headers["if-none-match"];
  if (match === undefined && noneMatch === undefined) {
    return compareRevision === undefined ? undefined : { kind: "revision", revision: compareRevision };
  }
  if ([match, noneMatch, compareRevision].filter((item) => item !== undefined).length > 1) {
    throw new ApiProblem("invalid-request", "send only one of if-match, if-none-match and compare_revision");
  }
  if (noneMatch !== undefined) {
    if (noneMatch.trim() === "*") return { kind: "absent" };
    throw new ApiProblem("invalid-request", "headers if-none-match: must be * on a write");
  }
  if (match?.trim() === "*") return { kind: "exists" };
  const revision = /^"?(\d{1,15})"?$/.exec(match?.trim() ?? "")?.[1];
  if (revision !== undefined) return { kind: "revision", revision: Number(revision) };
  throw new ApiProblem("invalid-request", 'headers if-match: must be * or one ETag such as "12"');
}

/** Whether the reader already has this revision (`If-None-Match` of a read). */
function hasRevision(header: string | undefined, revision: number): boolean {
  if (header === undefined) return false;
  const tags = header.split(",").map((tag) => tag.trim().replace(/^W\//, ""));
  return tags.includes("*") || tags.includes(toEtag(revision));
}

/** Returns the error for a failed condition: 412 for headers, as HTTP specifies, and 409 for the query parameter. */
function mismatchProblem(headers: ConditionHeaders, currentRevision: number): ApiProblem {
  const byHeader = headers["if-match"] !== undefined || headers["if-none-match"] !== undefined;
  const detail =
    currentRevision === 0 ? "the key does not exist" : `the key is at revision ${currentRevision}; nothing was changed`;
  return new ApiProblem(byHeader ? "precondition-failed" : "compare-failed", detail, {
    members: { current_revision: currentRevision },
    ...(currentRevision === 0 ? {} : { headers: { etag: toEtag(currentRevision) } }),
  });
}

/** Receives request bodies as bytes, which go to the backend unchanged, and parses them once. */
import type { IncomingMessage } from "node:http";
import type { Readable } from "node:stream";
import { zstdDecompressSync } from "node:zlib";
import type { FastifyInstance, FastifyRequest } from "fastify";
import { describeJsonSyntaxError } from "@quorumkit/schema";
import { parseJson } from "@quorumkit/schema/internal/kit/json.ts";
import { allowSlowBody } from "../../../http/error-handlers.ts";
import { checkDepth, checkShape } from "../../../http/json-body.ts";
import { ApiProblem } from "../../../http/problem.ts";
import type { TimeoutSweeper, TimedRequest } from "../proxy/timeout-sweeper.ts";
import { freeChunk, returnBuffer, takeBuffer } from "./body-memory.ts";
import { scanJson } from "./json-scan.ts";

/** A fully received body. */
export class ReceivedBody {
  readonly bytes: Buffer;
  /** From `performance.now()`. */
  readonly receivedAt = performance.now();

  #storage: Buffer | undefined;

  /** @param storage the buffer from `takeBuffer`, if the body is large */
  constructor(bytes: Buffer, storage?: Buffer) {
    this.bytes = bytes;
    this.#storage = storage;
  }

  /** Lets a later request overwrite the bytes. Call it only if no backend can still be reading them. Idempotent. */
  recycle(): void {
    if (this.#storage !== undefined) returnBuffer(this.#storage);
    this.#storage = undefined;
  }
}

/** The top-level fields of a JSON body. */
export type Fields = Readonly<Record<string, unknown>>;

/**
 * Reads every body as bytes and ignores the content type, as Ollama does: curl labels JSON as a form.
 * @param limit in bytes; may change between requests
 * @param sweeper times out slow bodies, because api.request_timeout does not apply to model routes
 */
export function acceptRawBodies(app: FastifyInstance, limit: () => number, sweeper: TimeoutSweeper): void {
  app.removeAllContentTypeParsers();
  // For a signed request from a peer, `payload` is a stream that hashes the body, not the request itself.
  app.addContentTypeParser("*", (request: FastifyRequest, payload: Readable, done) => {
    const maxBytes = limit();
    const declared = Number(request.headers["content-length"] ?? maxBytes);
    let buffer: Buffer = noBytes;
    let bytes = 0;
    const begin = performance.now();
    const timed: TimedRequest = {
      checkTimeouts: (now) => {
        allowSlowBody(request.raw);
        if (now - begin > bodyTimeoutMilliseconds) settle(tooSlow);
      },
    };
    // A flag costs less than removing the listeners.
    let settled = false;
    const settle = (error: Error | null): void => {
      if (settled) return;
      settled = true;
      sweeper.remove(entry);
      // Otherwise a large body stays reachable for longer, which causes more and longer garbage collections.
      if (bytes > smallBytes)
        payload.removeAllListeners("data").removeListener("end", end).removeListener("error", settle);
      const received = buffer.length === bytes ? buffer : buffer.subarray(0, bytes);
      const storage = bytes > smallBytes ? buffer : undefined;
      buffer = noBytes;
      const body =
        error ?? (request.headers["content-encoding"] === "zstd" ? decompress(received, maxBytes) : received);
      if (body instanceof Error) done(body);
      else done(null, new ReceivedBody(body, storage));
    };
    const end = (): void => {
      settle(null);
    };
    if (declared > maxBytes) {
      done(tooLarge(maxBytes));
      return;
    }
    const entry = sweeper.add(timed);
    payload.on("data", (chunk: Buffer) => {
      if (settled) return;
      if (bytes + chunk.length > maxBytes) {
        settle(tooLarge(maxBytes));
        return;
      }
      buffer = bytes === 0 && chunk.length <= smallBytes ? chunk : append(buffer, bytes, chunk, declared);
      bytes += chunk.length;
      if (bytes > smallBytes) freeChunk(chunk);
    });
    payload.on("end", end);
    payload.on("error", settle);
  });
}

/** Ollama accepts zstd for the Responses API, because Codex sends it. */
function decompress(bytes: Buffer, maxBytes: number): Buffer | ApiProblem {
  try {
    return zstdDecompressSync(bytes, { maxOutputLength: maxBytes });
  } catch (error) {
    return error instanceof RangeError
      ? tooLarge(maxBytes)
      : new ApiProblem("invalid-request", "the body is not valid zstd");
  }
}

/** Leaves every body unread and ignores the content type: the `ollama` CLI labels its blobs as JSON. */
export function acceptStreamBodies(app: FastifyInstance): void {
  app.removeAllContentTypeParsers();
  app.addContentTypeParser("*", (_request: FastifyRequest, payload: IncomingMessage, done) => {
    done(null, payload);
  });
}

const noBytes = Buffer.alloc(0);
const smallBytes = 256 * 1024;

/**
 * Appends each chunk as it arrives, because concatenating 20 MB at the end would block all other requests.
 * @param maxBytes maximum size of the body
 */
function append(buffer: Buffer, used: number, chunk: Buffer, maxBytes: number): Buffer {
  const needed = used + chunk.length;
  const target =
    needed <= buffer.length
      ? buffer
      : needed > smallBytes
        ? takeBuffer(maxBytes)
        : Buffer.allocUnsafe(Math.min(maxBytes, smallBytes, 2 * needed));
  if (target !== buffer) buffer.copy(target, 0, 0, used);
  chunk.copy(target, used);
  return target;
}

const bodyTimeoutMilliseconds = 120_000;

const tooSlow = new ApiProblem(
  "request-timeout",
  `the body did not arrive within ${bodyTimeoutMilliseconds / 1_000} s`,
  {
    headers: { connection: "close" },
  },
);

function tooLarge(limit: number): ApiProblem {
  return new ApiProblem(
    "body-too-large",
    `the body is larger than the ${limit} bytes that inference.limits.max_body allows`,
    // The rest of the body is not read.
    { headers: { connection: "close" } },
  );
}

/** @throws ApiProblem if the request has no body */
export function requireBody(body: unknown): ReceivedBody {
  if (body instanceof ReceivedBody && body.bytes.length > 0) return body;
  throw new ApiProblem("invalid-request", "missing request body");
}

/** Token IDs are the only values that come in such numbers. */
const shapeLimits = { values: 2_000_000, allocations: 200_000 };

/**
 * Parses a JSON body. Large images are replaced by empty strings.
 * @throws ApiProblem with the position of the syntax error
 */
export function parseBody(given: unknown): { received: ReceivedBody; fields: Fields } {
  const body = requireBody(given);
  checkShape(body.bytes, shapeLimits);
  const { members, depth, withoutImages } = scanJson(body.bytes);
  checkDepth(depth);
  const text = withoutImages.toString("utf8");
  const value = parseJson(text);
  if (value === undefined) {
    const measured = withoutImages === body.bytes ? "" : " (counted without images)";
    throw new ApiProblem("invalid-request", `the body is not valid JSON: ${describeJsonSyntaxError(text)}${measured}`);
  }
  if (typeof value !== "object" || value === null || Array.isArray(value)) {
    throw new ApiProblem("invalid-request", `the body must be a JSON object, not ${describeType(value)}`);
  }
  // Ollama merges duplicates and keeps the first if the second is null, so it could use a value that was never validated.
  if (members !== Object.keys(value).length) throw new ApiProblem("invalid-request", "the body has a duplicate field");
  return { received: body, fields: value as Fields };
}

/** Returns the JSON type of a value, with its article. */
export function describeType(value: unknown): string {
  if (value === null) return "null";
  if (Array.isArray(value)) return "an array";
  return typeof value === "object" ? "an object" : `a ${typeof value}`;
}

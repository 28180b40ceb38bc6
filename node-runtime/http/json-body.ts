/** Parses request bodies as JSON and explains why a body is invalid. */
import { isUtf8 } from "node:buffer";
import type { FastifyBodyParser, FastifyInstance } from "fastify";
import { describeJsonSyntaxError } from "@quorumkit/schema";
import { findExcess, type JsonShape } from "../common/json-shape.ts";
import { type JsonText, splitJson } from "../common/json-text.ts";
import { ApiProblem } from "./problem.ts";

/** Recursive parsers and serializers, including those of workers, overflow the stack not far beyond this depth. */
const maxDepth = 1_000;

/** A schema checks every element before it checks their number. Payloads and results have no schema, and do not count. */
const maxValidatedValues = 5_000;

/**
 * Returns the body's text without a byte order mark.
 * @throws ApiProblem if it is not JSON in UTF-8
 */
export function decodeJsonText(body: Buffer): JsonText {
  if (body.length === 0) throw invalid("must be a JSON value, got nothing");
  if (!isUtf8(body)) throw invalid("is not UTF-8");
  const text = body.toString("utf8").trim();
  try {
    JSON.parse(text);
  } catch {
    throw invalid(`is not JSON: ${describeJsonSyntaxError(body.toString("utf8").replace(/^\ufeff/, ""))}`);
  }
  return text as JsonText;
}

/**
 * @param depth the nesting depth of arrays and objects in a body.
 * @throws ApiProblem
 */
export function checkDepth(depth: number): void {
  if (depth > maxDepth) throw invalid(`is nested ${depth} levels deep; the limit is ${maxDepth}`);
}

/**
 * Call it before the body is parsed.
 * @throws ApiProblem
 */
export function checkShape(body: Buffer, limits: Partial<JsonShape>): void {
  const excess = findExcess(body, limits);
  if (excess !== undefined) throw invalid(excess);
}

/** Adds the JSON parser to this scope and its children. Fields listed in a route's `config.keepsText` stay unparsed. */
export function acceptJson(scope: FastifyInstance): void {
  scope.addContentTypeParser("application/json", { parseAs: "buffer" }, createParser(scope));
}

/**
 * Accepts JSON from a plain `curl -d`, which sends a form content type. Any web page could send such a body without a CORS
 * preflight, but browsers always include the origin, so those requests are rejected.
 */
export function acceptJsonFromCurl(scope: FastifyInstance): void {
  acceptCurlBodies(scope, createParser(scope));
}

/** Gives the routes of this scope their JSON bodies as unparsed buffers, by default also those from a plain `curl -d`. */
export function acceptRawJson(scope: FastifyInstance, { fromCurl = true } = {}): void {
  const keep: FastifyBodyParser<Buffer> = (_request, body, done) => {
    done(null, body);
  };
  scope.removeAllContentTypeParsers();
  scope.addContentTypeParser("application/json", { parseAs: "buffer" }, keep);
  if (fromCurl) acceptCurlBodies(scope, keep);
}

function acceptCurlBodies(scope: FastifyInstance, parse: FastifyBodyParser<Buffer>): void {
  scope.addContentTypeParser<Buffer>(
    "application/x-www-form-urlencoded",
    { parseAs: "buffer" },
    (request, body, done) => {
      if (request.headers.origin === undefined && request.headers["sec-fetch-site"] === undefined) {
        void parse(request, body, done);
      } else {
        done(new ApiProblem("unsupported-media-type", "the body must be JSON, with the content type application/json"));
      }
    },
  );
}

function createParser(scope: FastifyInstance): FastifyBodyParser<Buffer> {
  const parseSafely = scope.getDefaultJsonParser("error", "error");
  return (request, body, done) => {
    const { keepsText = [], forwarded } = request.routeOptions.config;
    if (forwarded === true) request.rawBody = body;
    // Some clients send the content type with every request.
    if (body.length === 0 && request.method === "DELETE") {
      done(null, undefined);
      return;
    }
    let split: ReturnType<typeof splitJson>;
    try {
      split = splitJson(decodeJsonText(body), keepsText);
      checkDepth(split.depth);
      if (split.rest.length > maxValidatedValues) checkShape(Buffer.from(split.rest), { values: maxValidatedValues });
    } catch (error) {
      done(error as Error);
      return;
    }
    const { rest, texts } = split;
    void parseSafely(request, rest, (error, value: unknown) => {
      if (error !== null)
        done(
          invalid(
            "contains the key __proto__ or constructor.prototype, which is allowed only inside a payload, result or value",
          ),
        );
      else done(null, rest.startsWith("{") ? Object.assign(value as object, texts) : value);
    });
  };
}

function invalid(message: string): ApiProblem {
  return new ApiProblem("invalid-request", `body: ${message}`);
}

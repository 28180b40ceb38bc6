/** Blob uploads for new models, streamed to a backend as they arrive. */
import { Transform, type Readable } from "node:stream";
import type { FastifyInstance, FastifyReply, FastifyRequest } from "fastify";
import { allowSlowBody } from "../../../http/error-handlers.ts";
import { ApiProblem } from "../../../http/problem.ts";
import type { BackendRequest } from "../proxy/backend-client.ts";
import { ollamaStyle } from "../proxy/style.ts";
import type { Backend } from "../types.ts";
import { hasBlob } from "./answers.ts";
import { takeStreams } from "./body.ts";
import { passChange } from "./pass-change.ts";
import type { ApiParts } from "./index.ts";
import { backendForUpload, requirePulls } from "./targets.ts";
import { routeOptions } from "./route-options.ts";
import { inferenceProblem } from "../problems.ts";

const path = "/api/blobs/:digest";

/** Adds the routes. They need their own scope, because their bodies remain streams. */
export function blobRoutes(app: FastifyInstance, parts: ApiParts): void {
  takeStreams(app);
  app.head(
    path,
    routeOptions(ollamaStyle, "cluster:models", { summary: "Whether a blob is there" }),
    (request, reply) => head(parts, request, reply),
  );
  app.post(
    path,
    // The normal body limit does not apply; storage.max_size does.
    {
      ...routeOptions(ollamaStyle, "cluster:models", { summary: "Upload a blob", untimed: true }),
      bodyLimit: Number.MAX_SAFE_INTEGER,
    },
    (request, reply) => {
      post(parts, request, reply).catch((error: unknown) => {
        reply.send(error);
      });
    },
  );
}

async function head(parts: ApiParts, request: FastifyRequest, reply: FastifyReply): Promise<FastifyReply> {
  requirePulls(parts.settings().pulls);
  return reply.code((await isThere(parts, backendForUpload(parts.fleet), request)) ? 200 : 404).send();
}

async function isThere(parts: ApiParts, backend: Backend, request: FastifyRequest): Promise<boolean> {
  const found = await hasBlob(parts, backend, digestOf(request), request.id);
  if (found !== undefined) return found;
  throw inferenceProblem("no-backend", "the model server doesn't answer; try again", {
    headers: { "retry-after": "5" },
  });
}

async function post(parts: ApiParts, request: FastifyRequest, reply: FastifyReply): Promise<void> {
  requirePulls(parts.settings().pulls);
  const backend = backendForUpload(parts.fleet);
  const most = parts.largestBlobBytes();
  const tooLarge = new ApiProblem(
    "body-too-large",
    `the blob is larger than the ${most} bytes that storage.max_size allows`,
    {
      headers: { connection: "close" },
    },
  );
  if (Number(request.headers["content-length"] ?? 0) > most) throw tooLarge;
  allowSlowBody(request.raw);
  // For an existing blob, Ollama responds without reading the body and closes the connection, which looks like a failure.
  if (await isThere(parts, backend, request)) {
    void reply.code(200).send();
    return;
  }
  if (reply.raw.closed) return;
  const body = limitedTo(most, request.raw, () => {
    if (!reply.sent) reply.send(tooLarge);
  });
  const outgoing: BackendRequest = {
    method: "POST",
    path: `/api/blobs/${digestOf(request)}`,
    contentType: "application/octet-stream",
    accept: request.headers.accept,
    body,
    requestId: request.id,
    model: "",
  };
  passChange(parts, { backend, outgoing, request, reply });
}

function digestOf({ params }: FastifyRequest): string {
  const { digest } = params as { digest: string };
  if (/^sha256[:-][0-9a-f]{64}$/.test(digest)) return digest;
  throw new ApiProblem("invalid-request", "path digest: must be sha256:<64 hex digits>", {
    members: { field: "digest" },
  });
}

function limitedTo(most: number, payload: Readable, onTooLarge: () => void): Readable {
  let bytes = 0;
  const limited = new Transform({
    transform(chunk: Buffer, _encoding, done) {
      bytes += chunk.length;
      if (bytes <= most) {
        done(null, chunk);
        return;
      }
      onTooLarge();
      done(new Error("the blob is too large"));
    },
  });
  // The stream may fail before it has a reader. A reader still receives the error.
  limited.on("error", () => undefined);
  payload.once("error", (error) => limited.destroy(error));
  payload.once("close", () => {
    if (!payload.readableEnded) limited.destroy(new Error("the client has gone"));
  });
  return payload.pipe(limited);
}

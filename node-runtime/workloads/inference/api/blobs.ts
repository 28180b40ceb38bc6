/** Blob uploads for new models, streamed to a backend as they arrive. */
import { Transform, type Readable } from "node:stream";
import type { FastifyInstance, FastifyReply, FastifyRequest } from "fastify";
import { allowSlowBody } from "../../../http/error-handlers.ts";
import { ApiProblem } from "../../../http/problem.ts";
import type { BackendRequest } from "../proxy/backend-client.ts";
import { ollamaStyle } from "../proxy/style.ts";
import type { Backend } from "../types.ts";
import { hasBlob } from "./backend-calls.ts";
import { acceptStreamBodies } from "./body.ts";
import { proxyChange } from "./proxy-change.ts";
import type { InferenceApiDeps } from "./index.ts";
import { backendForUpload, requirePullsEnabled } from "./targets.ts";
import { routeOptions } from "./route-options.ts";
import { inferenceProblem } from "../problems.ts";

const path = "/api/blobs/:digest";

/** Adds the routes. They need their own scope, because their bodies remain streams. */
export function blobRoutes(app: FastifyInstance, deps: InferenceApiDeps): void {
  acceptStreamBodies(app);
  app.head(
    path,
    routeOptions(ollamaStyle, "cluster:models", { summary: "Check whether a blob exists" }),
    (request, reply) => handleHead(deps, request, reply),
  );
  app.post(
    path,
    // The normal body limit does not apply; storage.max_size does.
    {
      ...routeOptions(ollamaStyle, "cluster:models", { summary: "Upload a blob", untimed: true }),
      bodyLimit: Number.MAX_SAFE_INTEGER,
    },
    (request, reply) => {
      handleUpload(deps, request, reply).catch((error: unknown) => {
        reply.send(error);
      });
    },
  );
}

async function handleHead(deps: InferenceApiDeps, request: FastifyRequest, reply: FastifyReply): Promise<FastifyReply> {
  requirePullsEnabled(deps.settings().pulls);
  return reply.code((await blobExists(deps, backendForUpload(deps.fleet), request)) ? 200 : 404).send();
}

async function blobExists(deps: InferenceApiDeps, backend: Backend, request: FastifyRequest): Promise<boolean> {
  const found = await hasBlob(deps, backend, parseDigest(request), request.id);
  if (found !== undefined) return found;
  throw inferenceProblem("no-backend", "the model server does not respond; try again", {
    headers: { "retry-after": "5" },
  });
}

async function handleUpload(deps: InferenceApiDeps, request: FastifyRequest, reply: FastifyReply): Promise<void> {
  requirePullsEnabled(deps.settings().pulls);
  const backend = backendForUpload(deps.fleet);
  const maxBytes = deps.maxBlobBytes();
  const tooLarge = new ApiProblem(
    "body-too-large",
    `the blob is larger than the ${maxBytes} bytes that storage.max_size allows`,
    {
      headers: { connection: "close" },
    },
  );
  if (Number(request.headers["content-length"] ?? 0) > maxBytes) throw tooLarge;
  allowSlowBody(request.raw);
  // For an existing blob, Ollama responds without reading the body and closes the connection, which looks like a failure.
  if (await blobExists(deps, backend, request)) {
    void reply.code(200).send();
    return;
  }
  if (reply.raw.closed) return;
  const body = limitSize(maxBytes, request.raw, () => {
    if (!reply.sent) reply.send(tooLarge);
  });
  const outgoing: BackendRequest = {
    method: "POST",
    path: `/api/blobs/${parseDigest(request)}`,
    contentType: "application/octet-stream",
    accept: request.headers.accept,
    body,
    requestId: request.id,
    model: "",
  };
  proxyChange(deps, { backend, outgoing, request, reply });
}

function parseDigest({ params }: FastifyRequest): string {
  const { digest } = params as { digest: string };
  if (/^sha256[:-][0-9a-f]{64}$/.test(digest)) return digest;
  throw new ApiProblem("invalid-request", "path digest: must be sha256:<64 hex digits>", {
    members: { field: "digest" },
  });
}

function limitSize(maxBytes: number, payload: Readable, onTooLarge: () => void): Readable {
  let bytes = 0;
  const limited = new Transform({
    transform(chunk: Buffer, _encoding, done) {
      bytes += chunk.length;
      if (bytes <= maxBytes) {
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
    if (!payload.readableEnded) limited.destroy(new Error("the client disconnected"));
  });
  return payload.pipe(limited);
}

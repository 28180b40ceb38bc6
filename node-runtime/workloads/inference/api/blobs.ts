/** Blob uploads for new models, streamed to as many backends as a model has copies. */
import { PassThrough, Transform, type Readable } from "node:stream";
import type { FastifyInstance, FastifyReply, FastifyRequest } from "fastify";
import * as z from "zod";
import { allowSlowBody } from "../../../http/error-handlers.ts";
import { ApiProblem } from "../../../http/problem.ts";
import { rawBody } from "../../../http/request.ts";
import { ollamaStyle } from "../proxy/style.ts";
import type { Backend } from "../types.ts";
import { hasBlob } from "./backend-calls.ts";
import { acceptStreamBodies } from "./body.ts";
import { requirePullsEnabled } from "./change-guards.ts";
import { ChangeResponse } from "./change-response.ts";
import { emptyResponse } from "./documentation.ts";
import { sendChange } from "./send-change.ts";
import type { InferenceApiDeps } from "./index.ts";
import { backendsForUpload, requireSome } from "./targets.ts";
import { routeOptions } from "./route-options.ts";

const path = "/api/blobs/:digest";
const digestPattern = /^sha256[:-][0-9a-f]{64}$/;

const documented = {
  params: z.object({ digest: z.string().regex(digestPattern) }),
  ...rawBody,
  response: { 200: emptyResponse("The blob already exists"), 201: emptyResponse("Created") },
};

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
      ...routeOptions(ollamaStyle, "cluster:models", { summary: "Upload a blob", untimed: true, documented }),
      bodyLimit: Number.MAX_SAFE_INTEGER,
    },
    (request, reply) => {
      const response = new ChangeResponse(request, reply, false);
      handleUpload(deps, request, response).catch((error: unknown) => {
        response.fail(error);
      });
    },
  );
}

async function handleHead(deps: InferenceApiDeps, request: FastifyRequest, reply: FastifyReply): Promise<FastifyReply> {
  requirePullsEnabled(deps.settings().pulls);
  return reply.code((await locateBlob(deps, request)).missing.length === 0 ? 200 : 404).send();
}

/**
 * Returns the upload backends that lack the blob, and whether any has it.
 * @throws ApiProblem if none of them responds
 */
async function locateBlob(
  deps: InferenceApiDeps,
  request: FastifyRequest,
): Promise<{ missing: Backend[]; exists: boolean }> {
  const digest = parseDigest(request);
  const backends = backendsForUpload(deps.fleet, deps.settings().redundancy.factor);
  const found = await Promise.all(backends.map((backend) => hasBlob(deps, backend, digest, request.id)));
  requireSome(
    backends.filter((_backend, index) => found[index] !== undefined),
    "the model server does not respond; try again",
  );
  return { missing: backends.filter((_backend, index) => found[index] === false), exists: found.includes(true) };
}

async function handleUpload(deps: InferenceApiDeps, request: FastifyRequest, response: ChangeResponse): Promise<void> {
  requirePullsEnabled(deps.settings().pulls);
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
  const { missing: backends, exists } = await locateBlob(deps, request);
  if (backends.length === 0 || response.signal.aborted) {
    response.succeedEmpty();
    return;
  }
  const source = limitSize(maxBytes, request.raw, () => {
    response.fail(tooLarge);
  });
  const outgoing = {
    method: "POST",
    path: `/api/blobs/${parseDigest(request)}`,
    contentType: "application/octet-stream",
    accept: request.headers.accept,
    requestId: request.id,
    model: "",
  } as const;
  // Each backend adds its listeners.
  source.setMaxListeners(0);
  const results = await Promise.allSettled(
    backends.map(async (backend) => {
      const body = source.pipe(new PassThrough()).on("error", () => undefined);
      source.once("error", (error) => body.destroy(error));
      try {
        await sendChange(deps, backend, { ...outgoing, body }, { signal: response.signal });
        response.setBackend(backend);
      } finally {
        // A backend that has failed must not block the others.
        source.unpipe(body);
      }
    }),
  );
  // The model is created on the backends that have its blobs, so one is enough.
  const [first] = results;
  if (!exists && first?.status === "rejected" && results.every(({ status }) => status === "rejected"))
    throw first.reason;
  response.succeedEmpty(201);
}

function parseDigest({ params }: FastifyRequest): string {
  const { digest } = params as { digest: string };
  if (digestPattern.test(digest)) return digest;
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

/** Uploads of files that new models are made of: streamed to a backend as they come. */
import { Transform, type Readable } from "node:stream";
import type { FastifyInstance, FastifyReply, FastifyRequest } from "fastify";
import { allowSlowBody } from "../../../http/error-handlers.ts";
import { ApiProblem } from "../../../http/problem.ts";
import { ask, AskError } from "../proxy/attempt.ts";
import type { BackendRequest } from "../proxy/backend-client.ts";
import { ollamaStyle } from "../proxy/style.ts";
import type { Backend } from "../types.ts";
import { takeStreams } from "./body.ts";
import { passChange } from "./pass-change.ts";
import type { ApiParts } from "./index.ts";
import { backendForUpload, requirePulls } from "./targets.ts";
import { routeOptions } from "./route-options.ts";

const path = "/api/blobs/:digest";

/** Adds the routes to a scope of their own: bodies stay streams there. */
export function blobRoutes(app: FastifyInstance, parts: ApiParts): void {
  takeStreams(app);
  app.head(
    path,
    routeOptions(ollamaStyle, "cluster:models", { summary: "Whether a blob is there" }),
    (request, reply) => head(parts, request, reply),
  );
  app.post(
    path,
    // The limit of other bodies doesn't hold; storage.max_size does.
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
  const status = await statusOf(parts, backendForUpload(parts.fleet), request);
  return reply.code(status < 500 ? status : 502).send();
}

/** 200 where the backend has the blob. */
async function statusOf({ client }: ApiParts, backend: Backend, request: FastifyRequest): Promise<number> {
  try {
    return (await ask(client, backend, outgoingOf(request, "HEAD", null))).status;
  } catch (error) {
    if (!(error instanceof AskError)) throw error;
    throw new ApiProblem("no-backend", "the model server doesn't answer; try again", {
      headers: { "retry-after": "5" },
      cause: error,
    });
  }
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
  // Ollama answers for one that it has without reading it, and ends the connection: that would look like a failure.
  if ((await statusOf(parts, backend, request)) === 200) {
    void reply.code(200).send();
    return;
  }
  if (reply.raw.closed) return;
  const body = limitedTo(most, request.raw, () => {
    if (!reply.sent) reply.send(tooLarge);
  });
  passChange(parts, { backend, outgoing: outgoingOf(request, "POST", body), request, reply });
}

function outgoingOf(
  { id, params, headers }: FastifyRequest,
  method: "HEAD" | "POST",
  body: Readable | null,
): BackendRequest {
  const { digest } = params as { digest: string };
  if (!/^sha256[:-][0-9a-f]{64}$/.test(digest)) {
    throw new ApiProblem("invalid-request", "path digest: must be sha256:<64 hex digits>", {
      members: { field: "digest" },
    });
  }
  const contentType = method === "HEAD" ? undefined : "application/octet-stream";
  const { accept } = headers;
  return { method, path: `/api/blobs/${digest}`, contentType, accept, body, requestId: id, model: "" };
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
  // It may end before anybody reads it; whoever does is told as well.
  limited.on("error", () => undefined);
  payload.once("error", (error) => limited.destroy(error));
  payload.once("close", () => {
    if (!payload.readableEnded) limited.destroy(new Error("the client has gone"));
  });
  return payload.pipe(limited);
}

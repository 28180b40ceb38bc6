/** Writes the response to a client: the headers once, then the backend's bytes as they arrive, with backpressure. */
import type { ServerResponse } from "node:http";
import type { FastifyReply } from "fastify";
import { requestIdHeader } from "../../../http/request.ts";
import type { Backend } from "../types.ts";
import type { Attempt } from "./attempt.ts";

/** The backend that responded, `<node>/<name>`. */
const backendHeader = "x-quorumkit-backend";
/** The node of that backend. */
const nodeHeader = "x-quorumkit-node";

/** The source of a response, and the time spent in the gateway. */
interface ResponseOrigin {
  backend: Pick<Backend, "id" | "nodeId">;
  queueMilliseconds: number;
  gatewayMilliseconds: number;
}

/** Returns the headers of a proxied response, for `writeHead`. */
export function responseHeaders(
  requestId: string,
  contentType: string,
  { backend, queueMilliseconds, gatewayMilliseconds }: ResponseOrigin,
): string[] {
  return [
    "content-type",
    contentType,
    requestIdHeader,
    requestId,
    "x-content-type-options",
    "nosniff",
    backendHeader,
    backend.id,
    nodeHeader,
    backend.nodeId,
    "server-timing",
    `queue;dur=${formatDuration(queueMilliseconds)}, gateway;dur=${formatDuration(gatewayMilliseconds)}`,
  ];
}

/**
 * Starts a response that bypasses fastify.
 * @param length undefined if the response is streamed
 */
export function beginResponse(
  reply: FastifyReply,
  status: number,
  headers: string[],
  length?: number | string,
): ServerResponse {
  // Otherwise reverse proxies would buffer the stream, to batch or compress it.
  if (length === undefined) headers.push("x-accel-buffering", "no", "cache-control", "no-cache, no-transform");
  else headers.push("content-length", String(length));
  reply.hijack();
  const { raw } = reply;
  raw.writeHead(status, headers);
  return raw;
}

/** Buffer for a slow client. Most responses fit, so the model rarely has to wait. */
const maxBufferedBytes = 2 * 1024 * 1024;

/** Writes a chunk, and pauses reading from the backend while the client is far behind. */
export function writeChunk(
  raw: ServerResponse,
  chunk: Buffer,
  attempt: Pick<Attempt<never>, "pause" | "resume">,
): void {
  if (raw.write(chunk) || raw.writableLength < maxBufferedBytes) return;
  attempt.pause();
  raw.once("drain", () => {
    attempt.resume();
  });
}

function formatDuration(milliseconds: number): string {
  return (Math.round(milliseconds * 1000) / 1000).toString();
}

/** The answer to a client: the head once, then the backend's bytes as they come, no faster than the client reads. */
import type { ServerResponse } from "node:http";
import type { FastifyReply } from "fastify";
import { requestIdHeader } from "../../../http/request.ts";
import type { Backend } from "../types.ts";
import type { Attempt } from "./attempt.ts";

/** The backend that answered, `<node>/<name>`. */
const backendHeader = "x-quorumkit-backend";
/** The node of that backend. */
const nodeHeader = "x-quorumkit-node";

/** Where an answer came from and how long the gateway took, in milliseconds. */
interface AnswerOrigin {
  backend: Pick<Backend, "id" | "nodeId">;
  queueMilliseconds: number;
  gatewayMilliseconds: number;
}

/** The headers of an answer that a backend gave, for `writeHead`. */
export function answerHeaders(
  requestId: string,
  contentType: string,
  { backend, queueMilliseconds, gatewayMilliseconds }: AnswerOrigin,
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
    `queue;dur=${inWords(queueMilliseconds)}, gateway;dur=${inWords(gatewayMilliseconds)}`,
  ];
}

/** Begins an answer that fastify takes no further part in. @param length undefined where it goes out as it comes */
export function beginAnswer(
  reply: FastifyReply,
  status: number,
  headers: string[],
  length?: number | string,
): ServerResponse {
  // Proxies in front would collect a stream, to pass it on in lumps or to compress it.
  if (length === undefined) headers.push("x-accel-buffering", "no", "cache-control", "no-cache, no-transform");
  else headers.push("content-length", String(length));
  reply.hijack();
  const { raw } = reply;
  raw.writeHead(status, headers);
  return raw;
}

/** What may wait for a slow client: enough for most answers, so that the model seldom waits with it. */
const aheadBytes = 2 * 1024 * 1024;

/** Writes a part; while the client is far behind, nothing more is read from the backend either. */
export function passOn(raw: ServerResponse, chunk: Buffer, attempt: Pick<Attempt<never>, "pause" | "resume">): void {
  if (raw.write(chunk) || raw.writableLength < aheadBytes) return;
  attempt.pause();
  raw.once("drain", () => {
    attempt.resume();
  });
}

function inWords(milliseconds: number): string {
  return (Math.round(milliseconds * 1000) / 1000).toString();
}

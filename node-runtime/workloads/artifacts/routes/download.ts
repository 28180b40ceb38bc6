/** Sends a blob, with ranges and conditions. */
import type { OutgoingHttpHeaders, ServerResponse } from "node:http";
import type { FastifyReply, FastifyRequest } from "fastify";
import type { BlobRef, Content } from "../content.ts";
import { parseRange } from "../input/range.ts";
import { isAllowedHere, placementDenied } from "../placement.ts";
import type { ReadView } from "../read-view.ts";
import type { RouteDeps } from "./common.ts";

interface Download {
  readonly view: ReadView;
  readonly blob: BlobRef;
  /** Unquoted. */
  readonly etag: string;
  readonly headers: OutgoingHttpHeaders;
}

/** The content comes from users and shares its origin with the status page, so a browser must not run it. */
const inertHeaders = { "x-content-type-options": "nosniff", "content-security-policy": "sandbox; default-src 'none'" };

/** A failure after the first block closes the connection, so the client gets fewer bytes but no wrong ones. */
export async function sendBlob(
  { content, config, settings, metrics }: Omit<RouteDeps, "content"> & { content: Pick<Content, "getCached" | "read"> },
  request: FastifyRequest,
  reply: FastifyReply,
  { view, blob, ...download }: Download,
): Promise<void> {
  if (!isAllowedHere(config(), blob.class)) throw placementDenied(blob.class);
  const etag = `"${download.etag}"`;
  const { range: rangeHeader, "if-range": ifRange = etag, "if-none-match": ifNoneMatch } = request.headers;
  const respond = (status: number, headers?: OutgoingHttpHeaders): ServerResponse => {
    const common = { ...(reply.getHeaders() as OutgoingHttpHeaders), ...inertHeaders, etag, "accept-ranges": "bytes" };
    return reply.hijack().raw.writeHead(status, { ...common, ...download.headers, ...headers });
  };
  if (ifNoneMatch === "*" || ifNoneMatch?.includes(etag) === true) {
    respond(304).end();
    return;
  }
  const requested = request.method === "GET" && ifRange === etag ? parseRange(rangeHeader, blob.size) : undefined;
  const { start, end } = requested ?? { start: 0, end: blob.size };
  const begin = (): ServerResponse =>
    requested === undefined
      ? respond(200, { "content-length": blob.size })
      : respond(206, { "content-length": end - start, "content-range": `bytes ${start}-${end - 1}/${blob.size}` });
  const whole = request.method === "HEAD" || blob.size === 0 ? Buffer.alloc(0) : content.getCached(blob.digest);
  if (whole !== undefined) {
    const bytes = whole.subarray(start, end);
    metrics.transferred.download.inc(bytes.length);
    begin().end(bytes);
    return;
  }
  let response: ServerResponse | undefined;
  try {
    for await (const bytes of content.read(view, blob, { start, end })) {
      if (reply.sent && response === undefined) return;
      response ??= begin();
      if (!(await write(response, bytes, settings().idleTimeout))) return;
      metrics.transferred.download.inc(bytes.length);
    }
    response?.end();
  } catch (error) {
    if (response === undefined) throw error;
    request.log.error({ err: (error as Error).cause ?? error, digest: blob.digest }, "download aborted");
    response.destroy();
  }
}

/**
 * Waits until the socket has taken the bytes.
 * @returns false if the client has disconnected or stopped reading
 */
function write(response: ServerResponse, bytes: Buffer, idleTimeout: number): Promise<boolean> {
  if (response.destroyed) return Promise.resolve(false);
  return new Promise((resolve) => {
    const onTimeout = (): void => void response.destroy();
    const finish = (isWritten: boolean): void => {
      response.off("close", onClose).off("timeout", onTimeout).socket?.setTimeout(0);
      resolve(isWritten);
    };
    const onClose = (): void => {
      finish(false);
    };
    // A socket's timeout does not fire while a large write makes progress.
    response.setTimeout(idleTimeout, onTimeout).once("close", onClose);
    response.write(bytes, (error) => {
      finish(!error);
    });
  });
}

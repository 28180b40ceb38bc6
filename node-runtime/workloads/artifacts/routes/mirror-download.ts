/** Sends a blob that the cache lacks. */
import type { FastifyReply, FastifyRequest } from "fastify";
import type { Source } from "../mirror/mirror.ts";
import { classOfRepository } from "../placement.ts";
import { hasCode } from "../problems.ts";
import type { ReadView } from "../read-view.ts";
import type { RouteDeps } from "./common.ts";
import { sendBlob } from "./download.ts";

/** Only a whole blob is sent while it arrives, because a range would be complete before the digest is verified. */
export async function sendFromUpstream(
  deps: RouteDeps,
  request: FastifyRequest,
  reply: FastifyReply,
  { source, ...download }: { source: Source; view: ReadView; etag: string; headers: Record<string, string> },
): Promise<void> {
  const { mirror, config, settings } = deps;
  const digest = download.etag;
  const send = (size: number, read?: () => AsyncGenerator<Buffer, void>): Promise<void> => {
    const content = read === undefined ? deps.content : { getCached: () => undefined, read };
    const blob = { digest, size, class: classOfRepository(config(), source.name) };
    return sendBlob({ ...deps, content }, request, reply, { ...download, blob });
  };
  const declared = request.method === "HEAD" ? await mirror.measureBlob(source, digest) : undefined;
  if (declared !== undefined) return send(declared);
  const fill = await mirror.fillBlob(source, digest);
  const size = request.headers.range === undefined ? fill.size : undefined;
  try {
    await fill.admitted;
  } catch (error) {
    // The cache may already have moved the tag, so without this, it could serve neither image.
    if (size === undefined || !hasCode(error, "storage-quota-exceeded", "insufficient-storage", "body-too-large"))
      throw error;
    return send(size, () => mirror.relayBlob(source, digest, size));
  }
  if (size !== undefined && size > settings().blockSize) return send(size, () => fill.read(deps));
  return sendBlob(deps, request, reply, { ...download, blob: await fill.stored });
}

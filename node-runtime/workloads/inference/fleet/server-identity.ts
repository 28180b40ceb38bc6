/** Determines whether announcements of different nodes describe the same model server. */
import { isLoopback } from "@quorumkit/schema";
import type { AnnouncedBackend } from "../types.ts";

/** Returns whether a backend's URL means the same server on every node, which a loopback URL does not. */
export function hasSharedUrl({ via, url }: Pick<AnnouncedBackend, "via" | "url">): boolean {
  return via === "direct" || (URL.canParse(url) && !isLoopback(new URL(url).hostname));
}

/** Returns a key that is the same for all announcements of a server. */
export function getServerKey(backend: AnnouncedBackend): string {
  const { id, url } = backend;
  if (!hasSharedUrl(backend)) return id;
  // Another release may announce a URL that this one cannot parse.
  return `direct ${URL.canParse(url) ? new URL(url).href.replace(/\/+$/, "") : url}`;
}

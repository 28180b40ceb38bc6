/** The thread of the search index. */
import { workerData } from "node:worker_threads";
import type { JsonParts } from "../../../http/send-json.ts";
import { serve } from "../../../common/worker-rpc.ts";
import type { IndexSettings } from "../settings.ts";
import { LocalIndex } from "./local-index.ts";

const { directory, settings } = workerData as { directory: string; settings: IndexSettings };
function listMoved(method: string, result: unknown): ArrayBuffer[] {
  if (method !== "search" && method !== "list") return [];
  const parts = method === "list" ? (result as { documents: JsonParts }).documents : (result as JsonParts);
  return parts.flatMap((part) => (typeof part === "string" ? [] : [part.buffer as ArrayBuffer]));
}

serve(new LocalIndex(directory, settings), { repliesPerMessage: 4, listMoved });

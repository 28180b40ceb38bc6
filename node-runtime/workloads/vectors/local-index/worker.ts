/** The thread of the search index. */
import { workerData } from "node:worker_threads";
import type { JsonParts } from "../../../http/send-json.ts";
import { serve } from "../worker-rpc.ts";
import { LocalIndex } from "./local-index.ts";
import type { IndexSettings } from "./protocol.ts";

const { directory, settings } = workerData as { directory: string; settings: IndexSettings };
serve(new LocalIndex(directory, settings), (method, result) => {
  if (method !== "search" && method !== "list") return [];
  const parts = method === "list" ? (result as { documents: JsonParts }).documents : (result as JsonParts);
  return parts.flatMap((part) => (typeof part === "string" ? [] : [part.buffer as ArrayBuffer]));
});

/** The thread of the search index. */
import { workerData } from "node:worker_threads";
import { serve } from "../worker-rpc.ts";
import { LocalIndex } from "./local-index.ts";
import type { IndexSettings } from "./protocol.ts";

const { directory, settings } = workerData as { directory: string; settings: IndexSettings };
serve(new LocalIndex(directory, settings));

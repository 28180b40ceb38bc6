/** The thread that parses large write requests. */
import { serve } from "../../../common/worker-rpc.ts";
import { toBytes } from "../layout.ts";
import { type ParsedWrite, type ParseOptions, parseBatchPart, parseWrite } from "./documents.ts";

const api = {
  parse: (bytes: Uint8Array, options: ParseOptions): ParsedWrite => parseWrite(toBytes(bytes), options),
  parseBatchPart,
};

export type ParseApi = typeof api;
serve(api);

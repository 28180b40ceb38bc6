/** Chooses the format of a write request. The main thread and the parser's thread call the same functions. */
import { toBytes } from "../layout.ts";
import { pointFormat } from "../qdrant/point-format.ts";
import {
  nativeFormat,
  type ParsedItems,
  type ParsedWrite,
  type ParseOptions,
  parseBatchPart,
  parseWrite,
  type WriteFormat,
} from "./documents.ts";

function getFormat({ kind }: ParseOptions): WriteFormat {
  return kind === "points" ? pointFormat : nativeFormat;
}

export const parseApi = {
  parse: (body: Uint8Array, options: ParseOptions): ParsedWrite =>
    parseWrite(toBytes(body), options, getFormat(options)),
  parseBatchPart: (texts: readonly (Uint8Array | null)[], first: number, options: ParseOptions): ParsedItems =>
    parseBatchPart(texts, first, options, getFormat(options)),
};

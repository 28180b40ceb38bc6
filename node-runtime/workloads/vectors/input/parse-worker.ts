/** The thread that parses large write requests. */
import { ApiProblem } from "../../../http/problem.ts";
import { toBytes } from "../layout.ts";
import { serve } from "../worker-rpc.ts";
import { type ParsedWrite, type ParseOptions, parseWrite } from "./documents.ts";

/** An empty object or array takes 20 times more memory than its text, and running out of heap would end the process. */
const maxContainers = 4_000_000;

const api = {
  parse(bytes: Uint8Array, options: ParseOptions): ParsedWrite {
    const body = toBytes(bytes);
    let containers = 0;
    for (const bracket of ["{", "["].map((character) => character.charCodeAt(0))) {
      for (let at = body.indexOf(bracket); at !== -1; at = body.indexOf(bracket, at + 1)) {
        containers += 1;
        if (containers > maxContainers) {
          throw new ApiProblem("body-too-large", `body: has more than ${maxContainers} brackets; send smaller batches`);
        }
      }
    }
    return parseWrite(body, options);
  },
};

export type ParseApi = typeof api;
serve(api);

/** A worker whose file reads stall after 8 MiB, which holds a fetch in the middle of its transfer. */
import fs from "node:fs";
import { syncBuiltinESMExports } from "node:module";

const limitBytes = 8 * 1024 ** 2;
const read = fs.createReadStream;

async function* stalling(source: AsyncIterable<Buffer>) {
  let given = 0;
  for await (const chunk of source) {
    yield chunk;
    given += chunk.byteLength;
    if (given >= limitBytes) await new Promise<never>(() => undefined);
  }
}

Object.assign(fs, {
  createReadStream: (...parameters: Parameters<typeof read>) => stalling(read(...parameters) as AsyncIterable<Buffer>),
});
syncBuiltinESMExports();
await import("../worker/worker.ts");

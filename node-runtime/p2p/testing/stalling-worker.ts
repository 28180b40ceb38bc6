/** The worker on a disk that gives the first 8 MiB of a file and then nothing more: whoever fetches it is in the middle. */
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

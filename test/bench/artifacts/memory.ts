/** The resident memory of a node while one large file is streamed in and out. */
import { createCipheriv, createHash, randomBytes } from "node:crypto";
import { once } from "node:events";
import { type IncomingMessage, request } from "node:http";
import { pipeline } from "node:stream/promises";
import { readRssMegabytes } from "../measure.ts";
import type { Server } from "./servers.ts";

const mebibyte = 2 ** 20;

/** The peak in MiB during each quarter of the transfer. */
export type MemoryReport = Record<"push" | "pull", number[]>;

export async function measureMemory({ url, pid }: Server, gibibytes: number): Promise<MemoryReport> {
  const size = gibibytes * 1024 * mebibyte;
  const peaks: MemoryReport = { push: [0, 0, 0, 0], pull: [0, 0, 0, 0] };
  const hashes = { push: createHash("sha256"), pull: createHash("sha256") };
  const offsets = { push: 0, pull: 0 };
  const record = async (direction: "push" | "pull", chunk: Buffer): Promise<void> => {
    const offset = offsets[direction];
    offsets[direction] += chunk.length;
    hashes[direction].update(chunk);
    if (offset % (8 * mebibyte) >= chunk.length) return;
    const quarter = Math.floor((4 * offset) / size);
    peaks[direction][quarter] = Math.max(peaks[direction][quarter] ?? 0, await readRssMegabytes(pid));
  };
  async function* generate(): AsyncGenerator<Buffer> {
    // A keystream is incompressible, and faster to generate than random bytes.
    const cipher = createCipheriv("aes-128-ctr", randomBytes(16), randomBytes(16));
    const zeros = Buffer.alloc(mebibyte);
    while (offsets.push < size) {
      const chunk = cipher.update(zeros);
      await record("push", chunk);
      yield chunk;
    }
  }
  const send = async (method: string, body: AsyncIterable<Buffer> | Buffer[]): Promise<IncomingMessage> => {
    const sent = request(`${url}/api/v1/artifacts/bench/large`, { method, agent: false });
    const [[response]] = await Promise.all([
      once(sent, "response") as Promise<[IncomingMessage]>,
      pipeline(body, sent),
    ]);
    if ((response.statusCode ?? 500) >= 300) throw new Error(`${method}: ${(await response.toArray()).join("")}`);
    return response;
  };
  (await send("PUT", generate())).resume();
  for await (const chunk of await send("GET", [])) await record("pull", chunk as Buffer);
  if (hashes.push.digest("hex") !== hashes.pull.digest("hex")) throw new Error("the download differs from the upload");
  return peaks;
}

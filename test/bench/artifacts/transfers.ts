/** Pushes and pulls of 64 MiB, one at a time. curl is the client of every server. */
import { randomBytes } from "node:crypto";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { digestOf } from "../../artifacts/clients.ts";
import { run } from "../../support/command.ts";
import { temporaryFolder } from "../../support/temporary.ts";
import type { S3Server } from "../../support/versitygw.ts";
import { percentile } from "../measure.ts";
import { bucket, type Server } from "./servers.ts";

const mebibytes = 64;
const blobsPerRound = 3;
const roundCount = 5;

type Direction = "push" | "pull";

/** Returns the arguments of curl that push or pull a blob. */
type Target = Record<Direction, (digest: string) => Promise<string[]> | string[]>;

/** Medians of all rounds. The ratio is computed within each round. */
export type Comparison = Record<Direction, { node_mib_per_second: number; peer_mib_per_second: number; ratio: number }>;

/** Starts an upload, and returns the URL that completes it. */
export async function startUpload(url: string, digest: string): Promise<string> {
  const response = await fetch(`${url}/v2/bench/blobs/uploads/`, { method: "POST" });
  if (response.status !== 202) throw new Error(`POST ${response.url}: ${response.status} ${await response.text()}`);
  const location = new URL(response.headers.get("location") ?? "", url);
  location.searchParams.set("digest", digest);
  return location.href;
}

export function toRegistryTarget({ url }: Server): Target {
  return {
    push: async (digest) => ["--header", "Content-Type: application/octet-stream", await startUpload(url, digest)],
    pull: (digest) => [`${url}/v2/bench/blobs/${digest}`],
  };
}

/** One request per object. Like the node, the client signs the SHA-256 of the body. */
export function toBucketTarget({ url, owner }: S3Server): Target {
  const hex = (digest: string): string => digest.replace("sha256:", "");
  const sign = (digest: string, bodyDigest: string): string[] => [
    ...["--aws-sigv4", "aws:amz:us-east-1:s3", "--user", `${owner.accessKeyId}:${owner.secretAccessKey}`],
    ...["--header", `x-amz-content-sha256: ${hex(bodyDigest)}`, `${url}/${bucket}/direct/${hex(digest)}`],
  ];
  return { push: (digest) => sign(digest, digest), pull: (digest) => sign(digest, digestOf("")) };
}

/** Returns MiB per second. The time to start curl is left out. */
async function transfer(target: Target, direction: Direction, files: ReadonlyMap<string, string>): Promise<number> {
  const report = `%{time_total} %{size_${direction === "push" ? "upload" : "download"}}`;
  let seconds = 0;
  for (const [digest, file] of files) {
    const began = performance.now();
    const args = [...(await target[direction](digest)), ...(direction === "push" ? ["--upload-file", file] : [])];
    seconds += (performance.now() - began) / 1000;
    const output = await run("curl", ["-sS", "--fail", "--output", "/dev/null", "--write-out", report, ...args]);
    const [took = NaN, size] = output.split(" ").map(Number);
    if (size !== mebibytes * 2 ** 20) throw new Error(`the ${direction} of ${digest} transferred ${size} bytes`);
    seconds += took;
  }
  return (files.size * mebibytes) / seconds;
}

/** Each round pushes new random blobs to both servers, and pulls each blob once. */
export async function compareTransfers(node: Target, peer: Target): Promise<Comparison> {
  using folder = temporaryFolder();
  const rates: Record<Direction, { node: number; peer: number }[]> = { push: [], pull: [] };
  for (let round = 0; round <= roundCount; round += 1) {
    const files = new Map<string, string>();
    for (let index = 0; index < blobsPerRound; index += 1) {
      const [content, file] = [randomBytes(mebibytes * 2 ** 20), join(folder.path, String(index))];
      await writeFile(file, content, { flush: true });
      files.set(digestOf(content), file);
    }
    for (const direction of ["push", "pull"] as const) {
      const rate = { node: 0, peer: 0 };
      for (const side of round % 2 === 0 ? (["node", "peer"] as const) : (["peer", "node"] as const)) {
        rate[side] = await transfer({ node, peer }[side], direction, files);
      }
      // The first round is the warm-up.
      if (round > 0) rates[direction].push(rate);
    }
  }
  const summarize = (rounds: (typeof rates)[Direction]): Comparison[Direction] => {
    const median = (pick: (rate: (typeof rounds)[number]) => number): number => percentile(rounds.map(pick), 0.5);
    return {
      node_mib_per_second: Math.round(median((rate) => rate.node)),
      peer_mib_per_second: Math.round(median((rate) => rate.peer)),
      ratio: Number(median((rate) => rate.node / rate.peer).toFixed(2)),
    };
  };
  return { push: summarize(rates.push), pull: summarize(rates.pull) };
}

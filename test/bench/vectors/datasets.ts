/** The data of the vector benchmark. All vectors have unit length. */
import { existsSync } from "node:fs";
import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { seededVector } from "../../../node-runtime/workloads/vectors/testing/client.ts";
import { run } from "../../support/command.ts";
import { Random } from "../../support/random.ts";
import { cacheDirectory, ensureDebianPackages, providePython, publishDirectory } from "../../support/toolchain.ts";

/** Chroma and its dependencies, which include the packages of embed.py. */
export const requirements = join(import.meta.dirname, "chroma-requirements.txt");

export const batchSize = 2_000;
export const queryCount = 300;

export interface Dataset {
  readonly count: number;
  readonly dimension: number;
  /** Contains `count` vectors, then one more batch, and then the queries. */
  readonly values: Float32Array;
}

export function getVectors({ values, dimension }: Dataset, first: number, count: number): Float32Array[] {
  return Array.from({ length: count }, (_, at) => values.slice((first + at) * dimension, (first + at + 1) * dimension));
}

/** @param clusters the number of centers that the vectors lie around, or 0 for uniform data */
export function generateVectors(count: number, clusters: number, dimension = 128): Dataset {
  const centers = Array.from({ length: clusters }, (_, at) => seededVector(-1 - at, dimension));
  const random = new Random(1);
  const values = new Float32Array((count + batchSize + queryCount) * dimension);
  for (let offset = 0; offset < values.length; offset += dimension) {
    const center = centers[Math.floor(random.number() * clusters)];
    const sum = Array.from({ length: dimension }, (_, at) => random.number() - 0.5 + (center?.[at] ?? 0));
    const norm = Math.hypot(...sum);
    values.set(
      sum.map((value) => value / norm),
      offset,
    );
  }
  return { count, dimension, values };
}

/** Embeds example sentences of Princeton University's WordNet with all-MiniLM-L6-v2. */
export async function embedSentences(count: number): Promise<Dataset> {
  const total = count + batchSize + queryCount;
  const directory = join(cacheDirectory("datasets"), `wordnet-minilm-${total}`);
  if (!existsSync(directory)) {
    await ensureDebianPackages(["wordnet-base"]);
    const files = ["noun", "verb", "adj", "adv"].map((kind) => readFile(`/usr/share/wordnet/data.${kind}`, "utf8"));
    const examples = new Set((await Promise.all(files)).join("").match(/(?<=; ")[^"\n]{25,}(?=")/g));
    const random = new Random(1);
    const shuffled = Array.from(examples, (text) => ({ text, order: random.number() })).sort(
      (a, b) => a.order - b.order,
    );
    if (shuffled.length < total) throw new Error(`WordNet has only ${shuffled.length} example sentences`);
    await publishDirectory(directory, async (temporary) => {
      const input = join(temporary, "sentences.txt");
      const output = join(temporary, "vectors.f32");
      await writeFile(
        input,
        shuffled.slice(0, total).map(({ text }) => `${text}\n`),
      );
      const script = join(import.meta.dirname, "embed.py");
      await run(await providePython(requirements), [script, input, output], { timeout: 1_800_000 });
    });
  }
  const bytes = Uint8Array.from(await readFile(join(directory, "vectors.f32")));
  return { count, dimension: 384, values: new Float32Array(bytes.buffer) };
}

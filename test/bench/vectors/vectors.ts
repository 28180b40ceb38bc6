/** Vector search on one node and on three members, compared with usearch in this process, Chroma and Weaviate. */
import { exactSearch, Index, MetricKind, ScalarKind } from "usearch";
import { batchSize, type Dataset, embedSentences, generateVectors, getVectors, queryCount } from "./datasets.ts";
import type { SearchReport } from "./load.ts";
import { measureQdrantApi } from "./qdrant.ts";
import { measureScaleOut } from "./scale-out.ts";
import {
  graph,
  measureChroma,
  measureCluster,
  measureNode,
  measureReplicas,
  type Reports,
  type Trial,
} from "./targets.ts";

/** Above the required 0.98, because the other servers build slightly different graphs. */
const targetRecall = 0.99;
const widths = [16, 24, 32, 48, 64, 96, 128, 192, 256, 384, 512];

const node = (trial: Trial): Promise<Reports> => measureNode(trial, "none");
const half = (trial: Trial): Promise<Reports> => measureNode(trial, "bfloat16");
const binary = (trial: Trial): Promise<Reports> => measureNode(trial, "binary");
const allTargets = [node, half, binary, measureChroma, measureReplicas, measureCluster];
const clusterTargets = [measureReplicas, (trial: Trial): Promise<Reports> => measureCluster(trial, false)];

const runs: Record<string, { load: () => Dataset | Promise<Dataset>; targets: typeof allTargets }> = {
  clustered: { load: () => generateVectors(100_000, 200), targets: allTargets },
  sentences: { load: () => embedSentences(20_000), targets: allTargets },
  uniform: { load: () => generateVectors(20_000, 0), targets: [node, half, binary] },
  small: { load: () => generateVectors(30_000, 200), targets: [node, measureCluster] },
  node: { load: () => generateVectors(100_000, 200), targets: [node, half] },
  cluster: { load: () => generateVectors(100_000, 200), targets: clusterTargets },
  million: { load: () => generateVectors(1_000_000, 2_000), targets: [node] },
};

/** These have their own data. */
const separateRuns: Record<string, (program: string, seconds: number) => Promise<DatasetReport>> = {
  "scale-out": measureScaleOut,
  qdrant: measureQdrantApi,
};

interface DatasetReport {
  dataset: string;
  ef?: number;
  servers: Record<string, Record<string, number | null>>;
}

function createIndex(dataset: Dataset): Index {
  return new Index({
    dimensions: dataset.dimension,
    metric: MetricKind.IP,
    quantization: ScalarKind.F32,
    multi: false,
    connectivity: graph.m,
    expansion_add: graph.efConstruction,
    expansion_search: 1,
  });
}

/** Uses two threads. */
function measureParallelInserts(dataset: Dataset): Record<string, number> {
  const { count, dimension, values } = dataset;
  const index = createIndex(dataset);
  const began = performance.now();
  const before = process.cpuUsage();
  for (let first = 0; first < count; first += batchSize) {
    const keys = BigUint64Array.from({ length: batchSize }, (_, at) => BigInt(first + at));
    index.add(keys, values.slice(first * dimension, (first + batchSize) * dimension), 2);
  }
  const { user, system } = process.cpuUsage(before);
  return {
    ingested_per_second: (1000 * count) / (performance.now() - began),
    ingested_per_cpu_second: (1e6 * count) / (user + system),
  };
}

/** Finds the narrowest search that reaches the target recall. */
function measureUsearch({ dataset, queries, recallOf }: Omit<Trial, "ef">): { ef: number; report: SearchReport } {
  const index = createIndex(dataset);
  for (let key = 0; key < dataset.count; key += 1) index.add(BigInt(key), getVectors(dataset, key, 1), 1);
  const recallAt = (ef: number): number =>
    recallOf(queries.map((query) => Array.from(index.search(query, ef, 1).keys.subarray(0, 10), String)));
  const ef = widths.find((width) => recallAt(width) >= targetRecall) ?? Math.max(...widths);
  const before = process.cpuUsage();
  const rounds = 40;
  for (let round = 0; round < rounds; round += 1) for (const query of queries) index.search(query, ef, 1);
  const { user, system } = process.cpuUsage(before);
  const perCpuSecond = (rounds * queries.length * 1e6) / (user + system);
  return { ef, report: { recall: recallAt(ef), per_cpu_second: perCpuSecond, p95_ms: null } };
}

export async function measureVectors(names: string[], seconds: number, program: string): Promise<DatasetReport[]> {
  const selected = names
    .filter((name) => !(name in separateRuns))
    .map((name) => {
      const run = runs[name];
      if (run === undefined)
        throw new Error(`--datasets: ${name} is none of ${Object.keys({ ...runs, ...separateRuns }).join(", ")}`);
      return { name, ...run };
    });
  const reports: DatasetReport[] = [];
  for (const { name, load, targets } of selected) {
    const dataset = await load();
    const { count, dimension, values } = dataset;
    const queries = getVectors(dataset, count + batchSize, queryCount);
    const stored = values.slice(0, count * dimension);
    const truth = queries.map((query) =>
      Array.from(exactSearch(stored, query, dimension, 10, MetricKind.IP, 1).keys, String),
    );
    const recallOf = (found: string[][]): number =>
      found.flatMap((ids, at) => ids.filter((id) => truth[at]?.includes(id))).length / (10 * queryCount);
    const trial = { dataset, queries, seconds, program, recallOf };
    const { ef, report } = measureUsearch(trial);
    const servers: Reports = { usearch: { ...report, ...measureParallelInserts(dataset) } };
    for (const measure of targets) Object.assign(servers, await measure({ ...trial, ef }));
    reports.push({ dataset: `${name}, ${count} x ${dimension}`, ef, servers });
  }
  for (const [name, measure] of Object.entries(separateRuns)) {
    if (names.includes(name)) reports.push(await measure(program, seconds));
  }
  return reports;
}

export function describeVectors(reports: readonly DatasetReport[]): string {
  const comparisons = [
    ...["usearch", "Chroma", "Weaviate"].map((peer) => ["one node", peer]),
    ...["usearch", "Weaviate", "one node"].map((peer) => ["one node, bfloat16", peer]),
    ...["three replicas", "three members", "three members, consistency one"].map((server) => [server, "Weaviate"]),
    ["three members", "three members, consistency one"],
    ["one of five", "one of three"],
    ...["one node", "three members"].map((server) => [`${server}, Qdrant API`, server]),
  ];
  const units = {
    per_cpu_second: "searches per CPU second",
    ingested_per_second: "ingestion",
    ingested_per_cpu_second: "ingestion per CPU second",
    loaded_mib: "memory",
    index_mib: "index memory",
  };
  const lines = reports.flatMap(({ dataset, ef, servers }) => [
    `Vector search: ${dataset}${ef === undefined ? "" : `, ef ${ef}`}`,
    ...Object.entries(servers).map(([server, figures]) => {
      const measured = Object.entries(figures).flatMap(([name, value]) =>
        value === null ? [] : [`${name} ${Number(value.toPrecision(3))}`],
      );
      return `  ${server}: ${measured.join(", ")}`;
    }),
    ...comparisons.flatMap(([server = "", peer = ""]) =>
      Object.entries(units).flatMap(([figure, unit]) => {
        const ratio = (servers[server]?.[figure] ?? NaN) / (servers[peer]?.[figure] ?? NaN);
        return Number.isNaN(ratio) ? [] : [`  ${server} / ${peer}: ${ratio.toFixed(2)}x the ${unit}`];
      }),
    ),
  ]);
  return lines.join("\n");
}

/** Options for the `vectors` workload (system grape). */
import { z } from "zod";
import { duration } from "../../kit/duration.ts";
import { option, section } from "../../kit/option.ts";
import { size } from "../../kit/size.ts";

const cacheSize = () => size({ min: "1Mi", max: "1Ti" });

const cache = section(
  { title: "Vector caches", description: "Memory for what is read often. The parts together fit into the whole." },
  {
    size: option(cacheSize().default("2048Mi"), {
      description: "Memory for all caches of one node.",
      apply: "rolling",
    }),
    vectors: option(cacheSize().optional(), {
      description: "Part for vectors. Without it, half of the whole.",
      apply: "rolling",
      example: "2048Mi",
    }),
    metadata: option(cacheSize().optional(), {
      description: "Part for documents and their metadata. Without it, a quarter of the whole.",
      apply: "rolling",
      example: "1024Mi",
    }),
    queries: option(cacheSize().optional(), {
      description: "Part for results of queries. Without it, a quarter of the whole.",
      apply: "rolling",
      example: "1024Mi",
    }),
    queryResults: option(z.boolean().default(true), {
      description: "Keeps results of queries. A write to a collection drops the kept results of it.",
      apply: "hot",
    }),
    queryTtl: option(duration({ min: "1s", max: "24h" }).default("10m"), {
      description: "How long a kept result is used.",
      apply: "hot",
    }),
  },
);

const writes = section(
  { title: "Vector writes", description: "How documents are taken in." },
  {
    maxBatchSize: option(z.int().min(1).max(100_000).default(2_000), {
      description: "Documents that one request may carry.",
      unit: "documents",
      apply: "hot",
    }),
    batchSize: option(z.int().min(1).max(100_000).default(5_000), {
      description: "Documents, of all requests in flight, that are written to the engine together.",
      unit: "documents",
      apply: "hot",
    }),
    bufferSize: option(size({ min: "1Mi", max: "64Gi" }).default("512Mi"), {
      description: "Memory for documents that wait to be written; further writes wait.",
      apply: "rolling",
    }),
    maxConcurrent: option(z.int().min(1).max(1_024).default(16), {
      description: "Write batches worked on at the same time.",
      unit: "batches",
      apply: "hot",
    }),
  },
);

const shards = section(
  {
    title: "Shards",
    description: "Shards are numbered from 0 and spread evenly over the members; they are not assigned by hand.",
  },
  {
    count: option(z.int().min(1).max(1_024).default(16), {
      description: "Shards of a collection. A document's shard follows from its id, so a change moves data.",
      unit: "shards",
      apply: "migrate",
    }),
    sizeLimit: option(size({ min: "16Mi", max: "1Ti" }).default("1024Mi"), {
      description: "Size from which a shard counts as full: it is reported and an alert fires.",
      apply: "hot",
    }),
    compression: option(z.boolean().default(true), {
      description: "Compresses a shard's files when they are moved to another node or backed up.",
      apply: "hot",
    }),
  },
);

const hnsw = section(
  {
    title: "HNSW graph",
    description: "The graph that a search walks. More links and a wider search find more and cost more.",
  },
  {
    m: option(z.int().min(4).max(128).default(32), {
      description: "Links of a vector on every level of the graph. A change rebuilds the index.",
      unit: "links",
      apply: "migrate",
    }),
    efConstruction: option(z.int().min(8).max(4_096).default(400), {
      description: "Candidates looked at when a vector is added. A change rebuilds the index.",
      unit: "candidates",
      apply: "migrate",
    }),
    efSearch: option(z.int().min(1).max(4_096).default(128), {
      description: "Candidates looked at in a search.",
      unit: "candidates",
      apply: "hot",
    }),
  },
);

const index = section(
  { title: "Vector index", description: "How vectors are found." },
  {
    type: option(z.enum(["hnsw", "flat"]).default("hnsw"), {
      description:
        "How vectors are found: `hnsw` walks a graph and is fast, `flat` compares with every vector and is exact.",
      apply: "migrate",
    }),
    quantization: option(z.enum(["none", "binary", "product"]).default("none"), {
      description:
        "Shrinks vectors in memory: `binary` to one bit a dimension (made for 1000 dimensions and more), `product` to pq_segments bytes. Results are ranked again by the whole vectors.",
      apply: "migrate",
    }),
    pqSegments: option(z.int().min(1).max(4_096).default(8), {
      description: "Parts that product quantization cuts a vector into; they divide the dimension.",
      unit: "segments",
      apply: "migrate",
    }),
    rebuildThreshold: option(z.int().min(1_000).max(1_000_000_000).default(100_000), {
      description: "Deleted and replaced vectors after which the index is rebuilt in the background.",
      unit: "vectors",
      apply: "hot",
    }),
    constructionThreads: option(z.int().min(1).max(256).optional(), {
      description: "Threads that build the index; 1 builds it serially. Without it, one for each core, at most 8.",
      unit: "threads",
      apply: "rolling",
      example: 8,
    }),
    hnsw: hnsw.prefault({}),
  },
);

const search = section(
  { title: "Vector search", description: "How queries are worked on." },
  {
    threads: option(z.int().min(1).max(256).optional(), {
      description: "Threads that search. Without it, one for each core, at most 8.",
      unit: "threads",
      apply: "rolling",
      example: 8,
    }),
    timeout: option(duration({ min: "10ms", max: "10m" }).default("10s"), {
      description: "Time limit of a query.",
      apply: "hot",
    }),
    maxResults: option(z.int().min(1).max(10_000).default(1_000), {
      description: "Results that one query may ask for.",
      unit: "documents",
      apply: "hot",
    }),
  },
);

export const vectors = section(
  { title: "Vectors", description: "The workload of system grape: collections, documents and search.", planned: true },
  {
    dimension: option(z.int().min(1).max(65_535).default(1_536), {
      description: "Dimension of vectors in a collection that names none.",
      unit: "dimensions",
      apply: "migrate",
    }),
    distance: option(z.enum(["cosine", "dot", "l2"]).default("cosine"), {
      description: "Measure of nearness in a collection that names none.",
      apply: "migrate",
    }),
    maxDocuments: option(z.int().min(1).max(1_000_000_000).default(10_000_000), {
      description: "Documents that the cluster takes; a further one gets 507.",
      unit: "documents",
      apply: "hot",
    }),
    compression: option(z.boolean().default(true), {
      description: "Compresses documents at rest. A change applies to what is written from then on.",
      apply: "rolling",
    }),
    replicationFactor: option(z.int().min(1).max(7).optional(), {
      description: "Copies of every shard, each on another member. Without it 3, or as many as there are members.",
      unit: "copies",
      apply: "migrate",
      example: 3,
    }),
    readConsistency: option(z.enum(["one", "quorum", "all"]).default("quorum"), {
      description: "Copies that are asked for a document. `one` may answer with an older version.",
      apply: "hot",
    }),
    cache: cache.prefault({}),
    writes: writes.prefault({}),
    shards: shards.prefault({}),
    index: index.prefault({}),
    search: search.prefault({}),
  },
);

/** Options for the `vectors` workload (system grape). */
import { z } from "zod";
import { httpUrl } from "../../kit/address.ts";
import { duration } from "../../kit/duration.ts";
import { option, section } from "../../kit/option.ts";
import { size } from "../../kit/size.ts";

const cacheSize = () => size({ min: "1Mi", max: "1Ti" });

const cache = section(
  { title: "Vector caches", description: "The caches of one node. Together they must fit into `size`." },
  {
    size: option(cacheSize().default("2048Mi"), {
      description: "Upper limit for all caches together. It reserves no memory.",
      apply: "hot",
    }),
    vectors: option(cacheSize().optional(), {
      description: "Memory for cached vectors.",
      apply: "hot",
      example: "2048Mi",
      planned: "the HNSW graph keeps all of its vectors in memory",
    }),
    metadata: option(cacheSize().optional(), {
      description:
        "Memory for cached documents, metadata and keyword postings. The default is 32Mi, or a quarter of `size` if that is less.",
      apply: "hot",
      example: "1024Mi",
    }),
    queries: option(cacheSize().optional(), {
      description: "Memory for cached search results. The default is 32Mi, or a quarter of `size` if that is less.",
      apply: "hot",
      example: "1024Mi",
    }),
    queryResults: option(z.boolean().default(true), {
      description: "Caches search results. A write through any node invalidates the cached results of its collection.",
      apply: "hot",
    }),
    queryTtl: option(duration({ min: "1s", max: "24h" }).default("10m"), {
      description: "How long a cached result is used.",
      apply: "hot",
    }),
  },
);

const writes = section(
  { title: "Vector writes", description: "Limits for ingesting documents." },
  {
    maxBatchSize: option(z.int().min(1).max(100_000).default(2_000), {
      description: "Maximum number of documents in one request.",
      unit: "documents",
      apply: "hot",
    }),
    maxBody: option(size({ min: "1Mi", max: "256Mi" }).default("100Mi"), {
      description:
        "Maximum body size of a request that writes documents. It replaces `api.body_limit` and `load_balancer.max_body_size` for these requests.",
      apply: "rolling",
    }),
    batchSize: option(z.int().min(1).max(100_000).default(5_000), {
      description:
        "Maximum number of documents in one transaction. The store limits a transaction to 100 documents, so only lower values have an effect.",
      unit: "documents",
      apply: "hot",
    }),
    bufferSize: option(size({ min: "1Mi", max: "64Gi" }).default("512Mi"), {
      description:
        "Total body size of the write requests that a node processes at once. Further requests wait. The node uses at most an eighth of its memory limit for them.",
      apply: "hot",
    }),
    maxConcurrent: option(z.int().min(1).max(1_024).default(16), {
      description: "Batch requests that a node processes at once. Further batches wait.",
      unit: "batches",
      apply: "hot",
    }),
  },
);

const notSharded = "collections are not sharded, and every member has all documents";

const shards = section(
  { title: "Shards", description: "How collections are split between members.", planned: notSharded },
  {
    count: option(z.int().min(1).max(1_024).default(16), {
      description: "Shards of a collection. A document's ID determines its shard, so a change moves data.",
      unit: "shards",
      apply: "migrate",
    }),
    sizeLimit: option(size({ min: "16Mi", max: "1Ti" }).default("1024Mi"), {
      description: "Size at which a shard counts as full.",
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
    description: "The graph for approximate search. More links and more candidates raise both recall and cost.",
  },
  {
    m: option(z.int().min(4).max(128).default(32), {
      description: "Links per vector and graph level. A change rebuilds the graphs in the background.",
      unit: "links",
      apply: "hot",
    }),
    efConstruction: option(z.int().min(8).max(4_096).default(400), {
      description: "Candidates considered when a vector is added. A change rebuilds the graphs in the background.",
      unit: "candidates",
      apply: "hot",
    }),
    efSearch: option(z.int().min(1).max(4_096).default(128), {
      description: "Candidates considered in a search. A request can override it with `ef`.",
      unit: "candidates",
      apply: "hot",
    }),
  },
);

const index = section(
  { title: "Vector index", description: "The index that each node derives from the stored vectors." },
  {
    type: option(z.enum(["hnsw", "flat"]).default("hnsw"), {
      description:
        "The kind of index. `hnsw` searches a graph in memory, and is fast and approximate. `flat` reads every vector from disk, and is exact.",
      apply: "hot",
    }),
    quantization: option(z.enum(["none", "binary", "product"]).default("none"), {
      description:
        "Shrinks the vectors in memory. `binary` keeps one bit per dimension and rescores the results with the full vectors; it suits 1,000 dimensions or more. `product` is not supported by usearch and acts like `none`. A change rebuilds the graphs in the background.",
      apply: "hot",
    }),
    pqSegments: option(z.int().min(1).max(4_096).default(8), {
      description: "Segments per vector for product quantization. The number must divide the dimension.",
      unit: "segments",
      apply: "migrate",
      planned: "usearch has no product quantization",
    }),
    rebuildThreshold: option(z.int().min(1_000).max(1_000_000_000).default(100_000), {
      description: "Deleted and replaced vectors after which a collection's graph is rebuilt in the background.",
      unit: "vectors",
      apply: "hot",
    }),
    constructionThreads: option(z.int().min(1).max(256).optional(), {
      description: "Threads that build the index.",
      unit: "threads",
      apply: "rolling",
      example: 8,
      planned: "one thread builds it, because parallel inserts in usearch can leave vectors unreachable",
    }),
    hnsw: hnsw.prefault({}),
  },
);

const search = section(
  { title: "Vector search", description: "Limits for searches." },
  {
    threads: option(z.int().min(1).max(256).optional(), {
      description:
        "Maximum threads for concurrent graph searches. The default is the number of cores minus one, and at most 8.",
      unit: "threads",
      apply: "hot",
      example: 8,
    }),
    timeout: option(duration({ min: "10ms", max: "10m" }).default("10s"), {
      description: "Time limit of a search. `api.request_timeout` applies too.",
      apply: "hot",
    }),
    maxResults: option(z.int().min(1).max(10_000).default(1_000), {
      description: "Maximum of `offset` plus `top_k` in a search.",
      unit: "documents",
      apply: "hot",
    }),
  },
);

const embedding = section(
  {
    title: "Embedding",
    description:
      "An OpenAI-compatible endpoint that embeds documents and queries that have no vector. It receives their text.",
  },
  {
    url: option(httpUrl().optional(), {
      description: "Base URL of the endpoint, without `/embeddings`. If it is unset, text is searched by keyword only.",
      apply: "hot",
      example: "http://127.0.0.1:11434/v1",
    }),
    model: option(z.string().min(1).max(256).optional(), {
      description: "The model for new collections. A collection keeps the model that it was created with.",
      apply: "hot",
      example: "all-minilm",
    }),
    apiKey: option(
      z
        .string()
        .regex(/^[!-~]+$/, "printable ASCII characters without spaces")
        .optional(),
      { description: "Sent to the endpoint as a bearer token.", apply: "hot", secret: true },
    ),
    caCertificate: option(
      z
        .string()
        .regex(/-----BEGIN CERTIFICATE-----/, "a certificate in PEM format")
        .optional(),
      {
        description: "The CA certificate (PEM) of an https endpoint with a private CA.",
        apply: "hot",
        example: "-----BEGIN CERTIFICATE-----…",
      },
    ),
    batchSize: option(z.int().min(1).max(2_048).default(32), {
      description: "Maximum number of texts in one request to the endpoint.",
      unit: "documents",
      apply: "hot",
    }),
    timeout: option(duration({ min: "100ms", max: "10m" }).default("1m"), {
      description: "Time limit of one request to the endpoint.",
      apply: "hot",
    }),
  },
);

export const vectors = section(
  { title: "Vectors", description: "The workload of system grape: collections, documents and search." },
  {
    dimension: option(z.int().min(1).max(65_535).default(1_536), {
      description:
        "Dimension of a new collection that specifies none and has no embedding model. Existing collections keep theirs.",
      unit: "dimensions",
      apply: "hot",
    }),
    distance: option(z.enum(["cosine", "dot", "l2"]).default("cosine"), {
      description: "Distance metric of a new collection that specifies none. Existing collections keep theirs.",
      apply: "hot",
    }),
    maxDocuments: option(z.int().min(1).max(1_000_000_000).default(10_000_000), {
      description: "Maximum number of documents in all collections together. Further documents get 507.",
      unit: "documents",
      apply: "hot",
    }),
    maxCollections: option(z.int().min(1).max(10_000).default(1_000), {
      description: "Maximum number of collections. For many tenants, use one collection and a metadata filter.",
      unit: "collections",
      apply: "hot",
    }),
    compression: option(z.boolean().default(true), {
      description: "Compresses content of 1 KiB or more with zstd. A change applies to later writes.",
      apply: "hot",
    }),
    replicationFactor: option(z.int().min(1).max(7).optional(), {
      description: "Replicas of each shard, each on a different member.",
      unit: "copies",
      apply: "migrate",
      example: 3,
      planned: notSharded,
    }),
    readConsistency: option(z.enum(["one", "quorum", "all"]).default("quorum"), {
      description:
        "Default consistency of reads and searches. `quorum` and `all` see every acknowledged write. `one` uses the node's own data, which may be stale, and works without a quorum.",
      apply: "hot",
    }),
    cache: cache.prefault({}),
    writes: writes.prefault({}),
    shards: shards.prefault({}),
    index: index.prefault({}),
    search: search.prefault({}),
    embedding: embedding.prefault({}),
  },
);

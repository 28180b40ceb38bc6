/** Options for the `vectors` workload (system grape). */
import * as z from "zod";
import { httpUrl } from "../../kit/address.ts";
import { duration } from "../../kit/duration.ts";
import { option, section } from "../../kit/option.ts";
import { size } from "../../kit/size.ts";
import { absolutePath, pemCertificate } from "../../kit/string-formats.ts";
import { matching } from "../../kit/matching.ts";
import { deletes, hides, locksOut, warns, weakens } from "../../kit/impact.ts";
import { changed, lowered, redirected, removed, replaced, sizeLowered, when } from "../../kit/triggers.ts";

const cacheSize = () => size({ min: "1Mi", max: "1Ti" });

const cache = section(
  { title: "Vector caches", description: "The caches of one node. Together they must fit into `size`." },
  {
    size: option(cacheSize().default("2048Mi"), {
      description: "Upper limit for all caches together. It reserves no memory.",
      apply: "hot",
      impact: "none",
    }),
    vectors: option(cacheSize().optional(), {
      description: "Memory for cached vectors.",
      apply: "hot",
      impact: "none",
      example: "2048Mi",
      retired: {
        reason: "the HNSW graph keeps all of its vectors in memory",
        replacement: "vectors.index.quantization: binary, or vectors.index.type: flat",
      },
    }),
    metadata: option(cacheSize().optional(), {
      description:
        "Memory for cached documents, metadata and keyword postings. The default is 32Mi, but at most a quarter of `size` and what the other cache leaves of it.",
      apply: "hot",
      impact: "none",
      example: "1024Mi",
    }),
    queries: option(cacheSize().optional(), {
      description:
        "Memory for cached search results. The default is 32Mi, but at most a quarter of `size` and what the other cache leaves of it.",
      apply: "hot",
      impact: "none",
      example: "1024Mi",
    }),
    queryResults: option(z.boolean().default(true), {
      description:
        "Caches search results. A write invalidates the cached results of its collection. Results from Weaviate are not cached, because a replica can catch up without a write.",
      apply: "hot",
      impact: "none",
    }),
    queryTtl: option(duration({ min: "1s", max: "24h" }).default("10m"), {
      description: "How long a cached search result is served.",
      apply: "hot",
      impact: "none",
    }),
  },
);

const writes = section(
  { title: "Vector writes", description: "Limits for ingesting documents." },
  {
    maxBatchSize: option(z.int().min(1).max(100_000).default(2_000), {
      description:
        "Maximum number of documents in one request of the native API. An upsert of the Qdrant API can have 100,000.",
      unit: "documents",
      apply: "hot",
      impact: locksOut(lowered, "clients that send larger batches"),
    }),
    maxBody: option(size({ min: "1Mi", max: "256Mi" }).default("100Mi"), {
      description:
        "Maximum body size of a request that writes documents. It replaces `api.body_limit` and `load_balancer.max_body_size` for these requests.",
      apply: "rolling",
      impact: locksOut(sizeLowered, "clients that send larger requests"),
    }),
    batchSize: option(z.int().min(1).max(100_000).default(5_000), {
      description:
        "Maximum number of documents in one transaction. The store limits a transaction to 100 documents, so only lower values have an effect.",
      unit: "documents",
      apply: "hot",
      impact: "none",
    }),
    bufferSize: option(size({ min: "1Mi", max: "64Gi" }).default("512Mi"), {
      description:
        "Total body size of the write requests that a node processes at once. Further requests wait. The node uses at most an eighth of its memory limit for them.",
      apply: "hot",
      impact: "none",
    }),
    maxConcurrent: option(z.int().min(1).max(1_024).default(16), {
      description: "Batch requests that a node processes at once. Further batches wait.",
      unit: "batches",
      apply: "hot",
      impact: "none",
    }),
  },
);

const shards = section(
  {
    title: "Shards",
    description: "How Weaviate splits collections between members. A single node has one shard per collection.",
  },
  {
    count: option(z.int().min(1).max(1_024).default(1), {
      description:
        "Shards of a new collection. Existing collections keep theirs. Every search queries all shards. If there will be more members than replicas, set it to the number of members, so that a collection spreads over all of them.",
      unit: "shards",
      apply: "hot",
      impact: "none",
    }),
    sizeLimit: option(size({ min: "16Mi", max: "1Ti" }).default("1024Mi"), {
      description: "Size at which a shard counts as full.",
      apply: "hot",
      impact: "none",
      retired: {
        reason: "shards are never split, and only the memory and disk limits apply",
        replacement: "vectors.shards.count",
      },
    }),
    compression: option(z.boolean().default(true), {
      description: "Compresses a shard's files when they are moved to another node or backed up.",
      apply: "hot",
      impact: "none",
      retired: { reason: "Weaviate moves shards uncompressed, and backups are always compressed" },
    }),
  },
);

export const noProductQuantization =
  "usearch has no product quantization, and Weaviate blocks writes while it trains one";

const hnsw = section(
  {
    title: "HNSW graph",
    description: "The graph for approximate search. More links and more candidates raise both recall and cost.",
  },
  {
    m: option(z.int().min(4).max(128).default(32), {
      description: "Links per vector and graph level.",
      unit: "links",
      apply: "hot",
      impact: "none",
    }),
    efConstruction: option(z.int().min(8).max(4_096).default(400), {
      description: "Candidates considered when a vector is added.",
      unit: "candidates",
      apply: "hot",
      impact: "none",
    }),
    efSearch: option(z.int().min(1).max(4_096).default(128), {
      description:
        "Candidates considered in a search. A request can override it with `ef`; on Weaviate, it can only raise it.",
      unit: "candidates",
      apply: "hot",
      impact: "none",
    }),
  },
);

const index = section(
  {
    title: "Vector index",
    description:
      "The index of the vectors. If `type`, `quantization`, `hnsw.m` or `hnsw.ef_construction` changes, all collections are rebuilt in the background, one at a time. On Weaviate, the old and the new graph must fit into memory together.",
  },
  {
    type: option(z.enum(["hnsw", "flat"]).default("hnsw"), {
      description:
        "The kind of index. `hnsw` searches a graph in memory, and is fast and approximate. `flat` reads every vector from disk, and is exact.",
      apply: "hot",
      impact: "none",
    }),
    quantization: option(z.enum(["none", "bfloat16", "binary", "product"]).default("none"), {
      description:
        "Shrinks the vectors in memory. `bfloat16` halves them with nearly the same recall, but not on Weaviate. `binary` keeps one bit per dimension, and suits 1,000 dimensions or more. Both rescore the results with the full vectors. `product` acts like `none`.",
      apply: "hot",
      impact: "none",
    }),
    pqSegments: option(z.int().min(1).max(4_096).default(8), {
      description: "Segments per vector for product quantization. The number must divide the dimension.",
      unit: "segments",
      apply: "migrate",
      impact: "none",
      retired: { reason: noProductQuantization, replacement: "vectors.index.quantization: binary" },
    }),
    rebuildThreshold: option(z.int().min(1_000).max(1_000_000_000).default(100_000), {
      description:
        "Deleted and replaced vectors after which a collection's graph is rebuilt in the background. Weaviate cleans up continuously instead.",
      unit: "vectors",
      apply: "hot",
      impact: "none",
    }),
    constructionThreads: option(z.int().min(1).max(256).optional(), {
      description:
        "Threads that build a graph. The default is the number of cores, and at most 8. Weaviate uses all cores.",
      unit: "threads",
      apply: "hot",
      impact: "none",
      example: 8,
    }),
    hnsw: hnsw.prefault({}),
  },
);

const search = section(
  { title: "Vector search", description: "Limits for searches." },
  {
    threads: option(z.int().min(1).max(256).optional(), {
      description:
        "Maximum threads for concurrent graph searches. The default is the number of cores minus one, and at most 8. Weaviate uses all cores.",
      unit: "threads",
      apply: "hot",
      impact: "none",
      example: 8,
    }),
    timeout: option(duration({ min: "10ms", max: "10m" }).default("10s"), {
      description: "Timeout of a search. `api.request_timeout` applies too.",
      apply: "hot",
      impact: locksOut(lowered, "clients whose requests take longer"),
    }),
    maxResults: option(z.int().min(1).max(10_000).default(10_000), {
      description: "Maximum of `offset` plus `top_k` in a search.",
      unit: "documents",
      apply: "hot",
      impact: locksOut(lowered, "clients that request more results"),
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
      description:
        "Base URL of the embedding endpoint, without `/embeddings`. If unset, text is searched by keyword only.",
      apply: "hot",
      impact: [
        locksOut(removed, "clients that send text without a vector"),
        warns(redirected, "makes the existing collections unusable by text unless the endpoint has the same model"),
      ],
      example: "http://127.0.0.1:11434/v1",
    }),
    model: option(z.string().min(1).max(256).optional(), {
      description:
        "Embedding model. A collection keeps the model that it was created with, and rejects text without a vector while this option names a different one.",
      apply: "hot",
      impact: locksOut(replaced, "clients that search or write the existing collections by text"),
      example: "all-minilm",
    }),
    apiKey: option(matching(/^[!-~]+$/, "printable ASCII characters without spaces").optional(), {
      description: "API key that is sent to the embedding endpoint as a bearer token.",
      apply: "hot",
      impact: locksOut(removed, "clients that send text without a vector"),
      secret: true,
    }),
    caCertificate: option(pemCertificate().optional(), {
      description: "The CA certificate (PEM) of an https endpoint with a private CA.",
      apply: "hot",
      impact: locksOut(removed, "clients that send text without a vector"),
      example: "-----BEGIN CERTIFICATE-----…",
    }),
    batchSize: option(z.int().min(1).max(2_048).default(32), {
      description: "Maximum number of texts in one request to the endpoint.",
      unit: "documents",
      apply: "hot",
      impact: "none",
    }),
    timeout: option(duration({ min: "100ms", max: "10m" }).default("1m"), {
      description:
        "Timeout of one request to the embedding endpoint. A request that gets 429 or 5xx is retried up to four times.",
      apply: "hot",
      impact: locksOut(lowered, "clients whose requests take longer"),
    }),
  },
);

const weaviate = section(
  {
    title: "Weaviate",
    description:
      "The engine that stores and indexes the documents of a cluster. Each member runs it as a child process.",
  },
  {
    enabled: option(z.boolean().default(true), {
      description:
        "Uses Weaviate if the members run their own etcd and the cluster is not stretched across regions. Otherwise all documents stay in etcd, and every node indexes them with usearch.",
      apply: "migrate",
      impact: hides(changed, "the documents in the old engine"),
    }),
    binary: option(absolutePath().optional(), {
      description:
        "Path of the Weaviate executable. Defaults to QUORUMKIT_WEAVIATE, then to `weaviate` on the PATH. The node image contains it, and `pulumi up` provides it for local processes.",
      apply: "rolling",
      impact: "none",
      example: "/usr/local/bin/weaviate",
    }),
    port: option(z.int().min(1).max(65_532).default(8380), {
      description: "The first of Weaviate's four consecutive ports: HTTP, gRPC, gossip and replication.",
      apply: "rolling",
      impact: "none",
    }),
    raftPort: option(z.int().min(1).max(65_534).default(8300), {
      description: "The first of two consecutive ports for Weaviate's Raft. All members must use the same ports.",
      apply: "restart",
      impact: "none",
    }),
    startTimeout: option(duration({ min: "1s", max: "1h" }).default("5m"), {
      description:
        "How long Weaviate may take to accept connections after it starts. Loading the shards afterwards has no time limit.",
      apply: "rolling",
      impact: "none",
    }),
    offloadAfter: option(duration({ min: "1s", max: "10m" }).default("1m"), {
      description:
        "How long etcd keeps its copy of a written document. Weaviate does not fsync writes, so a value below the 35 seconds in which Linux flushes them risks data loss in a power failure.",
      apply: "hot",
      impact: weakens(lowered, "durability in a power failure"),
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
      impact: locksOut(changed, "clients that create collections with the default dimension"),
    }),
    distance: option(z.enum(["cosine", "dot", "l2"]).default("cosine"), {
      description: "Distance metric of a new collection that specifies none. Existing collections keep theirs.",
      apply: "hot",
      impact: "none",
    }),
    maxDocuments: option(z.int().min(1).max(1_000_000_000).default(10_000_000), {
      description: "Maximum number of documents in all collections together. Further documents get 507.",
      unit: "documents",
      apply: "hot",
      impact: locksOut(lowered, "writers once the limit is reached"),
    }),
    maxCollections: option(z.int().min(1).max(10_000).default(1_000), {
      description: "Maximum number of collections. For many tenants, use one collection and API keys with a filter.",
      unit: "collections",
      apply: "hot",
      impact: locksOut(lowered, "clients that create collections beyond the limit"),
    }),
    compression: option(z.boolean().default(true), {
      description: "Compresses content of 1 KiB or more with zstd. A change applies to later writes.",
      apply: "hot",
      impact: "none",
    }),
    replicationFactor: option(z.int().min(1).max(7).optional(), {
      description:
        "Replicas of each shard in Weaviate, each on a different member. The default is 3, or the number of members if that is less. Writes need a majority of the replicas, so 2 tolerates no failure. After a change, replicas are added or removed in the background.",
      unit: "copies",
      apply: "hot",
      impact: [deletes(lowered, "replicas of each shard"), weakens(lowered, "redundancy")],
      example: 3,
    }),
    readConsistency: option(z.enum(["one", "quorum", "all"]).default("quorum"), {
      description:
        "Default consistency of reads and searches. `quorum` and `all` see every acknowledged write, with the exceptions in docs/grape.md. `one` uses the node's own data, which may be stale, and works without a quorum.",
      apply: "hot",
      impact: weakens(
        when("set to `one`", ({ after }) => after === "one"),
        "the consistency of reads",
      ),
    }),
    cache: cache.prefault({}),
    writes: writes.prefault({}),
    shards: shards.prefault({}),
    index: index.prefault({}),
    search: search.prefault({}),
    embedding: embedding.prefault({}),
    weaviate: weaviate.prefault({}),
  },
);

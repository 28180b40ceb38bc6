/** Requests that the generator cannot derive: their cost depends on stored data, on several fields, or on another format. */
import { repeat } from "../bench/growth-node.ts";
import type { Send } from "../openapi/examples.ts";
import type { Random } from "../support/random.ts";
import { type Case, fillers, type HttpRequest } from "./generator.ts";
import { foreignLayer, mebibyte, type System } from "./systems.ts";

const times = <Item>(length: number, create: (at: number) => Item): Item[] =>
  Array.from({ length }, (_, at) => create(at));

function fixed(operation: string, what: string, createBody?: () => unknown, more: Partial<HttpRequest> = {}): Case {
  const [method = "", path = ""] = operation.split(" ");
  const build = (): HttpRequest => {
    const body = createBody?.();
    return { method, path, body: typeof body === "string" ? body : JSON.stringify(body), ...more };
  };
  return { name: `${operation.split("?")[0]}: ${what}`, maxBytes: 0, build };
}

const fill = (kind: string, bytes: number): string => fillers[kind]?.(bytes - 1_000) ?? "";

async function prepareTasks(send: Send): Promise<Case[]> {
  const payload = times(130_000, () => 1);
  await repeat(1_000, 4, () => send("POST", "/api/tasks", { type: "large", payload }));
  await repeat(200, 4, (at) => send("PUT", `/api/v1/kv/large/${at}`, payload));
  return [
    fixed("GET /api/tasks?limit=1000", "1,000 tasks of 256 KiB"),
    fixed("GET /api/tasks?label=a=b", "a filter that rejects 1,000 tasks of 256 KiB"),
    fixed("POST /api/tasks/batch", "1,000 tasks with idempotency keys", () => ({
      tasks: times(1_000, (at) => ({ type: `type-${at}`, idempotency_key: "k", payload: "x".repeat(900) })),
    })),
    fixed("GET /api/v1/kv?limit=1000&prefix=large/", "values of 256 KiB"),
    fixed("POST /api/tasks/claim", "100 tasks of 256 KiB", () => ({ worker_id: "w", types: ["large"], limit: 100 })),
    fixed(
      "POST /api/tasks/claim",
      "1 MiB of invalid types",
      () => `{"worker_id":"w","types":${fill("numbers", mebibyte)}}`,
    ),
  ];
}

function prepareInference(): Promise<Case[]> {
  const part = (name: string, value: string): string =>
    `--b\r\nContent-Disposition: form-data; name=${name}\r\n\r\n${value}\r\n`;
  const form = (what: string, createParts: () => string): Case =>
    fixed("POST /v1/audio/transcriptions", what, () => `${part('"model"', "tiny")}${createParts()}--b--\r\n`, {
      contentType: "multipart/form-data; boundary=b",
    });
  return Promise.resolve([
    form("a form with 600,000 parts", () => part('"a"', "").repeat(600_000)),
    form("a file of 31 MiB", () => part('"file"; filename="a"', "a".repeat(31 * mebibyte))),
    form("a form field of 31 MiB", () => part('"prompt"', "\n".repeat(31 * mebibyte))),
    form("a field name of 31 MiB", () => part(`"${"a".repeat(31 * mebibyte)}"`, "")),
    fixed(
      "POST /api/chat",
      "32 MiB of empty messages",
      () => `{"model":"tiny","messages":${fill("empty objects", 32 * mebibyte)}}`,
    ),
  ]);
}

async function prepareVectors(send: Send, random: Random): Promise<Case[]> {
  const batchPath = "/api/v1/documents/batch";
  const createVector = (length: number): number[] => times(length, () => random.number() - 0.5);
  const words = times(64, (at) => `word${at}`).join(" ");
  const createText = (bytes: number): string =>
    times(bytes / 5, () => (50_000 + random.below(20_000)).toString(36)).join(" ");
  for (const [name, dimension] of Object.entries({ groups: 4, wide: 3_072, long: 4, written: 2_400 }))
    await send("POST", "/api/v1/collections", { name, dimension });
  const load = (collection: string, batches: number, size: number, create: (at: number) => object): Promise<void> =>
    repeat(batches, 1, (batch) =>
      send("POST", batchPath, { collection, documents: times(size, (at) => create(batch * size + at)) }),
    );
  await load("groups", 30, 1_000, (at) => ({
    content: words,
    vector: createVector(4),
    metadata: { group: `g${at % 5_000}`, at },
  }));
  await load("wide", 10, 100, () => ({ vector: createVector(3_072) }));
  await load("long", 12, 10, () => ({ content: `word ${"-".repeat(520_000)}` }));

  const search = (what: string, body: object): Case =>
    fixed("POST /api/v1/search", what, () => ({ collection: "groups", ...body }));
  const batch = (what: string, count: number, create: () => object): Case =>
    fixed(`POST ${batchPath}`, what, () => ({ collection: "written", documents: times(count, create) }));
  const conditions = { $and: [...times(99, (at) => ({ at: { $gt: at } })), { group: { $exists: false } }] };
  return [
    search("keywords and 1,000 groups", {
      query: "word1 word2",
      filter: { group: { $in: times(1_000, (at) => `g${at}`) } },
    }),
    search("64 keywords that all 30,000 documents have", { query: words, top_k: 1_000 }),
    search("100 conditions on 30,000 documents", { vector: createVector(4), filter: conditions }),
    search("1,000 results with 3,072 dimensions", {
      collection: "wide",
      vector: createVector(3_072),
      top_k: 1_000,
      include_vector: true,
    }),
    fixed("GET /api/v1/documents?collection=long&limit=1000", "a page of 60 MiB"),
    fixed("POST /api/v1/documents/delete", "1 MiB of invalid IDs", () => `{"ids":${fill("numbers", mebibyte)}}`),
    fixed(
      "POST /api/v1/documents",
      "512 KiB of combining marks",
      () => `{"content":${fill("combining marks", mebibyte / 2)}}`,
    ),
    fixed(`POST ${batchPath}`, "100 MiB of keys", () => `{"documents":[${fill("many keys", 100 * mebibyte)}]}`),
    batch("10 documents with 4,000 numbers", 10, () => ({
      content: "a",
      metadata: { a: times(4_000, () => random.below(1e9)) },
    })),
    batch("2,000 vectors, 93 MiB", 2_000, () => ({ vector: createVector(2_400) })),
    batch("2,000 texts, 95 MiB", 2_000, () => ({ content: createText(50_000) })),
    ...listQdrantCases(createVector),
  ];
}

/** No OpenAPI document of ours has these routes. */
function listQdrantCases(createVector: (length: number) => number[]): Case[] {
  const post = (name: string, path: string, what: string, body: () => unknown): Case =>
    fixed(`POST /collections/${name}/points/${path}`, what, body);
  const upsert = (what: string, body: () => unknown): Case => fixed("PUT /collections/written/points", what, body);
  const mmr = () => ({ query: { nearest: createVector(3_072), mmr: {} }, limit: 1_000, with_vector: true });
  const empty = { must: times(100, (at) => ({ is_empty: { key: `field${at}` } })) };
  const numbers = (bytes: number) => `[${2n ** 60n},${fill("numbers", bytes).slice(1)}`;
  return [
    post("long", "scroll", "60 MiB", () => ({ limit: 999_999_999 })),
    post("long", "query", "60 MiB", () => ({ limit: 1_000, with_payload: true })),
    post("wide", "query", "MMR of 1,000 vectors with 3,072 dimensions", mmr),
    post("groups", "query/batch", "100 searches with 1,000 results", () => ({
      searches: times(100, () => ({ query: createVector(4), limit: 1_000, with_payload: true })),
    })),
    post("groups", "count", "100 conditions without an index", () => ({ filter: empty })),
    post("groups", "count", "1 MiB of conditions", () => `{"filter":{"must":${fill("empty objects", mebibyte)}}}`),
    post("groups", "delete", "1 MiB of IDs, one with 64 bits", () => `{"points":${numbers(mebibyte)}}`),
    upsert("8 MiB of IDs", () => `{"batch":{"ids":${numbers(4 * mebibyte)},"vectors":${numbers(4 * mebibyte)}}}`),
    upsert("2,000 points, 93 MiB", () => ({ points: times(2_000, (id) => ({ id, vector: createVector(2_400) })) })),
  ];
}

function prepareArtifacts(): Promise<Case[]> {
  const layers = times(4_096, (at) => ({ ...foreignLayer, digest: `sha256:${String(at).padStart(64, "0")}` }));
  return Promise.resolve([
    fixed("PUT /v2/a/manifests/t", "4,096 layers", () => ({ schemaVersion: 2, layers })),
    fixed("PUT /v2/a/manifests/t", "4 MiB of empty layers", () => `{"layers":${fill("empty objects", 4 * mebibyte)}}`),
  ]);
}

/** Each function stores the data that its cases need. */
export const prepareKnownCases: Record<System, (send: Send, random: Random) => Promise<Case[]>> = {
  coordinator: prepareTasks,
  ollamamax: prepareInference,
  grape: prepareVectors,
  maif: prepareArtifacts,
};

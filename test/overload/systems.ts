/** The four systems as subjects of the generator. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { request as httpRequest } from "node:http";
import type { TestContext } from "node:test";
import { openApiFile } from "../../toolchain/release/codegen/write-openapi.ts";
import * as data from "../openapi/examples.ts";
import { type Examples, listOperations, type OpenApiDocument } from "../openapi/schemathesis.ts";
import { MockOllama } from "../support/mock-ollama/server.ts";
import type { Random } from "../support/random.ts";
import { type Case, generateCases, type HttpRequest, type Operation } from "./generator.ts";

export const systems = ["coordinator", "ollamamax", "grape", "maif"] as const;
export type System = (typeof systems)[number];

export const mebibyte = 1024 * 1024;

export interface HttpResponse {
  /** 0 if the connection broke. */
  status: number;
  bytes: number;
  /** Only the first MiB. */
  text: string;
}

/** Unlike `fetch`, it returns a response that arrives before the whole body has been sent. */
export function send(url: string, { method, path, body, contentType }: HttpRequest): Promise<HttpResponse> {
  const headers = body && {
    "content-type": contentType ?? "application/json",
    "content-length": Buffer.byteLength(body),
  };
  return new Promise((resolve) => {
    const result = { status: 0, bytes: 0, text: "" };
    const request = httpRequest(url + path, {
      method,
      headers: { connection: "keep-alive", ...(headers || {}) },
      agent: false,
    });
    request.on("response", (response) => {
      result.status = response.statusCode ?? 0;
      response.on("data", (chunk: Buffer) => {
        if ((result.bytes += chunk.length) <= mebibyte) result.text += chunk.toString();
        if (path.includes("watch")) request.destroy();
      });
      response.on("close", () => request.destroy()).on("error", () => undefined);
    });
    request.on("error", () => undefined);
    request.on("close", () => {
      resolve(result);
    });
    request.end(body);
  });
}

export function createSend(url: string): data.Send {
  return async <Body>(method: string, path: string, body?: unknown) => {
    const content = typeof body === "string" ? { body, contentType: "text/plain" } : { body: JSON.stringify(body) };
    const { status, text } = await send(url, { method, path, ...content });
    assert.ok(status >= 200 && status < 300, `${method} ${path}: ${status} ${text}`);
    return JSON.parse(text || "null") as Body;
  };
}

export async function configure(
  t: Pick<TestContext, "after">,
  system: System,
): Promise<Record<string, Record<string, unknown> | string>> {
  if (system === "grape") return { system, vectors: { dimension: data.vector.length } };
  if (system !== "ollamamax") return { system };
  const mock = await MockOllama.start({ models: data.models.map((name) => ({ name })) });
  t.after(() => mock.refuse());
  return { system, inference: { backends: [{ name: "mock", url: mock.url }] } };
}

const descriptor = { properties: { mediaType: { type: "string" }, urls: {}, annotations: {} } };
const manifest = {
  properties: { config: descriptor, layers: { type: "array", items: descriptor }, manifests: {}, annotations: {} },
};

/** The OpenAPI document omits the registry API. */
const registry: Record<string, Operation> = {
  "PUT /v2/{name}/manifests/{tag}": {
    parameters: ["name", "tag"].map((name) => ({ name, in: "path", schema: { type: "string" } })),
    requestBody: { content: { "application/json": { schema: manifest } } },
  },
  "GET /v2/read/tags/list": { parameters: ["n", "last"].map((name) => ({ name, in: "query" })) },
};

/** A foreign layer needs no upload. */
export const foreignLayer = { mediaType: "a/b", digest: `sha256:${"0".repeat(64)}`, size: 1, urls: ["unused"] };

const prepare: Record<System, (send: data.Send) => Promise<Examples>> = {
  coordinator: async (send) => ({
    ...(await data.prepareTasks(send)),
    "POST /api/tasks": { body: { type: "build", idempotency_key: "the-payload-is-compared" } },
    "POST /api/v1/auth/login": { body: data.user },
  }),
  ollamamax: data.prepareInference,
  grape: data.prepareVectors,
  maif: async (send) => ({
    ...(await data.prepareArtifacts(send)),
    "PUT /v2/{name}/manifests/{tag}": { body: { schemaVersion: 2, layers: [foreignLayer] } },
  }),
};

/** These wait or pause the node on purpose, or would make all later requests cheap. */
const skipped = /\/debug\/(?:profile|pprof)|(?:maintenance|read-only)\/enable|\/drain|in wait_seconds/;

function getMaxBody(system: System, operation: string): number {
  if (/^POST \/api\/v1\/(?:documents(?:\/batch)?|vectors)$/.test(operation)) return 100 * mebibyte;
  if (operation.includes("/v2/")) return 4 * mebibyte;
  return system === "ollamamax" && !operation.includes("/api/v1/") ? 32 * mebibyte : mebibyte;
}

function readOperations(system: System): Map<string, Operation> {
  return listOperations(JSON.parse(readFileSync(openApiFile(system), "utf8")) as OpenApiDocument) as unknown as Map<
    string,
    Operation
  >;
}

/** Stores example data, and returns the cases of each operation. Only the Coordinator has those of the shared routes. */
export async function listCases(system: System, url: string, random: Random): Promise<Case[][]> {
  const examples = await prepare[system](createSend(url));
  const shared = system === "coordinator" ? new Map() : readOperations("coordinator");
  return [...readOperations(system), ...Object.entries(system === "maif" ? registry : {})]
    .filter(([name]) => !shared.has(name))
    .map(([name, operation]) => {
      const options = { example: examples[name] ?? {}, maxBodyBytes: getMaxBody(system, name), random };
      return generateCases(name, operation, options).filter((each) => !skipped.test(each.name));
    });
}

/** Returns what is wrong with a response, whatever the request was. */
export function findFault({ status, bytes, text }: HttpResponse): string | undefined {
  if (status === 500) return `status 500: ${text.slice(0, 200)}`;
  if (status < 400) return undefined;
  if (bytes > 128 * 1024) return `an error of ${bytes} bytes`;
  const { errors = [] } = (text.startsWith("{") ? JSON.parse(text) : {}) as { errors?: unknown[] };
  return errors.length > 100 ? `${errors.length} errors` : undefined;
}

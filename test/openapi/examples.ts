/** Stores data in a node, and returns requests that succeed with it. Each request that changes or deletes data has its own. */
import { hash } from "node:crypto";
import type { Example, Examples } from "./schemathesis.ts";

/** Sends a request that must succeed, and returns the JSON body of the response. A string is sent as raw content. */
export type Send = <Body>(method: string, path: string, body?: unknown) => Promise<Body>;

export const user = { username: "operator", password: "the-password-of-this-test" };

export async function prepareSharedData(send: Send): Promise<Examples> {
  for (const key of ["read", "deleted"]) await send("PUT", `/api/v1/kv/${key}`, { key });
  await send("POST", "/api/v1/backups");
  const at = new Date().toISOString();
  const event = { id: "recovery/1", at, condition: "test", node: null, action: "none", outcome: "found", detail: "" };
  return {
    "GET /api/v1/kv/{key}": { key: "read" },
    "PUT /api/v1/kv/{key}": { key: "written", body: { list: [1, null] } },
    "DELETE /api/v1/kv/{key}": { key: "deleted" },
    "POST /api/v1/auth/login": { body: user },
    "POST /api/v1/config/reset": { body: { component: "fault-tolerance" } },
    "POST /api/v1/cluster/recovery-events": { body: { events: [event] } },
    "GET /api/debug/profile/cpu": { seconds: 1 },
    "GET /api/debug/profile/heap": { seconds: 1 },
    "GET /debug/pprof/profile": { seconds: 1 },
    "GET /debug/pprof/heap": { seconds: 1 },
    "POST /debug/pprof/heapsnapshot": { force: "true" },
  };
}

export async function prepareTasks(send: Send): Promise<Examples> {
  const submit = async (type: string) => (await send<{ id: string }>("POST", "/api/v1/tasks", { type })).id;
  const claim = async (more = {}): Promise<Example> => {
    const id = await submit("claimed");
    const request = { worker_id: "worker", types: ["claimed"] };
    const { tasks } = await send<{ tasks: { claim: { fencing_token: number } }[] }>(
      "POST",
      "/api/tasks/claim",
      request,
    );
    return { id, body: { fencing_token: tasks[0]?.claim.fencing_token, ...more } };
  };
  const fail = async (): Promise<Example> => {
    const { id, body } = await claim({ error: "failed", retryable: false });
    await send("POST", `/api/tasks/${String(id)}/fail`, body);
    return { id, body: {} };
  };
  const examples: Examples = {};
  for (const base of ["/api/tasks", "/api/v1/tasks"]) {
    await submit("pending");
    const [types, schedules, bulk] = ["task-types", "schedules", "bulk-operations"].map((name) =>
      base.replace(/tasks$/, name),
    );
    const schedule = async (name: string): Promise<Example> => {
      await send("PUT", `/api/schedules/report/${name}`, { cron: "@yearly" });
      return { type: "report", name };
    };
    const cancellation = { action: "cancel", type: "unused" };
    const { id: operation } = await send<{ id: string }>("POST", "/api/bulk-operations", cancellation);
    const completed = await claim();
    Object.assign(examples, {
      [`POST ${base}/complete`]: { body: { results: [{ id: completed["id"], ...(completed.body as object) }] } },
      [`POST ${bulk}`]: { body: cancellation },
      [`GET ${bulk}/{operation}`]: { operation },
      [`POST ${bulk}/{operation}/cancel`]: { operation },
      [`POST ${schedules}/{type}/{name}/pause`]: await schedule("paused"),
      [`POST ${schedules}/{type}/{name}/resume`]: await schedule("resumed"),
      [`POST ${schedules}/{type}/{name}/run`]: await schedule("run"),
      [`POST ${base}`]: { body: { type: "build", payload: { target: "all" }, labels: { team: "test" } } },
      [`POST ${base}/claim`]: { body: { worker_id: "worker", types: ["pending"] } },
      [`POST ${base}/batch`]: { body: { tasks: [{ type: "build" }] } },
      [`POST ${base}/retry`]: { body: { type: "build" } },
      [`PATCH ${types}/{type}`]: { type: "limited", body: { concurrency: 2 } },
      [`GET ${schedules}/{type}/{name}`]: await schedule("read"),
      [`PUT ${schedules}/{type}/{name}`]: { type: "report", name: "put", body: { cron: "@yearly" } },
      [`DELETE ${schedules}/{type}/{name}`]: await schedule(`deleted-${base.length}`),
      [`GET ${base}/{id}`]: { id: await submit("read") },
      [`DELETE ${base}/{id}`]: { id: await submit("canceled") },
      [`POST ${base}/{id}/cancel`]: { id: await submit("canceled"), body: { reason: "not needed" } },
      [`POST ${base}/{id}/purge`]: { id: await submit("purged") },
      [`POST ${base}/{id}/retry`]: await fail(),
      [`POST ${base}/{id}/heartbeat`]: await claim(),
      [`POST ${base}/{id}/complete`]: await claim({ result: [1] }),
      [`POST ${base}/{id}/fail`]: await claim({ error: "failed" }),
      [`POST ${base}/{id}/release`]: await claim(),
    });
  }
  return examples;
}

export const models = ["tiny:latest", "deleted:latest"];

export function prepareInference(): Promise<Examples> {
  const model = "tiny";
  const prompt = "hello";
  const messages = [{ role: "user", content: prompt }];
  const backend = { node: "node-1", name: "mock" };
  const paths = [
    "/v1/responses",
    "/v1/responses/compact",
    "/v1/audio/transcriptions",
    "/v1/images/generations",
    "/v1/images/edits",
    "/v1/rerank",
    "/v1/systemone",
    "/v1/messages",
    "/v1/messages/count_tokens",
    "/api/push",
  ];
  return Promise.resolve({
    // The mock lacks these routes. A known model still lets the requests reach it.
    ...Object.fromEntries(paths.map((path) => [`POST ${path}`, { body: { model } }])),
    "POST /api/create": { body: { model: "created", from: model } },
    "GET /api/v1/inference/explain": { model },
    "POST /api/v1/inference/backends/{node}/{name}/drain": backend,
    "POST /api/v1/inference/backends/{node}/{name}/undrain": backend,
    "POST /api/generate": { body: { model, prompt } },
    "POST /api/chat": { body: { model, messages, stream: false } },
    "POST /api/embed": { body: { model, input: prompt } },
    "POST /api/embeddings": { body: { model, prompt } },
    "POST /api/show": { body: { model } },
    "POST /api/pull": { body: { model: "pulled" } },
    "POST /api/copy": { body: { source: model, destination: "copied" } },
    "DELETE /api/delete": { body: { model: "deleted" } },
    "POST /v1/chat/completions": { body: { model, messages, stream: true } },
    "POST /v1/completions": { body: { model, prompt } },
    "POST /v1/embeddings": { body: { model, input: prompt } },
    "GET /v1/models/{key}": { key: model },
  });
}

export const vector = [1, 0.5, 0, -1];

export async function prepareVectors(send: Send): Promise<Examples> {
  const document = (id: string) => ({ id, vector, content: `text of ${id}`, metadata: { id } });
  const documents = ["read", "deleted-1", "deleted-2", "deleted-3"].map(document);
  await send("POST", "/api/v1/documents/batch", { documents });
  for (const name of ["read", "deleted", "renamed"]) await send("POST", "/api/v1/collections", { name });
  const header = { format: 1, collection: { dimension: vector.length, distance: "cosine", embedding_model: null } };
  const file = [header, document("imported"), { end: { documents: 1 } }].map((line) => JSON.stringify(line)).join("\n");
  return {
    "POST /api/v1/aliases": { body: { aliases: { current: "read" } } },
    "GET /api/v1/collections/{name}/export": { name: "read" },
    "PUT /api/v1/collections/{name}/import": { name: "imported", body: file },
    "POST /api/v1/documents/list": { body: { filter: { id: "read" } } },
    "POST /api/v1/documents/count": { body: { filter: { id: "read" } } },
    "POST /api/v1/documents/update": { body: { ids: ["read"], set: { seen: true } } },
    "POST /api/v1/collections": { body: { name: "created", dimension: 3 } },
    "POST /api/v1/collections/{name}/rename": { name: "renamed", body: { to: "new-name" } },
    "GET /api/v1/collections/{name}": { name: "read" },
    "DELETE /api/v1/collections/{name}": { name: "deleted" },
    "GET /api/v1/documents": { filter: '{"id":"read"}' },
    "GET /api/v1/documents/{id}": { id: "read" },
    "GET /api/v1/vectors/{id}": { id: "read" },
    "DELETE /api/v1/documents/{id}": { id: "deleted-1" },
    "DELETE /api/v1/vectors/{id}": { id: "deleted-2" },
    "POST /api/v1/documents/delete": { body: { ids: ["deleted-3"] } },
    "POST /api/v1/documents": { body: document("written") },
    "POST /api/v1/vectors": { body: { vector, payload: { kind: "point" } } },
    "POST /api/v1/documents/batch": { partial: true, body: { documents: [document("batch"), { vector: [1] }] } },
    "POST /api/v1/search": { body: { query: "text", vector, include_vector: true } },
    "POST /api/v1/vectors/search": { body: { vector } },
  };
}

export async function prepareArtifacts(send: Send): Promise<Examples> {
  const base = "/api/v1/artifacts";
  const content = "the content of a file";
  const push = async (name: string): Promise<Example> => {
    await send("PUT", `${base}/${name}`, content);
    return { name };
  };
  const startUpload = async (name: string): Promise<Example> => ({
    name,
    id: (await send<{ id: string }>("POST", `${base}/${name}/-/uploads`)).id,
  });
  const read = await push("read");
  const { url } = await send<{ url: string }>("POST", `${base}/read/-/signed-urls`);
  const query = new URLSearchParams(url.split("?")[1]);
  const signed = {
    ...read,
    digest: `sha256:${hash("sha256", content)}`,
    version: 1,
    expires: Number(query.get("expires")),
    signature: query.get("signature"),
  };
  const repository = `${base}/{name}`;
  const undeleted = await push("undeleted");
  await send("DELETE", `${base}/undeleted/-/tags/latest`);
  return {
    [`GET ${repository}`]: read,
    [`HEAD ${repository}`]: read,
    [`PUT ${repository}`]: { name: "written", body: content },
    [`DELETE ${repository}`]: await push("deleted"),
    [`GET ${repository}/-/versions`]: read,
    [`GET ${repository}/-/versions/{version}`]: { ...read, version: 1 },
    [`DELETE ${repository}/-/versions/{version}`]: { ...(await push("deleted-version")), version: 1 },
    [`GET ${repository}/-/tags`]: read,
    [`PUT ${repository}/-/tags/{tag}`]: { ...read, tag: "stable", body: { version: 1 } },
    [`DELETE ${repository}/-/tags/{tag}`]: { ...(await push("deleted-tag")), tag: "latest" },
    [`GET ${repository}/-/images`]: read,
    [`GET ${repository}/-/deleted`]: undeleted,
    [`POST ${repository}/-/undelete`]: { ...undeleted, body: { tag: "latest" } },
    [`GET ${repository}/-/retention`]: read,
    [`PUT ${repository}/-/retention`]: { ...(await push("retained")), body: { keep_versions: 2, max_age: "1d" } },
    [`DELETE ${repository}/-/retention`]: read,
    [`POST ${repository}/-/signed-urls`]: { ...read, body: { ttl: "1m" } },
    [`GET ${repository}/-/blobs/{digest}`]: signed,
    [`HEAD ${repository}/-/blobs/{digest}`]: signed,
    [`POST ${repository}/-/uploads`]: { name: "started" },
    [`GET ${repository}/-/uploads/{id}`]: await startUpload("inspected"),
    [`PATCH ${repository}/-/uploads/{id}`]: { ...(await startUpload("appended")), "upload-offset": "0", body: content },
    [`PUT ${repository}/-/uploads/{id}`]: { ...(await startUpload("completed")), body: "" },
    [`DELETE ${repository}/-/uploads/{id}`]: await startUpload("discarded"),
  };
}

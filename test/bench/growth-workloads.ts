/** The requests of the growth benchmark for Grape and MAIF, and the data that they run against. */
import assert from "node:assert/strict";
import { hash, randomUUID } from "node:crypto";
import type { Operation, Store } from "../../node-runtime/store/store.ts";
import { keys, put } from "../../node-runtime/workloads/artifacts/layout.ts";
import { seededVector } from "../../node-runtime/workloads/vectors/testing/client.ts";
import type { Call } from "./growth-calls.ts";
import { type GrowthNode, repeat } from "./growth-node.ts";

const times = 10;
const toDigest = (text: string): string => `sha256:${hash("sha256", text)}`;

/** Reads the next page of a list with each request, and starts again after the last. */
function page(node: GrowthNode, name: string, path: string, list: string, cursorName: string): Call {
  let cursor = "";
  const send = async (): Promise<void> => {
    const body = await node.request<Record<string, string | null>>(`${path}limit=20${cursor}`);
    const next = body["next_cursor"] ?? body["next"] ?? null;
    assert.ok(body[list]?.length === 20 || (next === null && cursor !== ""), path);
    cursor = next === null ? "" : `&${cursorName}=${next}`;
  };
  return { name, times, send };
}

/** Run in this order, the calls leave the number of documents unchanged. */
export async function fillGrape(node: GrowthNode, size: number): Promise<Call[]> {
  const post = <Body>(path: string, body: object): Promise<Body> =>
    node.request(`/api/v1/${path}`, { method: "POST", body });
  const create = (at: number): object => ({
    vector: seededVector(at, 8),
    content: `text ${at}`,
    metadata: { at, isEven: at % 2 === 0, isRare: at < 40 },
  });
  await repeat(size / 1_000, 2, (batch) =>
    post("documents/batch", { documents: Array.from({ length: 1_000 }, (_, at) => create(1_000 * batch + at)) }),
  );
  const written: { id: string; at: number }[] = [];
  let next = size;
  const write = async (at = next++): Promise<number> =>
    written.push({ at, ...(await post<{ id: string }>("documents", create(at))) });
  const remove = async (body: object): Promise<void> => {
    assert.partialDeepStrictEqual(await post("documents/delete", body), { deleted: 1 });
  };
  const list = (name: string, filter: object): Call =>
    page(node, name, `/api/v1/documents?filter=${encodeURIComponent(JSON.stringify(filter))}&`, "documents", "cursor");
  return [
    list("list 20 documents", {}),
    list("list 20, half match", { isEven: true }),
    list("list 20, 40 match", { isRare: true }),
    { name: "write a document", times: 2 * times, send: () => write() },
    { name: "delete by ID", times, send: () => remove({ ids: [written.pop()?.id] }) },
    { name: "delete one by filter", times, send: () => remove({ filter: { at: written.pop()?.at } }) },
  ];
}

/** Writes the records of `size` tagged images directly to the store, because pushing them would take a quarter of an hour. */
export async function seedMaif(store: Pick<Store, "txn">, size: number): Promise<void> {
  const name = "growth";
  const now = Date.now();
  const perTransaction = 25;
  const describeImage = (version: number): Operation[] => {
    const digest = toDigest(String(version));
    const references = ["base", `config ${version}`, `layer ${version}`].map(toDigest);
    return [
      put(keys.manifest(name, digest), {
        mediaType: "a/b",
        size: 1,
        class: "public",
        contentSize: 3,
        references,
        version,
      }),
      put(keys.link(name, digest), { size: 1, class: "public", touchedAt: now }),
      put(keys.version(name, version), { digest, version, createdAt: now, createdBy: null }),
      put(keys.tag(name, digest.slice(-12)), { digest, version }),
    ];
  };
  await repeat(size / perTransaction, 4, (batch) =>
    store.txn({
      then: Array.from({ length: perTransaction }, (_, at) => describeImage(batch * perTransaction + at + 1)).flat(),
    }),
  );
  await store.txn({ then: [put(keys.repository(name), { lastVersion: size, updatedAt: now })] });
}

export function createMaifCalls(node: GrowthNode): Call[] {
  const base = "/api/v1/artifacts/growth";
  const uploads: string[] = [];
  const pushed: { manifest: string; file: { digest: string } }[] = [];
  const blobs: string[] = [];
  const startUpload = async (): Promise<void> => {
    uploads.push((await node.request<{ id: string }>(`${base}/-/uploads`, { method: "POST" })).id);
  };
  const completeUpload = async (): Promise<void> => {
    const id = uploads.pop();
    await node.request(`${base}/-/uploads/${id}`, {
      method: "PATCH",
      headers: { "upload-offset": "0" },
      body: randomUUID(),
    });
    pushed.push(await node.request(`${base}/-/uploads/${id}`, { method: "PUT" }));
  };
  const deleteManifest = async (): Promise<void> => {
    const version = pushed.pop();
    await node.request(`/v2/growth/manifests/${version?.manifest}`, { method: "DELETE" });
    blobs.push(version?.file.digest ?? "");
  };
  return [
    page(node, "list 20 tags", `${base}/-/tags?`, "tags", "after"),
    page(node, "list 20 versions", `${base}/-/versions?`, "versions", "before"),
    { name: "start an upload", times, send: startUpload },
    { name: "send and complete it", times, send: completeUpload },
    { name: "delete a manifest", times, send: deleteManifest },
    { name: "delete a blob", times, send: () => node.request(`/v2/growth/blobs/${blobs.pop()}`, { method: "DELETE" }) },
  ];
}

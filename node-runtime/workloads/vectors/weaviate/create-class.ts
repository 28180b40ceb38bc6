/** Creates a class of a collection, and records the first one. Idempotent. */
import { setTimeout as delay } from "node:timers/promises";
import type { Collection } from "../types.ts";
import * as classes from "./classes.ts";
import { RestError, type WeaviateClient } from "./client.ts";
import type { WeaviateDeps } from "./deps.ts";

/**
 * A class starts with the replicas that the running instances can hold. The others are added later.
 * @param getClass is called once the collection has a record, or a class of an earlier release
 * @returns its name
 */
export async function createClass(
  { pool, mirror, settings }: WeaviateDeps,
  client: WeaviateClient,
  collection: Collection,
  getClass: () => classes.ClassSettings,
): Promise<string> {
  const { uid } = collection;
  const { index, search, weaviate } = settings();
  if (!mirror.classes.has(uid) && !(await hasClass(client, classes.toClassName(uid, 0)))) {
    const generation = mirror.format < classes.latestFormat ? 0 : 1;
    await mirror.registerClass(uid, { generation, shape: index.shape, shards: weaviate.shards });
  }
  const target = getClass();
  const name = classes.toClassName(uid, target.generation);
  const existing = await client.findClass(name);
  if (existing === undefined) {
    const candidates = pool.expected.filter((each) => each.state === "active" && pool.readiness(each.name) !== "down");
    const factor = Math.max(1, Math.min(weaviate.replicationFactor, candidates.length));
    const created = classes.defineClass(collection, target, { factor, ef: search.ef });
    await client.rest("POST", "schema", created).catch((error: unknown) => {
      if (!(error instanceof RestError && error.message.includes("already exists"))) throw error;
    });
  }
  if (!classes.spreadsDuplicates(target) || existing?.vectorConfig !== undefined) return name;
  const definition = await client.rest<classes.ClassDefinition>("GET", `schema/${name}`);
  if (definition.vectorConfig === undefined)
    await client.rest("PUT", `schema/${name}`, classes.addExactIndex(definition, collection));
  await Promise.allSettled(pool.ready.map((each) => awaitWritable(each, name)));
  return name;
}

/** An update makes the shards read-only for a moment. This wait only avoids failed writes, which are repeated. */
async function awaitWritable(client: WeaviateClient, name: string): Promise<void> {
  for (let attempt = 0; attempt < 20; attempt += 1) {
    await delay(50);
    if ((await client.findClass(name))?.vectorConfig === undefined) continue;
    const shards = await client.rest<{ status: string }[]>("GET", `schema/${name}/shards`);
    if (shards.every(({ status }) => status === "READY")) return;
  }
}

/** An instance's own schema may be behind, so only Weaviate's leader can confirm that a class is missing. */
async function hasClass(client: WeaviateClient, name: string): Promise<boolean> {
  return (
    (await client.findClass(name)) !== undefined || (await client.listClasses()).some((each) => each.class === name)
  );
}

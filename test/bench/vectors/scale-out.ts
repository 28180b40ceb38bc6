/** The memory of a member if three or five members share a collection with three replicas. */
import { readFile } from "node:fs/promises";
import { setTimeout as delay } from "node:timers/promises";
import { ensureNeeds } from "../../../toolchain/testing/needs.mjs";
import { toCleanupScope } from "../../support/temporary.ts";
import { GrapeCluster } from "../../vectors/grape-cluster.ts";
import { type Dataset, generateVectors } from "./datasets.ts";
import { post } from "./load.ts";
import { ingest, toBatch } from "./targets.ts";

/** Returns the MiB of the largest member: its node, etcd and Weaviate. Mapped files are left out, because Linux can evict them. */
async function readLargest({ running }: GrapeCluster): Promise<number> {
  const sizes = running.others().map(async (id) => {
    const { pid } = running.process(id);
    const children = (await readFile(`/proc/${pid}/task/${pid}/children`, "utf8")).split(" ").filter(Boolean);
    const statuses = await Promise.all([pid, ...children].map((each) => readFile(`/proc/${each}/status`, "utf8")));
    return statuses.reduce((sum, status) => sum + Number(/RssAnon:\s*(\d+)/.exec(status)?.[1]) / 1024, 0);
  });
  return Math.max(...(await Promise.all(sizes)));
}

async function measureMembers(members: number, dataset: Dataset, program: string): Promise<Record<string, number>> {
  await using resources = new AsyncDisposableStack();
  // A small graph loads faster, and the vectors take most of the memory.
  const index = { hnsw: { m: 8, ef_construction: 16 } };
  const vectors = { dimension: dataset.dimension, index, shards: { count: members === 3 ? 1 : members } };
  const cluster = await GrapeCluster.create(toCleanupScope(resources), members, { vectors });
  const { running } = cluster;
  const ids = running.others();
  for (const id of ids) running.setup(id).command = program;
  await cluster.launch(...ids);
  const empty = await readLargest(cluster);
  const url = `${running.setup("node-1").url}/api/v1/documents/batch`;
  await ingest(dataset, (first) => post(url, toBatch(dataset, first)));
  await cluster.untilPlaced("node-1", 3);
  await cluster.untilOffloaded("node-1");
  // A restart removes the garbage of the ingestion.
  await Promise.all(ids.map((id) => running.stop(id)));
  await cluster.launch(...ids);
  await cluster.untilRepaired("node-1", dataset.count);
  await delay(20_000);
  return { empty_mib: empty, loaded_mib: await readLargest(cluster) };
}

export async function measureScaleOut(
  program: string,
): Promise<{ dataset: string; servers: Record<string, Record<string, number>> }> {
  Object.assign(process.env, await ensureNeeds(["etcd", "weaviate"]));
  const dataset = generateVectors(20_000, 200, 1_536);
  const three = await measureMembers(3, dataset, program);
  const five = await measureMembers(5, dataset, program);
  return {
    dataset: `scale-out, ${dataset.count} x ${dataset.dimension}`,
    servers: { "one of three": three, "one of five": five },
  };
}

/**
 * Follows the documented procedures on three members without Weaviate whose etcd is nearly as large as it can be, with the
 * default timeouts. The documents are large and incompressible and have short vectors, so this loads etcd, not the graph.
 */
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { readFile, stat, statfs } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { crc32 } from "node:zlib";
import { seededVector, VectorClient } from "../../../node-runtime/workloads/vectors/testing/client.ts";
import { apiKey, type Member } from "../../procedures/cluster.ts";
import { listProcesses, type ProcessMember } from "../../procedures/processes.ts";
import { LocalStack } from "../../procedures/targets/local-cluster.ts";
import { findCommands } from "../../support/markdown.ts";
import { repeat } from "../growth-node.ts";

const dimension = 16;
const paddingBytes = 45_000;
/** The size of a document in etcd, rounded up. */
const documentBytes = 60_200;
const batchSize = 50;

/** Each member has etcd's copy and the index's. The rest is for their overhead, and a defragmentation or a backup. */
const copiesOnDisk = 8;
/** With less free disk space, a node rejects documents. */
const reserveGibibytes = 10;

export interface LargeStoreStep {
  step: string;
  seconds: number;
  /** The peak anonymous memory of a member's node and etcd. */
  memberMebibytes: number;
  /** The smallest of the members' etcd databases. */
  databaseMebibytes: number;
}

interface ListedDocument {
  id: string;
  metadata: { padding: string };
}

const connect = ({ url }: Member): VectorClient => new VectorClient(url, apiKey);

export async function measureLargeStore(
  gibibytes: number,
  onStep: (step: LargeStoreStep) => void,
): Promise<LargeStoreStep[]> {
  const { bavail, bsize } = await statfs(tmpdir());
  const needed = copiesOnDisk * gibibytes + reserveGibibytes;
  assert.ok(bavail * bsize >= needed * 1024 ** 3, `${tmpdir()} needs ${needed} GiB of free disk space`);
  await using cleanup = new AsyncDisposableStack();
  const vectors = { dimension, weaviate: { enabled: false }, index: { hnsw: { m: 8, ef_construction: 32 } } };
  const stack = await LocalStack.createEnvironment().createStack(cleanup, { system: "grape", vectors }, 3);
  await stack.edit({
    consensus: { quota: "10Gi" },
    target: { local_cluster: { start_timeout: undefined } },
    vectors: { weaviate: { port: undefined } },
  });
  await stack.up();

  const checksums = new Map<string, number>();
  const steps: LargeStoreStep[] = [];
  const [first, second, third] = stack.members as [ProcessMember, ProcessMember, ProcessMember];
  const run = async (step: string, reader: Member, work: () => Promise<unknown>): Promise<void> => {
    const measured = await measure(stack.members, work);
    await stack.waitUntilHealthy();
    await assertComplete(stack.members, reader, checksums);
    steps.push({ step, ...measured });
    onStep({ step, ...measured });
  };
  try {
    await run("write", first, () => fill(first, Math.floor((gibibytes * 1024 ** 3) / documentBytes), checksums));
    await run("kill and start all members", second, () => stack.restart());
    await run("replace a member", third, async () => {
      await stack.destroyDisks([third]);
      await stack.replace(third);
    });
    await run("defragment", first, () => stack.runOnMember(first, findCommands("runbooks/QuotaUsage", "free-space")));
    let from = "";
    await run("enable backups, and take one", second, async () => {
      await stack.up({ backup: { enabled: true, drill: { enabled: false } } });
      await stack.saveBackupPassword();
      await stack.runOnMember(first, "quorumkit-node backup-data --config node.yaml");
      ({ from } = await stack.waitForBackup());
    });
    await stack.destroyDisks(stack.members);
    await run("restore after a total loss", third, () => stack.restoreAfterTotalLoss(from));
  } catch (error) {
    throw new Error(`the logs are in ${await stack.copyLogs()}`, { cause: error });
  }
  return steps;
}

async function fill(member: Member, documents: number, checksums: Map<string, number>): Promise<void> {
  await repeat(Math.floor(documents / batchSize), 4, async (batch) => {
    const batchDocuments = Array.from({ length: batchSize }, (_, at) => {
      const seed = batch * batchSize + at;
      const padding = randomBytes(paddingBytes).toString("base64");
      checksums.set(`d${seed}`, crc32(padding));
      return { id: `d${seed}`, vector: seededVector(seed, dimension), metadata: { padding } };
    });
    await connect(member).post("documents/batch", { documents: batchDocuments });
  });
}

/** Every member must count and search the documents, and `reader` must return each of them unchanged. */
async function assertComplete(
  members: readonly Member[],
  reader: Member,
  checksums: ReadonlyMap<string, number>,
): Promise<void> {
  const seed = checksums.size - 1;
  for (const client of members.map(connect)) {
    assert.partialDeepStrictEqual(await client.post("documents/count", {}), { count: checksums.size });
    assert.deepEqual(await client.searchIds({ vector: seededVector(seed, dimension), top_k: 1 }), [`d${seed}`]);
  }
  const unread = new Map(checksums);
  for (let cursor: unknown; cursor !== null;) {
    const page = await connect(reader).post("documents/list", { limit: 100, cursor });
    for (const { id, metadata } of page["documents"] as ListedDocument[]) {
      assert.equal(crc32(metadata.padding), unread.get(id), id);
      unread.delete(id);
    }
    cursor = page["next_cursor"];
  }
  assert.equal(unread.size, 0, "documents are missing");
}

async function measure(
  members: readonly ProcessMember[],
  work: () => Promise<unknown>,
): Promise<Omit<LargeStoreStep, "step">> {
  const startedAt = performance.now();
  let peakKibibytes = 0;
  const sampleMemory = async (): Promise<void> => {
    peakKibibytes = Math.max(peakKibibytes, ...(await Promise.all(members.map(readAnonymousKibibytes))));
  };
  const timer = setInterval(() => void sampleMemory(), 2_000);
  await work().finally(() => {
    clearInterval(timer);
  });
  const files = await Promise.all(members.map(({ dataDirectory }) => stat(join(dataDirectory, "etcd/member/snap/db"))));
  return {
    seconds: Math.round((performance.now() - startedAt) / 1_000),
    memberMebibytes: Math.round(peakKibibytes / 1024),
    databaseMebibytes: Math.round(Math.min(...files.map(({ size }) => size)) / 1024 ** 2),
  };
}

async function readAnonymousKibibytes(member: ProcessMember): Promise<number> {
  let sum = 0;
  for (const { pid } of await listProcesses(member)) {
    const status = await readFile(`/proc/${pid}/status`, "utf8").catch(() => "");
    sum += Number(/RssAnon:\s+(\d+)/.exec(status)?.[1] ?? 0);
  }
  return sum;
}

export function describeLargeStoreStep({ step, seconds, memberMebibytes, databaseMebibytes }: LargeStoreStep): string {
  return `${step}: ${seconds} s, ${memberMebibytes} MiB of memory per member, ${databaseMebibytes} MiB in etcd`;
}

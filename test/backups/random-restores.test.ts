/**
 * 200 point-in-time restores of random states, each compared key by key. Uses a real encrypted repository on disk with
 * incremental backups. The seed is printed, and TEST_SEED reproduces the states.
 */
import assert from "node:assert/strict";
import { mkdir, rm } from "node:fs/promises";
import { join } from "node:path";
import { test, type TestContext } from "node:test";
import type { BackupRepository } from "../../node-runtime/backup/repository/repository.ts";
import { encodedChanges, createImage, type TestChange } from "../../node-runtime/backup/repository/testing/fixtures.ts";
import { buildState, type BuiltState } from "../../node-runtime/backup/restore/build.ts";
import { embeddedStateAt, etcdStateAt } from "../../node-runtime/backup/restore/read-back.ts";
import { revisionBeyond } from "../../node-runtime/backup/restore/restore-data.ts";
import type { StateEntry } from "../../node-runtime/backup/types.ts";
import { locateEtcd } from "../../node-runtime/etcd/binary.ts";
import { startPrivateEtcd } from "../../node-runtime/backup/restore/private-etcd.ts";
import { testConfig } from "../../node-runtime/node/testing/in-process-node.ts";
import { compareKeys } from "../../node-runtime/store/keys.ts";
import { testSeed, Random } from "../support/random.ts";
import { folderFor } from "../support/temporary.ts";
import { createBackupFolder, createWriter } from "./restore-support.ts";

/** All restores of a history except the last use the embedded engine. */
const histories = 20;
const restoresPerHistory = 10;
const mebibyte = 1024 * 1024;

type State = ReadonlyMap<string, string>;

/** The backups, and the state at every point in time. */
interface History {
  repository: BackupRepository;
  /** Times since the first full backup, each with the state at that time. */
  moments: { at: number; state: State }[];
}

test(`${histories * restoresPerHistory} random restores (seed ${testSeed})`, async (t) => {
  const took = { embedded: [] as number[], etcd: [] as number[] };
  let keys = 0;
  let largest = 0;
  for (let number = 0; number < histories; number += 1) {
    const random = new Generator(testSeed + number);
    const { repository, moments } = await createHistory(t, random);
    for (let turn = 0; turn < restoresPerHistory; turn += 1) {
      const index = random.below(moments.length);
      const moment = moments[index];
      assert.ok(moment !== undefined);
      // Any time up to the next change has the same state.
      const next = moments[index + 1]?.at ?? moment.at + 1;
      const at = new Date(moment.at + random.below(next - moment.at));
      const engine = turn === restoresPerHistory - 1 ? "etcd" : "embedded";
      const what = `seed ${testSeed}, history ${number}, restore ${turn}, ${at.toISOString()}`;
      const begin = performance.now();
      const found = await restoreAndRead(t, repository, at, engine);
      took[engine].push(performance.now() - begin);
      compare(found, moment.state, what);
      keys += moment.state.size;
      largest = Math.max(largest, moment.state.size);
    }
    await repository.close();
  }
  for (const [engine, times] of Object.entries(took)) {
    times.sort((one, other) => one - other);
    const at = (share: number) => (times[Math.floor(share * (times.length - 1))] ?? 0).toFixed(0);
    t.diagnostic(`${engine}: ${times.length} restores, p50 ${at(0.5)} ms, p95 ${at(0.95)} ms, at most ${at(1)} ms`);
  }
  t.diagnostic(`${keys} keys compared, ${largest} in the largest state`);
});

function compare(found: ReadonlyMap<string, string>, wanted: State, what: string): void {
  assert.equal(found.size, wanted.size, what);
  for (const [key, value] of wanted) {
    if (found.get(key) !== value) assert.equal(found.get(key), value, `${what}: ${JSON.stringify(key)}`);
  }
}

async function restoreAndRead(
  t: TestContext,
  repository: BackupRepository,
  at: Date,
  engine: "embedded" | "etcd",
): Promise<Map<string, string>> {
  const base = folderFor(t);
  const directory = join(base, "data");
  await mkdir(directory);
  const config = testConfig(directory, { consensus: { engine } });
  const listing = await repository.list();
  const point = await repository.find({ backupId: "latest", at });
  const build = { config, directory, revisionBeyond: revisionBeyond(listing, point), now: Date.now };
  const built = await buildState({ ...build, state: await repository.open(point) });
  const found = new Map<string, string>();
  const take = (page: readonly StateEntry[]): void => {
    for (const { key, value } of page) found.set(key, value);
  };
  if (engine === "embedded") for await (const page of embeddedStateAt(directory, built.revision)) take(page);
  else await readEtcd(directory, built, take);
  await rm(base, { recursive: true, force: true });
  return found;
}

async function readEtcd(
  directory: string,
  built: BuiltState,
  take: (page: readonly StateEntry[]) => void,
): Promise<void> {
  const binary = await locateEtcd();
  const etcd = await startPrivateEtcd({ binary, directory, quotaBytes: 512 * mebibyte });
  try {
    for await (const page of etcdStateAt(etcd.client.endpoint, built)) take(page);
  } finally {
    await etcd.stop();
  }
}

/** Generates a random cluster history with full backups and incremental backups between them. */
async function createHistory(t: TestContext, random: Generator): Promise<History> {
  const folder = await createBackupFolder(t, "random");
  const repository = await folder.open();
  const writer = createWriter("random");
  const state = new Map<string, string>();
  let revision = 1 + random.below(1_000);
  let at = Date.now() - 24 * 3_600_000;
  for (let count = random.below(1_500); count > 0; count -= 1) state.set(random.key(), random.value());
  await repository.writeFull(createImage(state, revision, new Date(at)), writer);
  const moments = [{ at, state: new Map(state) as State }];
  for (let segment = 1 + random.below(5); segment > 0; segment -= 1) {
    const fromRevision = revision + 1;
    const fromTime = new Date(at);
    const changes: TestChange[] = [];
    for (let count = 1 + random.below(25); count > 0; count -= 1) {
      revision += 1;
      at += 1 + random.below(60_000);
      changes.push({ revision, at, changes: change(state, random) });
      moments.push({ at, state: new Map(state) });
    }
    const content = {
      fromRevision,
      toRevision: revision,
      fromTime,
      toTime: new Date(at),
      recordedAt: new Date(at),
      parent: null,
      changes: [encodedChanges(changes)],
    };
    await repository.writeDelta(content, writer);
    // Incremental backups continue across a full backup.
    if (random.below(3) === 0) await repository.writeFull(createImage(state, revision, new Date(at)), writer);
  }
  return { repository, moments };
}

function change(state: Map<string, string>, random: Generator): { key: string; value: string | null }[] {
  const changes = new Map<string, string | null>();
  const known = [...state.keys()];
  for (let count = 1 + random.below(8); count > 0; count -= 1) {
    const old = known[random.below(Math.max(1, known.length))];
    if (old !== undefined && random.below(3) === 0) changes.set(old, null);
    else changes.set(old !== undefined && random.below(2) === 0 ? old : random.key(), random.value());
  }
  for (const [key, value] of changes) {
    if (value === null) state.delete(key);
    else state.set(key, value);
  }
  return [...changes].map(([key, value]) => ({ key, value })).sort((one, other) => compareKeys(one.key, other.key));
}

const letters = ["a", "b", "/", "0", "ä", "€", "\u{ffff}", "\u{1f600}", " ", '"', "\n", "\u{1}"];

/** Also generates keys and values. */
class Generator extends Random {
  key(): string {
    return `kv/${this.#text(1 + this.below(12))}`;
  }

  value(): string {
    const kind = this.below(20);
    if (kind === 0) return "";
    if (kind === 1) return this.#text(200 + this.below(4_000));
    return JSON.stringify({ number: this.below(1_000), text: this.#text(this.below(20)) });
  }

  #text(length: number): string {
    return Array.from({ length }, () => this.pick(letters)).join("");
  }
}

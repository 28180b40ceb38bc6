/** Backs up random histories of real stores, restores them to random times, and compares each key with a model. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { testSeed } from "../../../test/support/random.ts";
import { temporaryDirectory } from "../../node/testing/in-process-node.ts";
import { openEmbeddedStore } from "../../store/embedded/embedded-store.ts";
import { TestCluster } from "../../store/etcd/testing/etcd-cluster.ts";
import { openTestStore } from "../../store/etcd/testing/store.ts";
import type { Operation, Store } from "../../store/store.ts";
import type { BackupRepository } from "../repository/repository.ts";
import { BackupError } from "../errors.ts";
import { openRepository } from "../repository/open.ts";
import { chainEnd } from "../repository/chain.ts";
import { testWriter } from "../repository/testing/fixtures.ts";
import type { BackupWriter, ChangeBatch, StateEntry, StateSource } from "../types.ts";
import { isExcluded } from "./changes.ts";
import { embeddedSource } from "./embedded-source.ts";
import { etcdSource } from "./etcd-source.ts";
import { createFullBackup } from "./full-backup.ts";
import { DeltaRecorder } from "./delta-recorder.ts";

/** Random numbers from a seed (mulberry32). */
function createRandom(seed: number): (below: number) => number {
  let state = seed >>> 0;
  return (below) => {
    state = (state + 0x6d2b79f5) >>> 0;
    let mixed = Math.imul(state ^ (state >>> 15), state | 1);
    mixed ^= mixed + Math.imul(mixed ^ (mixed >>> 7), mixed | 61);
    return Math.floor((((mixed ^ (mixed >>> 14)) >>> 0) / 4_294_967_296) * below);
  };
}

/** A source that exposes its progress. */
class ObservedSource implements StateSource {
  readonly #source: StateSource;
  #seen = 0;
  #waiting: (() => void)[] = [];

  constructor(source: StateSource) {
    this.#source = source;
  }

  image(): ReturnType<StateSource["image"]> {
    return this.#source.image();
  }

  async *changes(fromRevision: number, signal: AbortSignal): AsyncGenerator<ChangeBatch, void> {
    for await (const changes of this.#source.changes(fromRevision, signal)) {
      yield changes;
      this.#seen = Math.max(this.#seen, changes.revision);
      for (const resolve of this.#waiting.splice(0)) resolve();
    }
  }

  async seen(revision: number): Promise<void> {
    while (this.#seen < revision) await new Promise<void>((resolve) => this.#waiting.push(resolve));
  }
}

const keys = 30;
const start = Date.parse("2026-03-01T00:00:00Z");

interface SimulationOptions {
  store: Store;
  repository: BackupRepository;
  seed: number;
  /** Whether the previous backup node keeps writing for a while. */
  overlap: boolean;
}

/** A random sequence of writes, deltas, full backups and changes of the backup node. */
class BackupSimulation {
  readonly #options: SimulationOptions;
  readonly #source: ObservedSource;
  readonly #random: (below: number) => number;
  readonly #writer: BackupWriter;
  /** The state after each step, by its time. */
  readonly states: { at: number; revision: number; state: ReadonlyMap<string, string> }[] = [];
  #now = start;
  #revision = 0;
  #state = new Map<string, string>();
  #leases: string[] = [];
  #recorder: DeltaRecorder | undefined;
  readonly errors: unknown[] = [];
  compacted = 0;

  constructor(options: SimulationOptions, sourceOf: (now: () => number) => StateSource) {
    this.#options = options;
    this.#random = createRandom(options.seed);
    this.#source = new ObservedSource(sourceOf(() => this.#now));
    this.#writer = { ...testWriter, now: () => this.#now };
  }

  async run(steps: number): Promise<void> {
    await this.full();
    await this.failOver();
    for (let step = 0; step < steps; step += 1) {
      this.#now += 1_000;
      await this.#change();
      this.states.push({ at: this.#now, revision: this.#revision, state: new Map(this.#state) });
      const dice = this.#random(20);
      if (dice < 3) await this.#recorder?.flush();
      if (dice === 3) await this.full();
      if (dice === 4) await this.failOver();
    }
    // Then the cluster is idle for an hour.
    this.#now += 3_600_000;
    this.states.push({ at: this.#now, revision: this.#revision, state: new Map(this.#state) });
    await this.#recorder?.close();
  }

  async full(): Promise<void> {
    const { repository } = this.#options;
    const signal = new AbortController().signal;
    await createFullBackup({
      source: this.#source,
      repository,
      writer: this.#writer,
      signal,
      onProgress: () => undefined,
    });
  }

  /** A different node continues the stored chain. The previous node may still write. */
  async failOver(): Promise<void> {
    const { repository, store, overlap } = this.#options;
    const before = this.#recorder;
    if (!overlap) await before?.close();
    const end = chainEnd((await repository.list()).backups);
    assert.ok(end !== undefined);
    this.#recorder = new DeltaRecorder({
      source: this.#source,
      repository,
      writer: this.#writer,
      stored: { backup: end.id, revision: end.toRevision, at: end.toTime },
      seenRevision: end.toRevision,
      intervalMilliseconds: () => Infinity,
      retries: () => ({ maxRetries: 0, backoffMilliseconds: 1 }),
      currentRevision: async () => (await store.range({ prefix: "none/", limit: 1 })).revision,
      onStored: () => Promise.resolve(),
      onFailure: (error) => this.errors.push(error),
      onCompacted: () => {
        this.compacted += 1;
      },
      onWatchError: (error) => this.errors.push(error),
    });
    await before?.close();
  }

  async #change(): Promise<void> {
    const { store } = this.#options;
    const dice = this.#random(12);
    if (dice === 0) this.#leases.push((await store.grantLease(3_600_000)).id);
    const lease = this.#leases[this.#random(Math.max(this.#leases.length, 1))];
    let revision: number;
    if (dice === 1 && lease !== undefined) {
      this.#leases = this.#leases.filter((one) => one !== lease);
      ({ revision } = await store.revokeLease(lease));
    } else {
      ({ revision } = await store.txn({ then: this.#operations(lease) }));
    }
    this.#revision = revision;
    if (revision > 1) await this.#source.seen(revision);
  }

  #operations(lease: string | undefined): Operation[] {
    const operations = new Map<string, Operation>();
    for (let count = 1 + this.#random(4); count > 0; count -= 1) {
      const key = `${["kv/", "kv/\u{10FFFF}", "node/", "tasks/"][this.#random(4)] ?? ""}${this.#random(keys)}`;
      const value = `${this.#random(1_000)}é`.repeat(this.#random(5) === 0 ? 200 : 1);
      const dice = this.#random(10);
      if (operations.has(key)) continue;
      if (dice < 3) operations.set(key, { operation: "delete", key });
      else if (dice < 5 && lease !== undefined) operations.set(key, { operation: "put", key, value, lease });
      else operations.set(key, { operation: "put", key, value });
      if (dice < 3 || (dice < 5 && lease !== undefined) || isExcluded(key)) this.#state.delete(key);
      else this.#state.set(key, value);
    }
    return [...operations.values()];
  }

  /** Restores the state at a time or a revision. */
  async restored(at?: number, revision?: number): Promise<Map<string, string>> {
    const { repository } = this.#options;
    const point = await repository.find({
      backupId: "latest",
      revision,
      ...(at !== undefined && { at: new Date(at) }),
    });
    const found: StateEntry[] = [];
    for await (const page of (await repository.open(point)).entries()) found.push(...page);
    return new Map(found.map(({ key, value }) => [key, value]));
  }
}

/** Runs a simulation, restores it to a number of random times, and compares each key. */
async function checkSimulation(
  options: SimulationOptions & {
    sourceOf: (now: () => number) => StateSource;
    steps: number;
    samples: number;
    isEtcd?: boolean;
  },
): Promise<void> {
  const simulation = new BackupSimulation(options, options.sourceOf);
  await simulation.run(options.steps);
  assert.deepEqual(simulation.errors, []);
  assert.equal(simulation.compacted, 0);
  const random = createRandom(options.seed + 1);
  for (let sample = 0; sample < options.samples; sample += 1) {
    // The previous backup node may be the last to write the coverage marker.
    const wanted = simulation.states[random(simulation.states.length - (options.overlap ? 4 : 0))];
    assert.ok(wanted !== undefined);
    const what = `seed ${options.seed}, at ${new Date(wanted.at).toISOString()}`;
    // After a failover, the new node replays changes without their times, and the test's clock outruns etcd's read barriers.
    // That may cause a rejection, but never a wrong state.
    const mayReject = options.overlap || options.isEtcd === true;
    const found = await simulation.restored(wanted.at).catch((error: unknown) => {
      if (!(mayReject && error instanceof BackupError && error.code === "backup-uncertain-time")) throw error;
      return simulation.restored(undefined, wanted.revision);
    });
    assert.equal(formatState(found), formatState(wanted.state), what);
  }
  const last = simulation.states.at(-1);
  assert.ok(last !== undefined);
  if (!options.overlap)
    assert.equal(formatState(await simulation.restored(last.at)), formatState(last.state), "after the rest");
  assert.equal(formatState(await simulation.restored()), formatState(last.state), `seed ${options.seed}, at the end`);
}

function formatState(state: ReadonlyMap<string, string>): string {
  return [...state]
    .sort(([left], [right]) => (left < right ? -1 : 1))
    .map(([key, value]) => `${key}=${value.length > 20 ? `${value.slice(0, 8)}…${value.length}` : value}`)
    .join(" ");
}

const settings = { storage: { type: "filesystem", encryption: false }, password: undefined, create: true } as const;

for (let round = 0; round < 4; round += 1) {
  test(`embedded store, seed ${testSeed + round}`, async (t) => {
    const directory = await temporaryDirectory(t);
    const store = await openEmbeddedStore({ directory: join(directory, "store") });
    t.after(() => store.close());
    const defaults = { path: join(directory, "backups"), prefix: "orders" };
    const repository = await openRepository({ ...settings, defaults });
    const file = join(directory, "store", "store.sqlite");
    const sourceOf = (now: () => number) => embeddedSource({ store, file, now });
    const overlap = round % 2 === 1;
    await checkSimulation({ store, repository, sourceOf, seed: testSeed + round, overlap, steps: 150, samples: 15 });
    await repository.close();
  });
}

let cluster: TestCluster;
before(async () => {
  cluster = await TestCluster.start();
});
after(() => cluster.stop());

for (const [name, cacheBytes] of [
  ["from memory", 64 * 1024 * 1024],
  ["without a cache", 0],
] as const) {
  test(`etcd, ${name}, seed ${testSeed}`, async (t) => {
    const directory = await temporaryDirectory(t);
    const opened = await openTestStore(cluster.endpoints, { cacheBytes });
    const { store, client } = opened;
    t.after(() => opened.close());
    await store.txn({ then: [{ operation: "deleteRange", prefix: "" }] });
    const defaults = { path: join(directory, "backups"), prefix: "orders" };
    const repository = await openRepository({ ...settings, defaults });
    const sourceOf = (now: () => number) => etcdSource({ store, client, now });
    await checkSimulation({
      store,
      repository,
      sourceOf,
      seed: testSeed,
      overlap: false,
      isEtcd: true,
      steps: 150,
      samples: 15,
    });
    await repository.close();
  });
}

/** Tests replication against Ollama stubs. Block transfers are tested with real Ollama servers. */
import assert from "node:assert/strict";
import { createServer } from "node:http";
import { once } from "node:events";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { test, type TestContext } from "node:test";
import { openTestStore } from "../../../store/testing/test-store.ts";
import { DeletionPause } from "../../../cluster/deletion-pause.ts";
import { recordingLog, temporaryDirectory } from "../../../node/testing/in-process-node.ts";
import { BackendClient } from "../proxy/backend-client.ts";
import type { ModelCopy } from "../types.ts";
import { watchFleet } from "./fleet-watch.ts";
import { BlockOffers } from "./offers.ts";
import { ModelReplicator } from "./replicator.ts";
import { DiskSpaceTracker } from "./disk-space.ts";
import { fakeBackend, fakeCopy, TestFleet, testSettings } from "./testing/fake-fleet.ts";
import { ChangeLocks } from "./change-locks.ts";
import { ModelRecords } from "./records.ts";

interface RecordedRequest {
  path: string;
  body: unknown;
}

/** Creates a replicator for node-2/local, which is an HTTP stub. node-1/local has `tiny:latest`. */
async function prepare(t: TestContext, respond: (received: RecordedRequest) => { status?: number; lines: unknown[] }) {
  const directory = await temporaryDirectory(t);
  const store = await openTestStore(t);
  const received: RecordedRequest[] = [];
  const server = createServer((request, response) => {
    const fixture: Buffer[] = [];
    request.on("data", (part: Buffer) => fixture.push(part));
    request.on("end", () => {
      const recorded = { path: request.url ?? "", body: JSON.parse(Buffer.concat(fixture).toString()) as unknown };
      received.push(recorded);
      const { status = 200, lines } = respond(recorded);
      response.writeHead(status).end(lines.map((line) => `${JSON.stringify(line)}\n`).join(""));
    });
  });
  server.listen(0, "127.0.0.1");
  await once(server, "listening");
  t.after(() => server.close());
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const own = [{ id: "node-2/local", name: "local", url, modelsDirectory: null }];
  const first = fakeBackend("node-1/local", { models: [fakeCopy("tiny:latest")] });
  const fleet = new TestFleet();
  const { log, records } = recordingLog();
  const setModels = (models: readonly ModelCopy[]): void => {
    const backends = [first, fakeBackend("node-2/local", { models, local: true })];
    fleet.set(backends.map((backend) => ({ ...backend, ...changes.apply(backend) })));
  };
  const outcomes: string[] = [];
  let counted = Promise.withResolvers<undefined>();
  let now = Date.parse("2026-03-01T00:00:00Z");
  const changes = new ModelRecords({ store, log, now: () => now });
  const locks = new ChangeLocks({ store, log, onChange: () => undefined });
  setModels([]);
  /**
   * Records a client's change, and waits until this node has seen it.
   * @param digests none for a delete
   */
  const change = async (digests: string[]): Promise<void> => {
    const seen = new Promise<void>((resolve) => changes.onChange(resolve));
    const lock = await locks.acquire("tiny", "exclusive", t.signal);
    await changes.commit("tiny", { digests, pulled: false, seen: [], reached: [], updated: [] }, lock);
    await Promise.all([seen, lock.release()]);
  };
  const diskSpace = new DiskSpaceTracker({ store, localBackends: () => own, log });
  const blocksDirectory = join(directory, "blocks");
  const offers = new BlockOffers({ localBackends: () => own, blocksDirectory });
  const rounds: (() => void)[] = [];
  offers.prune = () => {
    for (const resolve of rounds.splice(0)) resolve();
    return Promise.resolve();
  };
  const deletionPause = new DeletionPause({ store, primaryStore: store, now: () => now });
  const replicator: ModelReplicator = new ModelReplicator({
    deletionPause,
    fleet,
    blocksDirectory,
    records: changes,
    locks,
    diskSpace,
    offers,
    log,
    settings: () => testSettings({ pulls: { automatic: ["*"] } }),
    localBackends: () => own,
    client: new BackendClient(undefined),
    p2p: () => ({ fetchBlock: () => Promise.reject(new Error("no blocks in this test")) }),
    p2pEnabled: () => false,
    metrics: {
      transferred: (way, outcome) => {
        outcomes.push(`${way} ${outcome}`);
        counted.resolve(undefined);
      },
      received: () => undefined,
    },
    now: () => now,
    retryMilliseconds: 20,
  });
  t.after(watchFleet(fleet, replicator.wake.bind(replicator), 1));
  changes.start();
  await changes.ready;
  diskSpace.start();
  t.after(() => Promise.all([changes.stop(), diskSpace.close(), replicator.stop()]));
  const nextOutcome = async (): Promise<string | undefined> => {
    if (outcomes.length === 0) await counted.promise;
    counted = Promise.withResolvers();
    return outcomes.shift();
  };
  const advanceClock = (milliseconds: number): void => {
    now += milliseconds;
  };
  /** Resolves at the end of the current round, or of the next one. */
  const round = (): Promise<void> =>
    new Promise((resolve) => {
      rounds.push(resolve);
    });
  return {
    replicator,
    fleet,
    setModels,
    received,
    records,
    nextOutcome,
    round,
    change,
    locks,
    advanceClock,
    deletionPause,
  };
}

test("pulls a copy if no blocks are available, and retries on failure", async (t) => {
  let failures = 1;
  const fixture = await prepare(t, () =>
    failures-- > 0 ? { lines: [{ status: "pulling" }, { error: "no such host" }] } : { lines: [{ status: "success" }] },
  );
  fixture.fleet.onRefresh = () => {
    if (failures < 0) fixture.setModels([fakeCopy("tiny:latest")]);
    return Promise.resolve();
  };
  fixture.replicator.start();
  assert.equal(await fixture.nextOutcome(), "pull failed");
  assert.equal(fixture.records.find(({ level }) => level === 40)?.["reason"], "no such host");
  fixture.advanceClock(20);
  assert.equal(await fixture.nextOutcome(), "pull done");
  assert.deepEqual(fixture.received, Array(2).fill({ path: "/api/pull", body: { model: "tiny:latest" } }));
  assert.equal(fixture.replicator.wanted.get("tiny:latest"), 2);
});

test("undoes a pull that returned a different version, and does not retry it", async (t) => {
  const fixture = await prepare(t, () => ({ lines: [{ status: "success" }] }));
  fixture.fleet.onRefresh = () => {
    const deleted = fixture.received.at(-1)?.path !== "/api/pull";
    const modifiedAt = "2026-02-28T00:00:00Z";
    fixture.setModels(deleted ? [] : [fakeCopy("tiny:latest", { digest: "b".repeat(64), modifiedAt })]);
    return Promise.resolve();
  };
  const first = fixture.round();
  fixture.replicator.start();
  assert.equal(await fixture.nextOutcome(), "pull failed");
  await first;
  fixture.advanceClock(3_600_000);
  const second = fixture.round();
  fixture.replicator.wake();
  await second;
  assert.deepEqual(
    fixture.received.map(({ path }) => path),
    ["/api/pull", "/api/delete"],
  );
});

test("removes the copies of a deleted model", async (t) => {
  const fixture = await prepare(t, () => ({ status: 404, lines: [{ error: "model 'tiny' not found" }] }));
  await fixture.change([]);
  fixture.setModels([fakeCopy("tiny:latest")]);
  const round = fixture.round();
  fixture.replicator.start();
  await round;
  assert.deepEqual(fixture.received, [{ path: "/api/delete", body: { model: "tiny:latest" } }]);
});

test("keeps the copies of a deleted model while deletion is paused", async (t) => {
  const fixture = await prepare(t, () => ({ lines: [] }));
  await fixture.deletionPause.extend(3_600_000);
  await fixture.change([]);
  fixture.setModels([fakeCopy("tiny:latest")]);
  const round = fixture.round();
  fixture.replicator.start();
  await round;
  assert.deepEqual(fixture.received, []);
});

test("does not remove the build that a client created during its pull", async (t) => {
  const fixture = await prepare(t, () => ({ lines: [{ status: "success" }] }));
  fixture.fleet.onRefresh = async () => {
    if (fixture.received.length === 0) return;
    await fixture.change(["b".repeat(64)]);
    fixture.setModels([fakeCopy("tiny:latest", { digest: "b".repeat(64) })]);
  };
  const round = fixture.round();
  fixture.replicator.start();
  await round;
  assert.deepEqual(
    fixture.received.map(({ path }) => path),
    ["/api/pull"],
  );
});

test("starts no transfer during a change, even if it has not seen the lock yet", async (t) => {
  const fixture = await prepare(t, () => ({ lines: [{ status: "success" }] }));
  const lock = await fixture.locks.acquire("tiny", "exclusive", t.signal);
  const round = fixture.round();
  fixture.replicator.start();
  await round;
  await lock.release();
  assert.deepEqual(fixture.received, []);
});

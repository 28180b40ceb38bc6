/** Tests replication against Ollama stubs. Block transfers are tested with real Ollama servers. */
import assert from "node:assert/strict";
import { createServer } from "node:http";
import { once } from "node:events";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { test, type TestContext } from "node:test";
import { recordingLog, temporaryDirectory } from "../../../node/testing/in-process-node.ts";
import { openTestStore } from "../../tasks/testing/nodes.ts";
import { BackendClient } from "../proxy/backend-client.ts";
import type { ModelCopy } from "../types.ts";
import { BlockOffers } from "./offers.ts";
import { CopyKeeper } from "./copy-keeper.ts";
import { Room } from "./room.ts";
import { backendOf, copyOf, TestFleet, testSettings } from "./testing/fake-fleet.ts";
import { Tombstones } from "./tombstones.ts";

interface Asked {
  path: string;
  body: unknown;
}

/** Creates a replicator for node-2/local, which is an HTTP stub. node-1/local has `tiny:latest`. */
async function prepare(t: TestContext, answer: (asked: Asked) => { status?: number; lines: unknown[] }) {
  const directory = await temporaryDirectory(t);
  const store = await openTestStore(t);
  const asked: Asked[] = [];
  const server = createServer((request, response) => {
    const parts: Buffer[] = [];
    request.on("data", (part: Buffer) => parts.push(part));
    request.on("end", () => {
      const question = { path: request.url ?? "", body: JSON.parse(Buffer.concat(parts).toString()) as unknown };
      asked.push(question);
      const { status = 200, lines } = answer(question);
      response.writeHead(status).end(lines.map((line) => `${JSON.stringify(line)}\n`).join(""));
    });
  });
  server.listen(0, "127.0.0.1");
  await once(server, "listening");
  t.after(() => server.close());
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const own = [{ id: "node-2/local", name: "local", url, modelsDirectory: null }];
  const first = backendOf("node-1/local", { models: [copyOf("tiny:latest")] });
  const fleet = new TestFleet();
  const become = (models: readonly ModelCopy[]): void => {
    fleet.set([first, backendOf("node-2/local", { models, local: true })]);
  };
  become([]);
  const { log, records } = recordingLog();
  const outcomes: string[] = [];
  let counted = Promise.withResolvers<undefined>();
  let now = Date.parse("2026-03-01T00:00:00Z");
  const tombstones = new Tombstones({
    ...{ store, log, now: () => now },
    onChange: () => {
      known.resolve(undefined);
      keeper.wake();
    },
  });
  const known = Promise.withResolvers<undefined>();
  /** Deletes the model and waits until this node has seen the tombstone. */
  const forgotten = async (): Promise<void> => {
    await tombstones.forget("tiny");
    await known.promise;
  };
  const room = new Room({ store, own: () => own, log });
  const blocksDirectory = join(directory, "blocks");
  const offers = new BlockOffers({ own: () => own, blocksDirectory });
  const rounds: (() => void)[] = [];
  offers.prune = () => {
    for (const resolve of rounds.splice(0)) resolve();
    return Promise.resolve();
  };
  const keeper: CopyKeeper = new CopyKeeper({
    ...{ fleet, blocksDirectory, tombstones, room, offers, log },
    settings: () => testSettings(),
    own: () => own,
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
    pauseMilliseconds: 1,
  });
  tombstones.start();
  room.start();
  t.after(() => Promise.all([tombstones.stop(), room.stop(), keeper.stop()]));
  const nextOutcome = async (): Promise<string | undefined> => {
    if (outcomes.length === 0) await counted.promise;
    counted = Promise.withResolvers();
    return outcomes.shift();
  };
  const pass = (milliseconds: number): void => {
    now += milliseconds;
  };
  /** Resolves at the end of the current round, or of the next one. */
  const round = (): Promise<void> =>
    new Promise((resolve) => {
      rounds.push(resolve);
    });
  return { keeper, fleet, become, asked, records, nextOutcome, round, forgotten, pass };
}

test("pulls a copy if no blocks are available, and retries on failure", async (t) => {
  let failures = 1;
  const parts = await prepare(t, () =>
    failures-- > 0 ? { lines: [{ status: "pulling" }, { error: "no such host" }] } : { lines: [{ status: "success" }] },
  );
  parts.fleet.onRefresh = () => {
    if (failures < 0) parts.become([copyOf("tiny:latest")]);
    return Promise.resolve();
  };
  parts.keeper.start();
  assert.equal(await parts.nextOutcome(), "pull failed");
  assert.equal(parts.records.find(({ level }) => level === 40)?.["reason"], "no such host");
  parts.pass(20);
  assert.equal(await parts.nextOutcome(), "pull done");
  assert.deepEqual(parts.asked, Array(2).fill({ path: "/api/pull", body: { model: "tiny:latest" } }));
  assert.equal(parts.keeper.wanted.get("tiny:latest"), 2);
});

test("undoes a pull that returned a different version, and does not retry it", async (t) => {
  const parts = await prepare(t, () => ({ lines: [{ status: "success" }] }));
  parts.fleet.onRefresh = () => {
    const deleted = parts.asked.some(({ path }) => path === "/api/delete");
    const modifiedAt = "2026-02-28T00:00:00Z";
    parts.become(deleted ? [] : [copyOf("tiny:latest", { digest: "b".repeat(64), modifiedAt })]);
    return Promise.resolve();
  };
  const first = parts.round();
  parts.keeper.start();
  assert.equal(await parts.nextOutcome(), "pull failed");
  await first;
  parts.pass(3_600_000);
  const second = parts.round();
  parts.keeper.wake();
  await second;
  assert.deepEqual(
    parts.asked.map(({ path }) => path),
    ["/api/pull", "/api/delete"],
  );
});

test("removes the copies of a deleted model", async (t) => {
  const parts = await prepare(t, () => ({ status: 404, lines: [{ error: "model 'tiny' not found" }] }));
  const removed = Promise.withResolvers<undefined>();
  parts.fleet.onRefresh = () => {
    parts.become([]);
    removed.resolve(undefined);
    return Promise.resolve();
  };
  parts.become([copyOf("tiny:latest")]);
  parts.keeper.start();
  await parts.forgotten();
  await removed.promise;
  assert.deepEqual(parts.asked, [{ path: "/api/delete", body: { model: "tiny:latest" } }]);
});

test("discards a model that was deleted during the pull", async (t) => {
  const parts = await prepare(t, ({ path }) => ({ lines: path === "/api/pull" ? [{ status: "success" }] : [] }));
  parts.fleet.onRefresh = async () => {
    const deleted = parts.asked.some(({ path }) => path === "/api/delete");
    if (!deleted) await parts.forgotten();
    parts.become(deleted ? [] : [copyOf("tiny:latest", { modifiedAt: "2026-03-01T00:00:01Z" })]);
  };
  parts.keeper.start();
  assert.equal(await parts.nextOutcome(), "pull failed");
  assert.deepEqual(
    parts.asked.map(({ path }) => path),
    ["/api/pull", "/api/delete"],
  );
});

/**
 * Point-in-time restores of a real cluster that was under load during leader changes and crashes. TEST_SEED reproduces the
 * random choices.
 */
import assert from "node:assert/strict";
import { rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { DatabaseSync } from "node:sqlite";
import { test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { stringify } from "yaml";
import { resolutionMilliseconds } from "../../node-runtime/backup/repository/point-in-time.ts";
import { freePorts } from "../support/ports.ts";
import { Random, testSeed } from "../support/random.ts";
import { RunningCluster } from "../support/running-cluster.ts";
import { folderFor } from "../support/temporary.ts";
import { until } from "../support/until.ts";
import { run } from "./restore-support.ts";

const restores = 100;

interface Write {
  key: string;
  sentAt: number;
  /** Undefined if the client never learned the outcome. */
  acknowledgedAt?: number;
  revision?: number;
}

test(`${restores} restores to random times have every acknowledged write (seed ${testSeed})`, async (t) => {
  const random = new Random(testSeed);
  const folder = folderFor(t);
  const storage = { path: join(folder, "backups"), encryption: false };
  const backup = { enabled: true, storage, delta: { interval: "5s" }, drill: { enabled: false } };
  const cluster = await RunningCluster.start(t, 3, { backup });
  const ids = cluster.others();
  const backUp = (id: string) => cluster.expectOk(id, "/api/v1/backups", { method: "POST" });
  await until("the first backup", 90_000, () => backUp("node-1"));

  const writes: Write[] = [];
  const stop = new AbortController();
  const clients = ids.map(async (id) => {
    while (!stop.signal.aborted) {
      const write: Write = { key: `key-${writes.length}`, sentAt: Date.now() };
      writes.push(write);
      try {
        const { mod_revision: revision } = await cluster.put(id, write.key, 1);
        Object.assign(write, { acknowledgedAt: Date.now(), revision });
      } catch {
        await delay(100);
      }
      await delay(10);
    }
  });
  const begin = Date.now();
  const faults = ["transfer", "kill", "pause", "transfer", "kill", "full backup"];
  while (faults.length > 0) {
    await delay(6_000 + random.below(5_000));
    const [fault] = faults.splice(random.below(faults.length), 1);
    const leader = await cluster.leader();
    if (fault === "transfer") {
      await cluster.request(leader, "/api/v1/cluster/transfer-leadership", { method: "POST", body: {} });
    } else if (fault === "kill") {
      await cluster.kill(leader);
      cluster.launch(leader);
      await cluster.ready();
    } else if (fault === "pause") {
      // Its etcd stays leader, so writes continue while the node that records them is frozen.
      cluster.process(leader).kill("SIGSTOP");
      await delay(2_000);
      cluster.process(leader).kill("SIGCONT");
    } else await backUp(leader);
  }
  await delay(6_000);
  const end = Date.now();
  stop.abort();
  await Promise.all(clients);
  await until("all writes are backed up", 180_000, async () => {
    const { latest } = (await cluster.expectOk("node-1", "/api/v1/backups")) as { latest: { covered_until: string } };
    return Date.parse(latest.covered_until) > end + 1_000 || undefined;
  });
  await Promise.all(ids.map((id) => cluster.stop(id)));

  const config = join(folder, "restored.yaml");
  const dataDirectory = join(folder, "restored");
  const [port] = await freePorts(1);
  const node = { system: "coordinator", node: { id: "restored" }, cluster: { name: "test" }, api: { port } };
  await writeFile(config, stringify({ ...node, storage: { data_dir: dataDirectory }, backup }));
  const restore = async (...target: string[]) => {
    await rm(dataDirectory, { recursive: true, force: true });
    const { code, errors } = await run("restore-data", "--config", config, ...target);
    if (code !== 0) return errors;
    using database = new DatabaseSync(join(dataDirectory, "store", "store.sqlite"));
    const rows = database.prepare("SELECT key FROM live WHERE key LIKE 'kv/%'").all();
    return new Set(rows.map(({ key }) => String(key).slice("kv/".length)));
  };

  let restored = 0;
  let refused = 0;
  let furthest = 0;
  while (restored < restores) {
    const at = begin + random.below(end - begin);
    const what = `seed ${testSeed}, ${new Date(at).toISOString()}`;
    const keys = await restore("--at", new Date(at).toISOString());
    if (typeof keys === "string") {
      const [, from = "", to = ""] = /acknowledged at unknown times between (\S+) and (\S+)\. /.exec(keys) ?? [];
      assert.ok(Date.parse(from) <= at && at <= Date.parse(to), `${what}: ${keys}`);
      const [, certainAt = ""] = /last certain state before that time \((\S+)\)/.exec(keys) ?? assert.fail(keys);
      const rounded = await restore("--at", new Date(at).toISOString(), "--round-down");
      if (typeof rounded === "string") assert.fail(`${what}: ${rounded}`);
      const [, revision] = /(\d+) has none of these writes/.exec(keys) ?? [];
      const wrong = writes.filter((write) =>
        rounded.has(write.key) ? write.sentAt > at : (write.revision ?? Infinity) <= Number(revision),
      );
      assert.deepEqual(wrong, [], `${what}, rounded down to ${certainAt}`);
      refused += 1;
      assert.ok(refused < 2 * restores, "most times are refused");
      continue;
    }
    restored += 1;
    const missing = writes.filter(({ key, acknowledgedAt = Infinity }) => acknowledgedAt < at && !keys.has(key));
    assert.deepEqual(missing, [], what);
    const overshoot = Math.max(0, ...writes.filter(({ key }) => keys.has(key)).map(({ sentAt }) => sentAt - at));
    assert.ok(overshoot <= resolutionMilliseconds, `${what}: has a write that was sent ${overshoot} ms later`);
    furthest = Math.max(furthest, overshoot);
  }

  const acknowledged = writes.filter(({ revision }) => revision !== undefined);
  for (let turn = 0; turn < 10; turn += 1) {
    const { revision: target = 0 } = random.pick(acknowledged);
    const keys = await restore("--revision", String(target));
    if (typeof keys === "string") assert.fail(keys);
    const wrong = acknowledged.filter(({ key, revision = 0 }) => keys.has(key) !== revision <= target);
    assert.deepEqual(wrong, [], `seed ${testSeed}, revision ${target}`);
  }
  t.diagnostic(`${acknowledged.length} writes; ${refused} times refused; at most ${furthest} ms past the target`);
});

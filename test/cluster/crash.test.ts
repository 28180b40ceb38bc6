import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { launch, createNodeSetup, spawnNode, type NodeSetup } from "../support/running-cluster.ts";
import { testSeed, Random } from "../support/random.ts";
import { until } from "../support/until.ts";
import { findLostWrites, AcknowledgedWrites, writeUntilKilled } from "./acknowledged-writes.ts";

const kills = 50;
const clients = 16;

/** Share of rounds before which the node is also killed while it starts. */
const startKills = 0.3;

async function killDuringStart(location: NodeSetup, afterMilliseconds: number): Promise<void> {
  const node = launch(location);
  await Promise.race([delay(afterMilliseconds), node.ended]);
  node.process.kill("SIGKILL");
  assert.equal(await node.ended, "SIGKILL", node.errors());
}

test(`kill -9 loses no acknowledged write, ${kills} times under load`, { timeout: 900_000 }, async (t) => {
  const random = new Random(testSeed);
  // Keep history and finished tasks, so that everything can be verified.
  const location = await createNodeSetup({ tasks: { max_queued: 1_000_000 } });
  t.after(location.remove);
  const total = { keys: 0, tasks: 0, completed: 0 };
  let acked = new AcknowledgedWrites();
  for (let round = 1; round <= kills; round += 1) {
    if (random.number() < startKills) await killDuringStart(location, random.number() * 400);
    const node = await spawnNode(location);
    // Everything acknowledged before the previous kill must still be there.
    assert.deepEqual(await findLostWrites(location.url, acked), [], `round ${round}, TEST_SEED=${testSeed}`);
    acked = new AcknowledgedWrites();
    const writers = Array.from({ length: clients }, (_, client) =>
      writeUntilKilled(location.url, `r${round}c${client}`, acked),
    );
    const { completed } = acked;
    const isLate = random.number() < 0.5;
    const kill = async () => {
      // On a busy host, the pause alone may end before any task is completed.
      if (isLate)
        await until("a completion is acknowledged", 180_000, () => Promise.resolve(completed.size || undefined));
      await delay(20 + random.number() * 180);
    };
    await Promise.race([kill(), Promise.all(writers)]);
    node.process.kill("SIGKILL");
    assert.equal(await node.ended, "SIGKILL");
    await Promise.all(writers);
    total.keys += acked.keys.size;
    total.tasks += acked.tasks.size;
    total.completed += acked.completed.size;
  }
  const node = await spawnNode(location);
  assert.deepEqual(await findLostWrites(location.url, acked), [], `last round, TEST_SEED=${testSeed}`);
  node.process.kill("SIGTERM");
  assert.equal(await node.ended, 0);
  t.diagnostic(`${total.keys} keys, ${total.tasks} tasks, ${total.completed} completions acknowledged`);
  assert.ok(total.keys > 100 && total.tasks > 0 && total.completed > 0);
});

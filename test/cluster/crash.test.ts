import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { findBroken, Promises, writeUntilGone } from "./acknowledged-writes.ts";
import { launch, makePlace, spawnNode, type NodePlace } from "../support/running-cluster.ts";
import { testSeed, Random } from "../support/random.ts";
import { until } from "../support/until.ts";

const kills = 50;
const clients = 16;

/** Share of rounds before which the node is also killed while it starts. */
const startKills = 0.3;

async function killDuringStart(place: NodePlace, afterMilliseconds: number): Promise<void> {
  const node = launch(place);
  await Promise.race([delay(afterMilliseconds), node.ended]);
  node.process.kill("SIGKILL");
  assert.equal(await node.ended, "SIGKILL", node.errors());
}

test(`kill -9 loses no acknowledged write, ${kills} times under load`, { timeout: 900_000 }, async (t) => {
  const random = new Random(testSeed);
  // Keep history and finished tasks, so that everything can be verified.
  const place = await makePlace({ tasks: { max_queued: 1_000_000 } });
  t.after(place.remove);
  const total = { keys: 0, tasks: 0, completed: 0 };
  let promises = new Promises();
  for (let round = 1; round <= kills; round += 1) {
    if (random.number() < startKills) await killDuringStart(place, random.number() * 400);
    const node = await spawnNode(place);
    // Everything acknowledged before the previous kill must still be there.
    assert.deepEqual(await findBroken(place.url, promises), [], `round ${round}, TEST_SEED=${testSeed}`);
    promises = new Promises();
    const writers = Array.from({ length: clients }, (_, client) =>
      writeUntilGone(place.url, `r${round}c${client}`, promises),
    );
    const { completed } = promises;
    const isLate = random.number() < 0.5;
    const kill = async () => {
      // On a busy host, the pause alone may end before any task is completed.
      if (isLate)
        await until("a completion is acknowledged", 60_000, () => Promise.resolve(completed.size || undefined));
      await delay(20 + random.number() * 180);
    };
    await Promise.race([kill(), Promise.all(writers)]);
    node.process.kill("SIGKILL");
    assert.equal(await node.ended, "SIGKILL");
    await Promise.all(writers);
    total.keys += promises.keys.size;
    total.tasks += promises.tasks.size;
    total.completed += promises.completed.size;
  }
  const node = await spawnNode(place);
  assert.deepEqual(await findBroken(place.url, promises), [], `last round, TEST_SEED=${testSeed}`);
  node.process.kill("SIGTERM");
  assert.equal(await node.ended, 0);
  t.diagnostic(`${total.keys} keys, ${total.tasks} tasks, ${total.completed} completions acknowledged`);
  assert.ok(total.keys > 100 && total.tasks > 0 && total.completed > 0);
});

/** Three members with Weaviate on a network that drops packets. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { timed } from "../support/until.ts";
import { assertFound, batchOf, documentOf, untilRedundant } from "./grape-cluster.ts";
import { Pod } from "./pod-cluster.ts";

const needsRoot = { skip: process.getuid?.() !== 0 };

test("writes continue and searches are current while members restart at new addresses", needsRoot, async (t) => {
  const pods = await Pod.startCluster(t);
  await pods[0]?.client.post("documents/batch", batchOf(0, 2_000));
  for (const { client } of pods) await untilRedundant(client, 3);
  let serving = pods;
  const stop = new AbortController();
  t.after(() => {
    stop.abort();
  });
  const repeat = async (work: (pod: Pod, round: number) => Promise<void>): Promise<void> => {
    for (let round = 0; !stop.signal.aborted; round += 1) {
      await work(serving[round % serving.length] as Pod, round).catch((error: unknown) => failures.push(String(error)));
      await delay(50);
    }
  };
  const acknowledged = [0];
  const failures: string[] = [];
  const wrong: string[] = [];
  let writtenAt = performance.now();
  let longestPause = 0;
  let searches = 0;
  const load = [
    repeat(async ({ client }, round) => {
      // An overwrite also deletes an object, which takes a different path in Weaviate.
      await client.post("documents/batch", { documents: [documentOf(2_000 + round), documentOf(1)] });
      acknowledged.push(2_000 + round);
      longestPause = Math.max(longestPause, performance.now() - writtenAt);
      writtenAt = performance.now();
    }),
    repeat(async ({ client, id }, round) => {
      const seed = acknowledged.at(-1 - (round % 50)) ?? 0;
      const found = await client.searchIds({ vector: documentOf(seed).vector, top_k: 1 });
      searches += 1;
      if (found[0] !== `d${seed}`) wrong.push(`${id} returned [${found.join()}] for d${seed}`);
    }),
  ];
  for (const pod of pods) {
    serving = pods.filter((other) => other !== pod);
    await timed(t, `${pod.id} restarts`, () => pod.restart());
    serving = pods;
    await timed(t, `${pod.id} catches up`, () => untilRedundant(pod.client, 3));
  }
  stop.abort();
  await Promise.all(load);
  t.diagnostic(`longest pause of writes: ${(longestPause / 1_000).toFixed(1)} s`);
  t.diagnostic(
    `${acknowledged.length} writes, ${searches} searches, ${wrong.length} wrong, ${failures.length} failed ${failures[0] ?? ""}`,
  );
  assert.deepEqual(wrong, []);
  assert.doesNotMatch(failures.join("\n"), /Weaviate (?:has not accepted|does not accept)/);
  for (const { client } of pods)
    await assertFound(
      client,
      acknowledged.filter((_, at) => at % 5 === 0),
    );
});

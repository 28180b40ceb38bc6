/** Compares single nodes with tracing off, at the default sample rate, and with every request sampled. */
import { createNodeSetup, spawnNode } from "../support/running-cluster.ts";
import { startJaeger } from "../tracing/jaeger.ts";
import { fillThroughApi } from "./fill.ts";
import { manyClients, type Rounds, runRounds, type Scenario, warmUp } from "./rounds.ts";

/** @param command the node executable */
export async function measureTracing(seconds: number, command: string): Promise<Rounds> {
  await using cleanup = new AsyncDisposableStack();
  const { endpoint } = await startJaeger({
    after: (stop) => {
      cleanup.defer(stop as () => Promise<void>);
    },
  });
  const sides: Scenario[] = [];
  for (const [name, rate] of Object.entries({ off: undefined, "10% sampled": 0.1, "all sampled": 1 })) {
    const tracing = rate === undefined ? {} : { enabled: true, sample_rate: rate, endpoint };
    const setup = { ...(await createNodeSetup({ monitoring: { tracing } })), command };
    cleanup.defer(setup.remove);
    const node = await spawnNode(setup);
    cleanup.defer(async () => {
      node.process.kill("SIGTERM");
      await node.ended;
    });
    await fillThroughApi(setup.url);
    sides.push({ name, kind: "read", generator: "load.ts", addresses: [setup.url], pids: [node.process.pid ?? 0] });
  }
  await warmUp(sides);
  return await runRounds(sides, manyClients, seconds, 3);
}

/** Tests that the process survives any worker failure and restarts the worker. */
import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { recordingLog } from "../node/testing/in-process-node.ts";
import { defaultTimings, type WorkerSettings } from "./settings.ts";
import { WorkerSupervisor, type WorkerStatus } from "./supervisor.ts";

function createSettings(nodeId: string): WorkerSettings {
  return {
    nodeId,
    cluster: "test",
    identityFile: "/nowhere",
    listen: [],
    announce: [],
    joinToken: undefined,
    bootstrap: [],
    peers: [],
    allowedPeers: [],
    members: undefined,
    mdns: false,
    dht: "off",
    blockDirectory: "/nowhere",
    timings: defaultTimings,
  };
}

/**
 * Starts a failing worker, then a healthy one.
 * @returns the states until it is running
 */
async function failOnce(t: TestContext, failure: string): Promise<WorkerStatus[]> {
  const states: WorkerStatus[] = [];
  const { promise: running, resolve } = Promise.withResolvers<undefined>();
  const failures = [failure];
  const supervisor = new WorkerSupervisor({
    file: new URL("./testing/failing-worker.ts", import.meta.url),
    memory: { maxOldGenerationSizeMb: 16, maxYoungGenerationSizeMb: 2 },
    settings: () => createSettings(failures.shift() ?? "run"),
    onMessage: () => undefined,
    onPhase: (status) => {
      states.push(status);
      if (status.phase === "running") resolve(undefined);
    },
    log: recordingLog().log,
    firstPauseMilliseconds: 10,
  });
  t.after(() => supervisor.stop());
  supervisor.start();
  await running;
  return states;
}

for (const [failure, message] of [
  ["exit", /exited with code 3/],
  ["throw", /thrown in the worker/],
  ["reject", /rejected in the worker/],
  ["memory", /memory/],
] as const) {
  test(`restarts a worker that fails with ${failure}`, async (t) => {
    const states = await failOnce(t, failure);
    assert.deepEqual(
      states.map(({ phase }) => phase),
      ["starting", "waiting", "starting", "running"],
    );
    const { lastFailure, restarts } = states.at(-1) ?? {};
    assert.equal(restarts, 1);
    assert.equal(lastFailure?.code, "worker-died");
    assert.match(lastFailure.message, message);
  });
}

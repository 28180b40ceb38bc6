/**
 * A real node in a child process with an IPC channel: `node recorded-node.ts <config file>`. It reports all signals once a
 * second, using the collector's reader, and injects the faults that its parent requests.
 */
import assert from "node:assert/strict";
import { monitorEventLoopDelay } from "node:perf_hooks";
import { parseSize } from "@quorumkit/schema";
import type { MemberStatusPoll } from "../../node-runtime/cluster/membership/member-status-poll.ts";
import { loadConfig } from "../../node-runtime/config/load.ts";
import { SignalReader, type TimedSample } from "../../node-runtime/fault-tolerance/detection/signals.ts";
import { assemble } from "../../node-runtime/node/assemble.ts";
import type { LoopDelay } from "../../node-runtime/common/event-loop.ts";
import { createPhases } from "../../node-runtime/node/node-phases.ts";
import { startPhases } from "../../node-runtime/common/phases.ts";

/** A command from the parent: block the event loop, or leak memory. */
export interface FaultCommand {
  stallMilliseconds?: number;
  leakBytes?: number;
}

/** Sent to the parent once a second. */
export interface NodeReport {
  sample: TimedSample;
  enginePid: number | null;
  leads: boolean;
}

const second = 1_000;
const resolution = 10;

const [file = ""] = process.argv.slice(2);
assert.ok(process.send !== undefined, "it has to be forked");
const send = process.send.bind(process);
const node = await assemble(await loadConfig({ file, environment: process.env }), {});
const noop = () => undefined;
const stopPhases = await startPhases(createPhases(node), {
  starting: noop,
  started: noop,
  stopped: noop,
  stopFailed: noop,
});
const { deps } = node;
const { engine } = node.started;
const { config } = deps;

// Like the node's own monitors, but with one-second instead of five-second windows.
deps.load.stop();
const histogram = monitorEventLoopDelay({ resolution });
histogram.enable();
let delay: LoopDelay = { meanMilliseconds: 0, maximumMilliseconds: 0 };
let latestPoll: MemberStatusPoll | undefined;
const reader = new SignalReader({
  nodeId: config.current.node.id,
  load: deps.load,
  loop: {
    get delay() {
      return delay;
    },
  },
  store: () => engine?.store,
  latestPoll: () => latestPoll,
  enginePid: () => engine?.pid(),
  plannedRestarts: () => 0,
  dataDirectory: config.current.storage.dataDir,
  quotaBytes: () => (engine?.cluster === undefined ? null : parseSize(config.current.consensus.quota)),
  now: Date.now,
  elapsed: () => performance.now(),
});

async function sample(): Promise<void> {
  const late = (nanoseconds: number): number => Math.max(0, nanoseconds / 1e6 - resolution);
  delay = { meanMilliseconds: late(histogram.mean), maximumMilliseconds: late(histogram.max) };
  histogram.reset();
  await deps.load.sample();
  const report: NodeReport = {
    sample: await reader.read(60 * second),
    enginePid: engine?.pid() ?? null,
    leads: engine?.cluster === undefined || engine.cluster.raftStatus().role === "leader",
  };
  send(report);
}

setInterval(() => {
  engine?.cluster?.pollMembers().then(
    (call) => {
      latestPoll = call;
    },
    () => undefined,
  );
  void sample();
}, second);

const leaked: Buffer[] = [];
process.on("message", ({ stallMilliseconds = 0, leakBytes = 0 }: FaultCommand) => {
  if (leakBytes > 0) leaked.push(Buffer.alloc(leakBytes, leaked.length));
  const end = performance.now() + stallMilliseconds;
  while (performance.now() < end);
});
process.on("SIGTERM", () => {
  void stopPhases().finally(() => {
    process.exit(0);
  });
});

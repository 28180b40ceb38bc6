/**
 * Records real nodes under real faults: `node test/prediction/record.ts [--at-once 3] [run …]`. Needs QUORUMKIT_ETCD, and
 * root to create cgroups and mount small disks. Existing recordings are replaced.
 */
import { parseArgs } from "node:util";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { mkdir } from "node:fs/promises";
import { signalNames } from "../../node-runtime/fault-tolerance/types.ts";
import { Random } from "../support/random.ts";
import { createCluster, createNodeSetup, type NodeSetup } from "../support/running-cluster.ts";
import { until } from "../support/until.ts";
import { mountDisk, unmountDisk } from "../support/disk.ts";
import { findBreachTime, writeRecording } from "./recording.ts";
import { limitMemory } from "./faults.ts";
import { type Run, runs } from "./runs.ts";
import { PacedLoad, RecordedNode } from "./subject.ts";

/** Memory limit in MiB for the memory runs. */
const memoryLimit = 420;

async function prepareNodes(run: Run): Promise<{ places: readonly NodeSetup[]; remove: () => Promise<void> }> {
  if (run.engine === "embedded") {
    const setup = await createNodeSetup({ p2p: { enabled: false }, ...run.config });
    return { places: [setup], remove: () => setup.remove() };
  }
  const { members, remove } = await createCluster(run.nodes ?? 1, { p2p: { enabled: false }, ...run.config });
  return { places: members, remove };
}

async function record(run: Run, seed: number): Promise<void> {
  const random = new Random(seed);
  const cleanups: (() => Promise<void>)[] = [];
  const atEnd = (work: () => Promise<void>): void => {
    cleanups.unshift(work);
  };
  try {
    const { places: setups, remove } = await prepareNodes(run);
    atEnd(remove);
    const [setup] = setups;
    if (run.disk !== undefined && setup !== undefined) {
      const data = join(setup.directory, "data");
      await mkdir(data, { recursive: true });
      await mountDisk(data, `${run.disk}m`);
      atEnd(() => unmountDisk(data));
    }
    const subjects = setups.map((at) => new RecordedNode(at));
    for (const node of subjects) atEnd(() => node.stop());
    await Promise.all(subjects.map((node) => node.ready()));
    const subject = await until("a node leads", 90_000, () =>
      Promise.resolve(subjects.find(({ told: reported }) => reported?.leads === true)),
    );
    if (run.signals.includes("memory_used_share")) {
      const cgroup = await limitMemory(subject.pid, memoryLimit);
      atEnd(() => cgroup.remove());
    }
    const load = new PacedLoad(subject.place.url, run.rate, random.fork());
    atEnd(() => {
      load.stop();
      return Promise.resolve();
    });
    // Wait until startup has settled and the node has noticed the memory limit.
    await delay(run.signals.includes("memory_used_share") ? 65_000 : 8_000);
    subject.record();
    await delay(run.calm * 1_000);
    const start = subject.time;
    await run.fault({ random, subject, followers: subjects.filter((node) => node !== subject), load, atEnd });
    const end = subject.time;
    await delay(run.after * 1_000);
    const { moments } = subject;
    await writeRecording({
      head: {
        format: 1,
        run: run.name,
        half: run.half,
        seed,
        made: run.made,
        recordedAt: new Date().toISOString(),
        signals: signalNames,
        faults: run.signals.map((signal) => ({
          signal,
          start: Math.round(start),
          end: Math.round(end),
          trouble: findBreachTime(moments, signal, start),
        })),
      },
      moments,
    });
    const troubles = run.signals.map((signal) => `${signal} ${findBreachTime(moments, signal, start) ?? "never"}`);
    process.stdout.write(
      `${run.name}: ${moments.length} s, fault from ${Math.round(start)}, trouble: ${troubles.join()}\n`,
    );
  } finally {
    for (const work of cleanups)
      await work().catch((error: unknown) => process.stderr.write(`${run.name}: ${String(error)}\n`));
  }
}

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: { "at-once": { type: "string", default: "3" } },
});
const wanted = runs.filter(({ name }) => positionals.length === 0 || positionals.includes(name));
const waiting = [...wanted];
await Promise.all(
  Array.from({ length: Number(values["at-once"]) }, async () => {
    for (let next = waiting.shift(); next !== undefined; next = waiting.shift()) {
      const run = next;
      await record(run, 1_000 + runs.indexOf(run)).catch((error: unknown) => {
        process.exitCode = 1;
        process.stderr.write(
          `${run.name}: ${error instanceof Error ? (error.stack ?? error.message) : String(error)}\n`,
        );
      });
    }
  }),
);
process.exit();

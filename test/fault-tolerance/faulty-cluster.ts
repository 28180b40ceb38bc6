/** A three-node cluster for external fault injection, with access to its nodes' self-healing logs and events. */
import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import type { TestContext } from "node:test";
import { RunningCluster } from "../support/running-cluster.ts";
import { until } from "../support/until.ts";

/** The shortest intervals that the schema allows, and the values that these require of other options. */
export const quickHealing = {
  fault_tolerance: {
    recovery_timeout: "30s",
    checkpoint_interval: "10s",
    predictive_detection: { prediction_interval: "1s", window_size: "1m" },
    self_healing: { monitoring_interval: "1s", healing_interval: "10s", learning_interval: "1m" },
    redundancy: { default_factor: 3, update_interval: "1m" },
    performance_tracking: { window_size: "1m" },
    config_adaptation: { interval: "2m" },
  },
};

type Launched = ReturnType<RunningCluster["launch"]>;

/** The fields of a cluster event that these tests check. */
export interface HealingEvent {
  type: string;
  node: string;
  target: string;
  strategy: string;
  outcome: string;
  reason: string;
}

export class FaultyCluster {
  readonly nodes: RunningCluster;
  readonly #launched = new Map<string, Launched>();

  private constructor(nodes: RunningCluster) {
    this.nodes = nodes;
  }

  static async start(
    t: Pick<TestContext, "after">,
    more: Parameters<typeof RunningCluster.create>[2] = {},
  ): Promise<FaultyCluster> {
    const cluster = new FaultyCluster(await RunningCluster.create(t, 3, { ...quickHealing, ...more }));
    for (const id of cluster.nodes.others()) cluster.#launched.set(id, cluster.nodes.launch(id));
    await cluster.nodes.ready();
    return cluster;
  }

  /** Returns the node IDs, leader first. */
  async byRole(): Promise<[leader: string, follower: string, other: string]> {
    const leader = await this.nodes.leader();
    const [follower = "", other = ""] = this.nodes.others(leader);
    return [leader, follower, other];
  }

  nodePid(id: string): number {
    const pid = this.#node(id).process.pid;
    assert.ok(pid !== undefined);
    return pid;
  }

  async etcdPid(id: string): Promise<number> {
    const pid = this.nodePid(id);
    const children = (await readFile(`/proc/${pid}/task/${pid}/children`, "utf8")).split(" ").filter(Boolean);
    for (const child of children) {
      if ((await readFile(`/proc/${child}/comm`, "utf8")).startsWith("etcd")) return Number(child);
    }
    throw new Error(`${id} has no etcd now`);
  }

  /** Waits for a log message with this prefix, skipping the node's first `after` lines. */
  waitForLog(id: string, prefix: string, after = 0, limit = 540_000): Promise<Record<string, unknown>> {
    const { records } = this.#node(id);
    return until(`${id} logs ${prefix}`, limit, () =>
      Promise.resolve(records.slice(after).find(({ msg }) => String(msg).startsWith(prefix))),
    );
  }

  logLength(id: string): number {
    return this.#node(id).records.length;
  }

  /** Returns the log records whose message has this prefix. */
  findLogs(id: string, prefix: string, after = 0): Record<string, unknown>[] {
    return this.#node(id)
      .records.slice(after)
      .filter(({ msg }) => String(msg).startsWith(prefix));
  }

  /** Returns the value of a series in `/metrics/fault-tolerance`, or undefined if it is absent. */
  async metric(id: string, series: string): Promise<number | undefined> {
    const response = await fetch(`${this.nodes.setup(id).metricsUrl}/metrics/fault-tolerance`);
    const line = (await response.text()).split("\n").find((each) => each.startsWith(`coordinator_${series} `));
    return line === undefined ? undefined : Number(line.split(" ").at(-1));
  }

  async healingEvents(nodeId: string): Promise<HealingEvent[]> {
    const { events } = (await this.nodes.expectOk(nodeId, "/api/v1/cluster/events?limit=100")) as {
      events: HealingEvent[];
    };
    return events.filter(({ type }) => type === "healing");
  }

  /** Waits for a healing event that has these fields. */
  waitForEvent(nodeId: string, wanted: Partial<HealingEvent>): Promise<HealingEvent> {
    return until(`there is a healing event ${JSON.stringify(wanted)}`, 180_000, async () =>
      (await this.healingEvents(nodeId)).find((event) =>
        Object.entries(wanted).every(([name, value]) => event[name as keyof HealingEvent] === value),
      ),
    );
  }

  /** Waits until no disruptive action is running or has just finished. */
  async waitForFreeBudget(nodeId: string): Promise<void> {
    await until("the disruption budget is free", 540_000, async () => {
      const { healing } = (await this.nodes.expectOk(nodeId, "/api/v1/metrics/fault-tolerance")) as {
        healing: { budget: unknown };
      };
      return healing.budget === null ? true : undefined;
    });
  }

  #node(id: string): Launched {
    const node = this.#launched.get(id);
    assert.ok(node !== undefined, `${id} does not run`);
    return node;
  }
}

/** An ollamamax cluster with one mock model server per node, reachable only through that node. */
import assert from "node:assert/strict";
import type { TestContext } from "node:test";
import type { MockBehaviour } from "../support/mock-ollama/behaviour.ts";
import { MockOllama } from "../support/mock-ollama/server.ts";
import { RunningCluster } from "../support/running-cluster.ts";
import { until } from "../support/until.ts";
import { GatewayClient, stateTimeout } from "./gateway.ts";

type Section = Readonly<Record<string, unknown>>;

/** Writes the config of an ollamamax member. */
export async function writeMemberConfig(nodes: RunningCluster, id: string, sections: Section): Promise<void> {
  await nodes.setup(id).write({ system: "ollamamax", ...sections });
}

export interface ClusterOptions {
  /** Additional `inference` options. */
  inference?: Section;
  /** Per backend. Default: 4. */
  maxConcurrent?: number;
  /** Additional config sections. */
  more?: Section;
  /** The clients' credential. */
  key?: string;
}

export class GatewayCluster {
  readonly nodes: RunningCluster;
  readonly mocks: readonly MockOllama[];

  readonly #key: string | undefined;

  private constructor(nodes: RunningCluster, mocks: readonly MockOllama[], key: string | undefined) {
    this.nodes = nodes;
    this.mocks = mocks;
    this.#key = key;
  }

  /** Starts one node per mock, and waits until all nodes see all backends as healthy. */
  static async start(
    t: Pick<TestContext, "after">,
    behaviours: readonly Partial<MockBehaviour>[],
    { inference = {}, maxConcurrent = 4, more = {}, key }: ClusterOptions = {},
  ): Promise<GatewayCluster> {
    const nodes = await RunningCluster.create(t, behaviours.length);
    const mocks = await Promise.all(behaviours.map((behaviour) => MockOllama.start(behaviour)));
    t.after(() => Promise.all(mocks.map((mock) => mock.refuse())));
    for (const [position, id] of nodes.others().entries()) {
      const backends = [{ name: "local", url: mocks[position]?.url, max_concurrent: maxConcurrent }];
      await writeMemberConfig(nodes, id, {
        fault_tolerance: { redundancy: { enabled: false }, health_check_interval: "5s" },
        inference: { backends, ...inference },
        ...more,
      });
      nodes.launch(id);
    }
    await nodes.ready();
    const cluster = new GatewayCluster(nodes, mocks, key);
    for (const id of nodes.others()) await cluster.waitForBackends(id, mocks.length);
    return cluster;
  }

  client(id: string): GatewayClient {
    return new GatewayClient(this.nodes.setup(id).url, this.#key);
  }

  /** Returns a node's mock. */
  mock(id: string): MockOllama {
    const mock = this.mocks[this.nodes.others().indexOf(id)];
    assert.ok(mock !== undefined, `there is no mock beside ${id}`);
    return mock;
  }

  /** Waits until a node sees this many healthy backends. */
  async waitForBackends(id: string, count: number): Promise<void> {
    await until(`${id} sees ${count} healthy backends`, stateTimeout, async () => {
      const backends = await this.client(id).backends();
      return backends.filter(({ healthy }) => healthy).length === count || undefined;
    });
  }
}

/** A partial node with only what model replication needs: a fleet, p2p, its API and a real Ollama. */
import type { TestContext } from "node:test";
import { parseDuration } from "@quorumkit/schema";
import fastify from "fastify";
import { serializerCompiler, validatorCompiler } from "fastify-type-provider-zod";
import { DeletionPause } from "../../node-runtime/cluster/deletion-pause.ts";
import { allowSignedRequests, PeerAuthenticator } from "../../node-runtime/cluster/peer-auth/peer-authenticator.ts";
import { PeerSigner } from "../../node-runtime/cluster/peer-auth/signer.ts";
import { Metrics } from "../../node-runtime/metrics/metrics.ts";
import { recordingLog, temporaryDirectory, testConfig } from "../../node-runtime/node/testing/in-process-node.ts";
import { getAddress, runTestPeer, testToken, type TestPeer } from "../../node-runtime/p2p/testing/peers.ts";
import type { Store } from "../../node-runtime/store/store.ts";
import { ClusterFleet } from "../../node-runtime/workloads/inference/fleet/fleet.ts";
import { jsonFetcher } from "../../node-runtime/workloads/inference/fleet/health-checks.ts";
import { BackendClient } from "../../node-runtime/workloads/inference/proxy/backend-client.ts";
import { createModelManager, type ModelManager } from "../../node-runtime/workloads/inference/models/index.ts";
import { ModelRecords } from "../../node-runtime/workloads/inference/models/records.ts";
import { inferenceSettings } from "../../node-runtime/workloads/inference/settings.ts";
import { startOllama, type RunningOllama } from "../support/ollama/ollama.ts";

export interface ModelNode {
  nodeId: string;
  ollama: RunningOllama;
  fleet: ClusterFleet;
  manager: ModelManager;
  changes: ModelRecords;
  metrics: Metrics;
  peer: TestPeer;
  records: Record<string, unknown>[];
  /** Stops everything except Ollama and p2p. Idempotent. */
  stop: () => Promise<void>;
  /** Restarts the stopped parts. */
  start: () => Promise<void>;
}

/**
 * Starts a node that stops with the test.
 * @param preload model names
 */
export async function startModelNode(
  t: Pick<TestContext, "after">,
  { nodeId, store, others, preload = [] }: { nodeId: string; store: Store; others: ModelNode[]; preload?: string[] },
): Promise<ModelNode> {
  const directory = await temporaryDirectory(t);
  const bootstrap = await Promise.all(others.map(({ peer }) => getAddress(peer)));
  const peer = await runTestPeer(t, nodeId, { directory, bootstrap });
  for (const other of others) await peer.event("peer-trusted", ({ peerId }) => peerId === other.peer.p2p.peerId);
  const ollama = await startOllama();
  t.after(() => ollama.stop());
  const backends = [{ name: "local", url: ollama.url, models_directory: ollama.modelsDirectory }];
  const config = testConfig(directory, { system: "ollamamax", node: { id: nodeId }, inference: { backends, preload } });
  const settings = inferenceSettings(config);
  const { log, records } = recordingLog();
  const signer = new PeerSigner({ nodeId, cluster: "test", token: testToken });
  const node: ModelNode = { nodeId, ollama, peer, records, ...(await run()) };
  t.after(() => node.stop());
  return node;

  async function run(): Promise<Pick<ModelNode, "fleet" | "manager" | "changes" | "metrics" | "stop" | "start">> {
    const metrics = new Metrics("ollama_");
    const app = fastify();
    app.setValidatorCompiler(validatorCompiler);
    app.setSerializerCompiler(serializerCompiler);
    const gate = new PeerAuthenticator(signer, Date.now);
    app.addHook("onRoute", (route) => {
      if (route.config?.peers === true) allowSignedRequests(route, gate);
    });
    let url = "";
    const client = new BackendClient({
      authorize: async (request) => `Bearer ${(await signer.signRequest(request)).signature}`,
      signForwarding: (request) => signer.signForwarding(request),
      tls: () => Promise.resolve({ minVersion: "TLSv1.2" }),
    });
    const changes = new ModelRecords({ store, log, now: Date.now });
    changes.start();
    const fleet = new ClusterFleet({
      records: changes,
      nodeId,
      store,
      rawStore: store,
      metrics,
      log,
      now: Date.now,
      settings: () => settings,
      nodeUrl: () => url,
      fetchJson: jsonFetcher(client),
    });
    const manager = createModelManager({
      nodeId,
      dataDirectory: directory,
      fleet,
      store,
      metrics,
      log,
      now: Date.now,
      settings: () => settings,
      records: changes,
      deletionPause: new DeletionPause({ store, primaryStore: store, now: Date.now }),
      client,
      p2p: () => peer.p2p,
      p2pEnabled: () => true,
      retryMilliseconds: parseDuration("200ms"),
      debounceMilliseconds: 20,
    });
    manager.routes(app);
    url = await app.listen({ host: "127.0.0.1", port: 0 });
    await fleet.start();
    manager.start();
    let stopped: Promise<void> | undefined;
    const end = async (): Promise<void> => {
      await manager.stop();
      await fleet.stop();
      await client.close();
      await app.close();
    };
    return {
      fleet,
      manager,
      changes,
      metrics,
      stop: () => (stopped ??= end()),
      start: async () => {
        Object.assign(node, await run());
      },
    };
  }
}

/** An in-process store for these nodes. */

/** Waits until the fleet satisfies a condition. */
export function waitForFleet(
  fleet: ClusterFleet,
  condition: () => boolean,
  what: string,
  timeout = 30_000,
): Promise<void> {
  return new Promise((resolve, reject) => {
    const finish = (act: () => void): void => {
      unsubscribe();
      clearTimeout(timer);
      act();
    };
    const check = (): void => {
      if (condition()) finish(resolve);
    };
    const timer = setTimeout(() => {
      finish(() => {
        reject(new Error(`not within ${timeout / 1000} s: ${what}`));
      });
    }, timeout);
    const unsubscribe = fleet.onChange(check);
    check();
  });
}

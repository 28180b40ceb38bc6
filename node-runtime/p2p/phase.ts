/** Integrates peer-to-peer into the node's lifecycle: started after the API and stopped before the store. */
import { p2pMetrics, p2pRuns } from "@quorumkit/schema";
import type { Logger } from "pino";
import type { StartPhase } from "../common/phases.ts";
import type { LiveConfig } from "../config/live-config.ts";
import type { LoadSampler } from "../load/sampler.ts";
import type { HealingMeter } from "../metrics/healing-meter.ts";
import type { TypedCounter, Metrics } from "../metrics/metrics.ts";
import { P2pError } from "./errors.ts";
import type { LoadRecord } from "./load-records.ts";
import { PeerToPeer } from "./peer-to-peer.ts";
import type { Counts } from "./protocol.ts";
import { knownNodes, type SettingOverrides, workerSettings } from "./settings.ts";
import { createDisabledP2p, type P2pView } from "./view.ts";

export class P2pMetrics {
  readonly #gossip: TypedCounter<"direction">;
  readonly #blocks: TypedCounter<"direction">;
  readonly #failures: TypedCounter<never>;
  readonly #refused: TypedCounter<never>;
  readonly #restarts: TypedCounter<never>;
  #counted = 0;

  constructor(metrics: Metrics, peersConnected: () => number) {
    metrics.gauge(p2pMetrics.peersConnected, (gauge) => {
      gauge.set(peersConnected());
    });
    this.#gossip = metrics.counter(p2pMetrics.gossipMessages);
    this.#blocks = metrics.counter(p2pMetrics.blockBytes);
    this.#failures = metrics.counter(p2pMetrics.dialFailures);
    this.#refused = metrics.counter(p2pMetrics.refusedPeers);
    this.#restarts = metrics.counter(p2pMetrics.workerRestarts);
    // Initialise the series to 0, so that rate() sees their first increase.
    for (const direction of ["sent", "received", "dropped"]) this.#gossip.inc({ direction }, 0);
    for (const direction of ["sent", "received"]) this.#blocks.inc({ direction }, 0);
  }

  add(counts: Counts): void {
    this.#gossip.inc({ direction: "sent" }, counts.gossipSent);
    this.#gossip.inc({ direction: "received" }, counts.gossipReceived);
    this.#gossip.inc({ direction: "dropped" }, counts.gossipDropped);
    this.#blocks.inc({ direction: "sent" }, counts.blockBytesSent);
    this.#blocks.inc({ direction: "received" }, counts.blockBytesReceived);
    this.#failures.inc(counts.dialFailures);
    this.#refused.inc(counts.refusedPeers);
  }

  /** @param restarts total since the process started */
  restarted(restarts: number): void {
    this.#restarts.inc(restarts - this.#counted);
    this.#counted = restarts;
  }
}

interface PeerToPeerSources {
  config: LiveConfig;
  /** Returns the join token from the config or its file, or undefined if there is none. */
  joinToken: () => Promise<string | undefined> | string | undefined;
  isReady: () => boolean;
  isLeader: () => boolean;
  inFlight: () => number;
  load: Pick<LoadSampler, "samples">;
  workload: string;
  sharedBlockDirectory?: string | undefined;
  metrics: Metrics;
  healing: HealingMeter;
  log: Logger;
  now: () => number;
  overrides?: SettingOverrides;
}

/** Creates peer-to-peer, or a stub if it is disabled. Does not start it. */
export function createPeerToPeer(sources: PeerToPeerSources): P2pView {
  const { config, joinToken, overrides, log } = sources;
  if (!p2pRuns(config.current)) {
    return createDisabledP2p(
      new P2pError("p2p-off", "peer-to-peer is off on this node; set p2p.enabled: true to turn it on"),
    );
  }
  const metrics = new P2pMetrics(sources.metrics, () => p2p.connectedPeers);
  const p2p: PeerToPeer = new PeerToPeer({
    settings: async () => ({
      ...workerSettings(config.current, await joinToken(), overrides),
      sharedBlockDirectory: sources.sharedBlockDirectory,
    }),
    localLoad: () => localLoad(sources),
    metrics,
    healing: sources.healing.track("p2p"),
    log: log.child({ part: "p2p" }),
  });
  config.subscribe((changed) => {
    p2p.setConfigured(changed.p2p.allowedPeers, knownNodes(changed.cluster.peers));
  });
  return p2p;
}

/**
 * Restarts the worker.
 * @throws Error if peer-to-peer is disabled; the signal's reason
 */
export function restartPeerToPeer(p2p: P2pView, signal: AbortSignal): Promise<void> {
  return p2p instanceof PeerToPeer ? p2p.restart(signal) : Promise.reject(new Error("peer-to-peer is off"));
}

/** This phase never fails. Errors are retried, and reported in the log and in `/api/v1/p2p/status`. */
export function p2pPhase(p2p: P2pView): StartPhase {
  return {
    name: "p2p",
    startLimitMilliseconds: 1_000,
    stopLimitMilliseconds: 5_000,
    start: () => {
      if (p2p instanceof PeerToPeer) p2p.start();
    },
    stop: async () => {
      if (p2p instanceof PeerToPeer) await p2p.stop();
    },
  };
}

function localLoad(sources: PeerToPeerSources): LoadRecord {
  const sample = sources.load.samples().at(-1);
  return {
    node_id: sources.config.current.node.id,
    at: sources.now(),
    ready: sources.isReady(),
    leader: sources.isLeader(),
    requests_per_second: sample?.requestsPerSecond ?? 0,
    in_flight: Math.max(0, sources.inFlight()),
    // The sampler does not track p99.
    p99_ms: null,
    cpu: sample?.cpuShare ?? 0,
    rss: process.memoryUsage.rss(),
    workload: sources.workload,
  };
}

import type { GossipSub } from "@libp2p/gossipsub";
import type { Libp2p } from "@libp2p/interface";
import type { Counts, FromWorker } from "../protocol.ts";
import type { WorkerSettings } from "../settings.ts";
import type { Trust } from "./trust.ts";

/** What the protocols on one host share. */
export interface PeerContext {
  readonly host: Libp2p<{ gossip: GossipSub }>;
  readonly trust: Trust;
  readonly settings: WorkerSettings;
  readonly counter: { add(name: keyof Counts, delta: number): void };
  /** Sends an event to the main thread. */
  readonly send: (message: FromWorker) => void;
  readonly onRefused: (peerId: string, reason: string) => void;
}

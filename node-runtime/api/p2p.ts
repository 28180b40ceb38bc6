/** Peer-to-peer status: `/api/v1/p2p/{peers,bootstrap,status}`. */
import * as z from "zod";
import { loadRecord } from "../p2p/load-records.ts";
import type { P2pView } from "../p2p/view.ts";
import type { App } from "./deps.ts";

const tags = ["p2p"];
const timestamp = z.iso.datetime();
const nodeId = z.string().nullable().describe("Null if the peer ID belongs to no known node");

export const p2pPeersResponse = z.object({
  peers: z.array(
    z.object({
      peer_id: z.string(),
      node_id: nodeId,
      address: z.string().describe("Multiaddr of the remote peer"),
      direction: z.enum(["inbound", "outbound"]),
      trusted: z
        .boolean()
        .describe("True for cluster nodes, allowed peers, and peers that have proved that they have the join token"),
      latency_ms: z.number().nullable().describe("Round-trip time. Null until it has been measured"),
      connected_at: timestamp,
    }),
  ),
});

export const p2pBootstrapResponse = z.object({
  targets: z.array(
    z.object({
      source: z.enum(["bootstrap", "cluster-peers", "members", "discovery"]).describe("Where the address came from"),
      addresses: z.array(z.string()),
      node_id: nodeId,
      peer_id: z
        .string()
        .nullable()
        .describe("Null until the peer has been reached, unless its address includes the peer ID"),
      state: z.enum(["connecting", "connected", "waiting", "self"]),
      attempts: z.int(),
      last_error: z.string().nullable(),
      next_attempt_at: timestamp.nullable(),
    }),
  ),
});

export const p2pStatusResponse = z.object({
  enabled: z.boolean(),
  peer_id: z.string().nullable(),
  listening: z.array(z.string()),
  announced: z.array(z.string()).describe("Addresses advertised to other nodes"),
  worker: z
    .object({
      state: z.enum(["starting", "running", "waiting", "stopped"]),
      restarts: z.int(),
      last_failure: z.object({ code: z.string(), message: z.string(), at: timestamp }).nullable(),
      next_start_at: timestamp.nullable(),
    })
    .nullable(),
  connections: z.object({ inbound: z.int(), outbound: z.int(), trusted: z.int() }),
  membership_known: z.boolean().describe("If false, peers must prove that they have the join token"),
  gossip: z.object({ peers: z.int(), sent: z.int(), received: z.int(), dropped: z.int() }),
  block_bytes: z.object({ sent: z.int(), received: z.int() }),
  dial_failures: z.int(),
  refused_peers: z.int(),
  load: z.array(loadRecord).describe("Latest load report of each recently seen node"),
});

export function p2pRoutes(app: App, { p2p }: { p2p: P2pView }): void {
  const config = { always: true } as const;
  app.get(
    "/api/v1/p2p/peers",
    { config, schema: { tags, summary: "List connected peers", response: { 200: p2pPeersResponse } } },
    async () => ({
      peers: (await p2p.peers()).map((peer) => ({
        peer_id: peer.peerId,
        node_id: peer.nodeId,
        address: peer.address,
        direction: peer.direction,
        trusted: peer.trusted,
        latency_ms: peer.latencyMilliseconds,
        connected_at: toIsoString(peer.openedAt),
      })),
    }),
  );
  app.get(
    "/api/v1/p2p/bootstrap",
    {
      config,
      schema: {
        tags,
        summary: "List dial targets and their connection state",
        response: { 200: p2pBootstrapResponse },
      },
    },
    async () => ({
      targets: (await p2p.targets()).map((target) => ({
        source: target.source,
        addresses: [...target.addresses],
        node_id: target.nodeId,
        peer_id: target.peerId,
        state: target.state,
        attempts: target.attempts,
        last_error: target.lastError,
        next_attempt_at: target.nextAttemptAt === null ? null : toIsoString(target.nextAttemptAt),
      })),
    }),
  );
  app.get(
    "/api/v1/p2p/status",
    { config, schema: { tags, summary: "Get the status of the libp2p host", response: { 200: p2pStatusResponse } } },
    async () => {
      const { worker, totals, ...status } = await p2p.status();
      return {
        enabled: status.enabled,
        peer_id: status.peerId,
        listening: [...status.listening],
        announced: [...status.announced],
        worker:
          worker === null
            ? null
            : {
                state: worker.phase,
                restarts: worker.restarts,
                last_failure:
                  worker.lastFailure === null
                    ? null
                    : { ...worker.lastFailure, at: toIsoString(worker.lastFailure.at) },
                next_start_at: worker.nextStartAt === null ? null : toIsoString(worker.nextStartAt),
              },
        connections: status.connections,
        membership_known: status.membershipKnown,
        gossip: { peers: status.gossipPeers, ...totals.gossip },
        block_bytes: totals.blockBytes,
        dial_failures: totals.dialFailures,
        refused_peers: totals.refusedPeers,
        load: [...status.load],
      };
    },
  );
}

function toIsoString(milliseconds: number): string {
  return new Date(milliseconds).toISOString();
}

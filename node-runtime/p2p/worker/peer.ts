/** This node's libp2p host and the protocols that run on it. */
import type { Connection } from "@libp2p/interface";
import type { WorkerSettings } from "../settings.ts";
import type { KnownNode, Member, WorkerReport } from "../protocol.ts";
import type { PeerContext } from "./context.ts";
import { BlockExchange } from "./blocks.ts";
import { CountReporter, Gossip } from "./gossip.ts";
import { Dialer, parsePeerId } from "./dialer.ts";
import { Hello } from "./hello.ts";
import { startHost } from "./host.ts";
import { loadIdentity } from "./identity.ts";
import { Trust } from "./trust.ts";

export class Peer {
  readonly gossip: Gossip;
  readonly blocks: BlockExchange;
  readonly #context: PeerContext & { counter: CountReporter };
  readonly #dialer: Dialer;

  private constructor(context: PeerContext & { counter: CountReporter }) {
    this.#context = context;
    this.#dialer = new Dialer(context);
    this.gossip = new Gossip(context);
    this.blocks = new BlockExchange(context);
  }

  /**
   * Starts the host and begins dialling.
   * @throws P2pError
   */
  static async start(settings: WorkerSettings, send: PeerContext["send"]): Promise<Peer> {
    const key = await loadIdentity(settings.identityFile);
    const counter = new CountReporter(send);
    const trust = new Trust({
      allowed: settings.allowedPeers,
      members: settings.members,
      hasToken: settings.joinToken !== undefined,
    });
    const onRefused = (peerId: string, reason: string): void => {
      counter.add("refusedPeers", 1);
      send({ kind: "peer-refused", peerId, reason });
    };
    const host = await startHost(settings, key, trust, (peerId) => {
      onRefused(peerId, "it is not a node of the cluster");
    });
    const peer = new Peer({ host, trust, settings, counter, send, onRefused });
    await peer.#open();
    return peer;
  }

  setMembers(members: readonly Member[]): void {
    this.#context.trust.setMembers(members);
    this.#dialMembers(members);
    this.#reapplyAdmission();
  }

  /** Applies `p2p.allowed_peers` and `cluster.peers`. */
  setConfigured(allowed: readonly string[], nodes: readonly KnownNode[]): void {
    this.#context.trust.setAllowed(allowed);
    this.#reapplyAdmission();
    this.#dialKnownNodes(nodes);
  }

  report(): WorkerReport {
    const { host, trust } = this.#context;
    return {
      ...this.#addresses(),
      connections: host.getConnections().map((connection) => toConnectionReport(connection, trust)),
      targets: this.#dialer.report(),
      gossipPeers: this.gossip.peers,
    };
  }

  async stop(): Promise<void> {
    this.#dialer.stop();
    this.#context.counter.stop();
    await this.#context.host.stop();
  }

  async #open(): Promise<void> {
    const { host, settings, counter, send } = this.#context;
    this.#watchPeers();
    await Promise.all([new Hello(this.#context).start(), this.blocks.start()]);
    this.gossip.start();
    counter.start();
    send({ kind: "started", peerId: host.peerId.toString(), ...this.#addresses() });
    this.#dialer.setTargets(
      "bootstrap",
      settings.bootstrap.map((address) => ({ addresses: [address], nodeId: null, peerId: parsePeerId(address) })),
    );
    this.#dialKnownNodes(settings.peers);
    if (settings.members !== undefined) this.#dialMembers(settings.members);
  }

  #watchPeers(): void {
    const { host, trust, settings, send } = this.#context;
    host.addEventListener("peer:connect", ({ detail }) => {
      const peerId = detail.toString();
      send({ kind: "peer-connected", peerId, nodeId: trust.getNodeId(peerId) });
    });
    host.addEventListener("peer:disconnect", ({ detail }) => {
      const peerId = detail.toString();
      send({ kind: "peer-disconnected", peerId, nodeId: trust.getNodeId(peerId) });
      trust.forget(peerId);
    });
    if (!settings.mdns && settings.dht === "off") return;
    host.addEventListener("peer:discovery", ({ detail }) => {
      const addresses = detail.multiaddrs.map(String);
      this.#dialer.addDiscovered({ addresses, nodeId: null, peerId: detail.id.toString() });
    });
  }

  #dialKnownNodes(nodes: readonly KnownNode[]): void {
    const targets = nodes.map(({ nodeId, address }) => ({ addresses: [address], nodeId, peerId: null }));
    this.#dialer.setTargets("cluster-peers", targets);
  }

  #dialMembers(members: readonly Member[]): void {
    const others = members.filter(({ nodeId }) => nodeId !== this.#context.settings.nodeId);
    this.#dialer.setTargets("members", others);
  }

  /** Closes connections that are no longer admitted, and redials the peers that now are. */
  #reapplyAdmission(): void {
    const { host, trust } = this.#context;
    for (const connection of host.getConnections()) {
      if (!trust.admits(connection.remotePeer.toString()))
        connection.abort(new Error("it is not a node of the cluster"));
    }
    this.#dialer.retryNow();
  }

  #addresses(): Pick<WorkerReport, "listening" | "announced"> {
    const { host, settings } = this.#context;
    const announced = host.getMultiaddrs().map(String);
    // If announce addresses are set, libp2p does not report its listen addresses.
    if (settings.announce.length > 0) return { listening: settings.listen, announced };
    return { listening: announced.map((address) => address.replace(/\/p2p\/[^/]+$/, "")), announced };
  }
}

function toConnectionReport(connection: Connection, trust: Trust): WorkerReport["connections"][number] {
  const peerId = connection.remotePeer.toString();
  return {
    peerId,
    nodeId: trust.getNodeId(peerId),
    address: connection.remoteAddr.toString(),
    direction: connection.direction,
    trusted: trust.trusts(peerId),
    latencyMilliseconds: connection.rtt ?? null,
    openedAt: connection.timeline.open,
  };
}

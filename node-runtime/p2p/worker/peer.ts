/** This node's libp2p host and the protocols that run on it. */
import type { Connection } from "@libp2p/interface";
import { DirectoryBlockSource } from "./block-files.ts";
import { getErrorMessage } from "../errors.ts";
import type { LoadRecord } from "../load-records.ts";
import type {
  CallMessage,
  CallName,
  FromWorker,
  KnownNode,
  Member,
  WorkerCalls,
  WorkerReport,
  WorkerSettings,
} from "../protocol.ts";
import { BlockExchange } from "./blocks.ts";
import { CountReporter, Gossip, type GossipHost } from "./gossip.ts";
import { Dialer, parsePeerId } from "./dialer.ts";
import { Hello } from "./hello.ts";
import { startHost } from "./host.ts";
import { loadIdentity } from "./identity.ts";
import { Trust } from "./trust.ts";

/** The channel to the main thread. */
interface PeerLinks {
  send: (message: FromWorker) => void;
}

interface PeerComponents {
  host: GossipHost;
  trust: Trust;
  dialer: Dialer;
  gossip: Gossip;
  blocks: BlockExchange;
  counter: CountReporter;
  links: PeerLinks;
  /** Used to skip the node's own entry when dialling members. */
  nodeId: string;
  listen: readonly string[];
  announcesOthers: boolean;
}

export class Peer {
  readonly #components: PeerComponents;

  private constructor(components: PeerComponents) {
    this.#components = components;
  }

  /**
   * Starts the host and begins dialling.
   * @throws P2pError
   */
  static async start(settings: WorkerSettings, links: PeerLinks): Promise<Peer> {
    const { timings } = settings;
    const key = await loadIdentity(settings.identityFile);
    const counter = new CountReporter((counts) => {
      links.send({ kind: "counts", counts });
    });
    const trust = new Trust({
      allowed: settings.allowedPeers,
      members: settings.members,
      hasToken: settings.joinToken !== undefined,
    });
    const refused = (peerId: string, reason: string): void => {
      counter.add("refusedPeers", 1);
      links.send({ kind: "peer-refused", peerId, reason });
    };
    const host = await startHost(settings, key, trust, (peerId) => {
      refused(peerId, "it is not a node of the cluster");
    });
    const components: PeerComponents = {
      host,
      trust,
      counter,
      links,
      nodeId: settings.nodeId,
      listen: settings.listen,
      announcesOthers: settings.announce.length > 0,
      dialer: new Dialer(host, trust, {
        dialMilliseconds: timings.dial,
        firstPauseMilliseconds: timings.redialFirst,
        longestPauseMilliseconds: timings.redialLongest,
        failed: () => {
          counter.add("dialFailures", 1);
        },
      }),
      gossip: new Gossip(host, {
        cluster: settings.cluster,
        trust,
        received: (record) => {
          counter.add("gossipReceived", 1);
          links.send({ kind: "load", record });
        },
        sent: () => {
          counter.add("gossipSent", 1);
        },
        dropped: () => {
          counter.add("gossipDropped", 1);
        },
      }),
      blocks: new BlockExchange(host, {
        trust,
        source: new DirectoryBlockSource(settings.blockDirectory, settings.sharedBlockDirectory),
        directory: settings.blockDirectory,
        stallMilliseconds: timings.stall,
        onSent: (bytes) => {
          counter.add("blockBytesSent", bytes);
        },
        onReceived: (bytes) => {
          counter.add("blockBytesReceived", bytes);
        },
      }),
    };
    const peer = new Peer(components);
    await peer.#open(settings, refused);
    return peer;
  }

  async #open(settings: WorkerSettings, refused: (peerId: string, reason: string) => void): Promise<void> {
    const { host, trust, blocks, gossip, links, counter } = this.#components;
    this.#watchConnections();
    if (settings.mdns || settings.dht !== "off") this.#watchDiscovery();
    const hello = new Hello(host, {
      cluster: settings.cluster,
      nodeId: settings.nodeId,
      joinToken: settings.joinToken,
      trust,
      limitMilliseconds: settings.timings.hello,
      refused,
      trusted: (peerId) => {
        links.send({ kind: "peer-trusted", peerId, nodeId: trust.getNodeId(peerId) });
      },
    });
    await Promise.all([hello.start(), blocks.start()]);
    gossip.start();
    counter.start();
    const peerId = host.peerId.toString();
    links.send({ kind: "started", peerId, ...this.#addresses() });
    this.#dialAll(settings);
  }

  #dialAll({ bootstrap, peers, members }: WorkerSettings): void {
    const { dialer } = this.#components;
    dialer.setTargets(
      "bootstrap",
      bootstrap.map((address) => ({ addresses: [address], nodeId: null, peerId: parsePeerId(address) })),
    );
    this.setPeers(peers);
    if (members !== undefined) this.#dialMembers(members);
  }

  #watchConnections(): void {
    const { host, trust, links } = this.#components;
    host.addEventListener("peer:connect", ({ detail }) => {
      const peerId = detail.toString();
      links.send({ kind: "peer-connected", peerId, nodeId: trust.getNodeId(peerId) });
    });
    host.addEventListener("peer:disconnect", ({ detail }) => {
      const peerId = detail.toString();
      links.send({ kind: "peer-disconnected", peerId, nodeId: trust.getNodeId(peerId) });
      trust.forget(peerId);
    });
  }

  #watchDiscovery(): void {
    const { host, dialer } = this.#components;
    host.addEventListener("peer:discovery", ({ detail }) => {
      const addresses = detail.multiaddrs.map(String);
      dialer.addDiscovered({ addresses, nodeId: null, peerId: detail.id.toString() });
    });
  }

  setMembers(members: readonly Member[]): void {
    const { trust } = this.#components;
    trust.setMembers(members);
    this.#dialMembers(members);
    this.#reapplyAdmission();
  }

  setAllowed(peers: readonly string[]): void {
    this.#components.trust.setAllowed(peers);
    this.#reapplyAdmission();
  }

  setPeers(peers: readonly KnownNode[]): void {
    this.#components.dialer.setTargets(
      "cluster-peers",
      peers.map(({ nodeId, address }) => ({ addresses: [address], nodeId, peerId: null })),
    );
  }

  publish(record: LoadRecord): void {
    const { gossip, links } = this.#components;
    gossip.publish(record).catch((error: unknown) => {
      links.send({
        kind: "log",
        level: "debug",
        message: "a load record was not sent",
        fields: { reason: getErrorMessage(error) },
      });
    });
  }

  handleCall(message: CallMessage, signal: AbortSignal): Promise<WorkerCalls[CallName]["answer"]> {
    switch (message.name) {
      case "report":
        return Promise.resolve(this.#report());
      case "fetch":
        return this.#components.blocks.fetch(message.argument, signal);
    }
  }

  async stop(): Promise<void> {
    const { host, dialer, counter } = this.#components;
    dialer.stop();
    counter.stop();
    await host.stop();
  }

  #dialMembers(members: readonly Member[]): void {
    const others = members.filter(({ nodeId }) => nodeId !== this.#components.nodeId);
    this.#components.dialer.setTargets("members", others);
  }

  /** Closes connections that are no longer admitted, and redials the peers that now are. */
  #reapplyAdmission(): void {
    const { host, trust, dialer } = this.#components;
    for (const connection of host.getConnections()) {
      if (!trust.admits(connection.remotePeer.toString()))
        connection.abort(new Error("it is not a node of the cluster"));
    }
    dialer.retryNow();
  }

  #addresses(): { listening: readonly string[]; announced: string[] } {
    const { host, listen, announcesOthers } = this.#components;
    const announced = host.getMultiaddrs().map(String);
    // If announce addresses are set, libp2p does not report its listen addresses.
    const listening = announcesOthers ? listen : announced.map((address) => address.replace(/\/p2p\/[^/]+$/, ""));
    return { listening, announced };
  }

  #report(): WorkerReport {
    const { host, trust, dialer, gossip } = this.#components;
    return {
      ...this.#addresses(),
      connections: host.getConnections().map((connection) => toConnectionReport(connection, trust)),
      targets: dialer.report(),
      membershipKnown: trust.membershipKnown,
      gossipPeers: gossip.peers,
    };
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

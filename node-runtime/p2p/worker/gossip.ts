/** Exchanges load records with the other nodes over gossipsub. Only messages from trusted peers are accepted. */
import { type Message, TopicValidatorResult } from "@libp2p/gossipsub";
import { Loop } from "../../common/loop.ts";
import { type DropReason, type LoadRecord, readLoadRecord, recordLimitBytes } from "../load-records.ts";
import type { Counts } from "../protocol.ts";
import type { PeerContext } from "./context.ts";

/** Maximum clock skew between nodes before their records are dropped. */
const staleMilliseconds = 30_000;

export function loadTopic(cluster: string): string {
  return `quorumkit/${cluster}/load/1`;
}

export class Gossip {
  readonly #context: PeerContext;
  readonly #topic: string;

  constructor(context: PeerContext) {
    this.#context = context;
    this.#topic = loadTopic(context.settings.cluster);
  }

  start(): void {
    const { gossip } = this.#context.host.services;
    gossip.topicValidators.set(this.#topic, (_peer, message) => this.#validate(message));
    gossip.addEventListener("message", ({ detail }) => {
      if (detail.topic !== this.#topic) return;
      const record = this.#read(detail);
      if (typeof record === "string") return;
      this.#context.counter.add("gossipReceived", 1);
      this.#context.send({ kind: "load", record });
    });
    gossip.subscribe(this.#topic);
  }

  /** Publishes a record. Does nothing if no peer is subscribed. */
  async publish(record: LoadRecord): Promise<void> {
    const data = new TextEncoder().encode(JSON.stringify(record));
    if (data.byteLength > recordLimitBytes) return;
    const { recipients } = await this.#context.host.services.gossip.publish(this.#topic, data);
    if (recipients.length > 0) this.#context.counter.add("gossipSent", 1);
  }

  get peers(): number {
    return this.#context.host.services.gossip.getSubscribers(this.#topic).length;
  }

  #validate(message: Message): TopicValidatorResult {
    const read = this.#read(message);
    if (typeof read !== "string") return TopicValidatorResult.Accept;
    this.#context.counter.add("gossipDropped", 1);
    // An unknown peer or a skewed clock may be temporary, but a malformed message indicates a broken node.
    const broken = read === "size" || read === "form";
    return broken ? TopicValidatorResult.Reject : TopicValidatorResult.Ignore;
  }

  /** Returns the record if it is valid and belongs to the node that signed it. */
  #read(message: Message): LoadRecord | DropReason {
    const { trust } = this.#context;
    if (message.type !== "signed" || !trust.trusts(message.from.toString())) return "unknown-peer";
    const record = readLoadRecord(message.data, Date.now(), staleMilliseconds);
    if (typeof record === "string") return record;
    const nodeId = trust.getNodeId(message.from.toString());
    return nodeId !== null && nodeId !== record.node_id ? "unknown-peer" : record;
  }
}

const zeroCounts: Counts = {
  gossipSent: 0,
  gossipReceived: 0,
  gossipDropped: 0,
  blockBytesSent: 0,
  blockBytesReceived: 0,
  dialFailures: 0,
  refusedPeers: 0,
};

const intervalMilliseconds = 500;

/** Sends counter increments to the main thread, so that the totals survive a worker restart. */
export class CountReporter {
  readonly #send: PeerContext["send"];
  #counts: Counts = { ...zeroCounts };
  #loop: Loop | undefined;

  constructor(send: PeerContext["send"]) {
    this.#send = send;
  }

  start(): void {
    this.#loop = Loop.every(intervalMilliseconds, () => {
      this.flush();
    });
  }

  add(name: keyof Counts, delta: number): void {
    this.#counts[name] += delta;
  }

  flush(): void {
    if (Object.values(this.#counts).every((count) => count === 0)) return;
    this.#send({ kind: "counts", counts: this.#counts });
    this.#counts = { ...zeroCounts };
  }

  stop(): void {
    void this.#loop?.close();
    this.flush();
  }
}

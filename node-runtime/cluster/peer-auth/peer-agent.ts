/** Connections to the API of other nodes. They follow the certificates, which are rotated while the node runs. */
import { isDeepStrictEqual } from "node:util";
import type { Agent } from "undici";
import { type ClientOptions, createAgent, type NetworkSettings } from "../../common/connections.ts";
import type { PeerTls } from "./peer-tls.ts";

const tlsRecheckMilliseconds = 5_000;

export class PeerAgent {
  readonly #options: ClientOptions;
  #current: { agent: Agent; tls: PeerTls; checkedAt: number } | undefined;

  constructor(options: ClientOptions) {
    this.#options = options;
  }

  async get(readTls: () => Promise<PeerTls>, network: NetworkSettings): Promise<Agent> {
    const checkedAt = performance.now();
    if (this.#current !== undefined && checkedAt - this.#current.checkedAt < tlsRecheckMilliseconds) {
      return this.#current.agent;
    }
    const tls = await readTls();
    const previous = this.#current;
    const { ca, ...identity } = tls;
    const options = { ...this.#options, tls: { ...identity, ...(ca && { ca: [...ca] }) } };
    const agent = previous && isDeepStrictEqual(previous.tls, tls) ? previous.agent : createAgent(network, options);
    if (agent !== previous?.agent) previous?.agent.close().catch(() => undefined);
    this.#current = { agent, tls, checkedAt };
    return agent;
  }

  /** Fails the requests that are in flight. */
  async destroy(): Promise<void> {
    await this.#current?.agent.destroy();
  }
}

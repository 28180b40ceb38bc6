/** A real node for browser tests, which can be killed and restarted at the same address. */
import { makePlace, spawnNode, type NodePlace, type SpawnedNode } from "../support/running-cluster.ts";

export class NodeProcess {
  readonly url: string;
  readonly #place: NodePlace;
  #node: SpawnedNode | undefined;

  constructor(place: NodePlace) {
    this.url = place.url;
    this.#place = place;
  }

  /** Resolves when the node is ready. */
  async start(): Promise<void> {
    this.#node = await spawnNode(this.#place);
  }

  /** Kills the process, like a crash. */
  async kill(): Promise<void> {
    this.#node?.process.kill("SIGKILL");
    await this.#node?.ended;
    this.#node = undefined;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.kill();
    await this.#place.remove();
  }

  /** Sends a POST request. @throws Error with the response body unless the request succeeds */
  async call(path: string, body: unknown): Promise<Record<string, unknown>> {
    const headers = { "content-type": "application/json" };
    const response = await fetch(`${this.url}${path}`, { method: "POST", headers, body: JSON.stringify(body) });
    const text = await response.text();
    if (!response.ok) throw new Error(`${path} answers ${response.status}: ${text}`);
    return JSON.parse(text) as Record<string, unknown>;
  }
}

/** Creates and starts a node. `overrides` are config sections. */
export async function startNode(overrides: Readonly<Record<string, unknown>> = {}): Promise<NodeProcess> {
  const node = new NodeProcess(await makePlace({ ...overrides, monitoring: { enabled: false } }));
  try {
    await node.start();
    return node;
  } catch (error) {
    await node[Symbol.asyncDispose]();
    throw error;
  }
}

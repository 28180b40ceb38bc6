/** A real node for browser tests, which can be killed and restarted at the same address. */
import { createNodeSetup, spawnNode, type NodeSetup, type SpawnedNode } from "../support/running-cluster.ts";

export class NodeProcess {
  readonly url: string;
  readonly #setup: NodeSetup;
  readonly #authorization: Record<string, string>;
  #node: SpawnedNode | undefined;

  constructor(setup: NodeSetup, adminToken: string | undefined) {
    this.#authorization = adminToken === undefined ? {} : { authorization: `Bearer ${adminToken}` };
    this.url = setup.url;
    this.#setup = setup;
  }

  /** Resolves when the node is ready. */
  async start(): Promise<void> {
    this.#node = await spawnNode(this.#setup);
  }

  /** Rewrites the config file and sends SIGHUP. */
  async reload(changes: Readonly<Record<string, unknown>>): Promise<void> {
    await this.#setup.write(changes);
    this.#node?.process.kill("SIGHUP");
  }

  /** Kills the process, like a crash. */
  async kill(): Promise<void> {
    this.#node?.process.kill("SIGKILL");
    await this.#node?.ended;
    this.#node = undefined;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.kill();
    await this.#setup.remove();
  }

  /**
   * Sends a request as the administrator. Without a body, it is a GET request.
   * @param body a string is sent as it is
   * @throws Error with the response body unless the request succeeds
   */
  async call(path: string, body?: unknown, method = "POST"): Promise<Record<string, unknown>> {
    const headers = { "content-type": "application/json", ...this.#authorization };
    const write = { method, body: typeof body === "string" ? body : JSON.stringify(body) };
    const response = await fetch(`${this.url}${path}`, { headers, ...(body === undefined ? {} : write) });
    const text = await response.text();
    if (!response.ok) throw new Error(`${path} answers ${response.status}: ${text}`);
    return JSON.parse(text) as Record<string, unknown>;
  }
}

/** Creates and starts a node. `overrides` are config sections. */
export async function startNode(overrides: Readonly<Record<string, unknown>> = {}): Promise<NodeProcess> {
  const { security } = overrides as { security?: { admin_token?: string } };
  const setup = await createNodeSetup({ ...overrides, monitoring: { enabled: false } });
  const node = new NodeProcess(setup, security?.admin_token);
  try {
    await node.start();
    return node;
  } catch (error) {
    await node[Symbol.asyncDispose]();
    throw error;
  }
}

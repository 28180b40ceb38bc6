/** Test nodes for cluster formation: a directory, a config, and the routes on a loopback port. */
import { mkdtemp, mkdir, rm, writeFile } from "node:fs/promises";
import { createServer } from "node:http";
import { createServer as createSecureServer, type ServerOptions } from "node:https";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { readNodeConfig, type NodeConfig } from "@quorumkit/schema";
import fastify, { type FastifyBaseLogger, type FastifyInstance, type FastifyServerFactory } from "fastify";
import { serializerCompiler, validatorCompiler } from "fastify-type-provider-zod";
import pino from "pino";
import { freePorts } from "../../../../test/support/ports.ts";
import type { EtcdStart } from "../../../etcd/plan.ts";
import { registerErrorHandlers } from "../../../http/error-handlers.ts";
import { PeerClient, PeerRefusedError } from "../../peer-auth/peer-client.ts";
import { PeerAuthenticator } from "../../peer-auth/peer-authenticator.ts";
import type { PeerTls } from "../../peer-auth/peer-tls.ts";
import { PeerSigner } from "../../peer-auth/signer.ts";
import { formCluster } from "../form-cluster.ts";
import { Formation, formationPaths, joinResponse } from "../formation.ts";
import { formationRoutes, type MembershipPort } from "../routes.ts";
import { formationProtocol, ownPeerUrl, getFormationView } from "../view.ts";

export const testToken = "a-join-token-of-tests-0123456789abcdef";

type Test = Pick<TestContext, "after">;

/** The id and ports of a test node. */
export interface NodeEndpoint {
  id: string;
  apiPort: number;
  peerPort: number;
}

export async function createTestDirectory(test: Test): Promise<string> {
  const directory = await mkdtemp(join(tmpdir(), "quorumkit-formation-"));
  test.after(() => rm(directory, { recursive: true, force: true }));
  return directory;
}

/** Creates the config of a node that has `others` as peers. */
export function createTestConfig(
  own: NodeEndpoint,
  others: readonly NodeEndpoint[],
  dataDirectory: string,
  overrides: Readonly<Record<string, unknown>> = {},
): NodeConfig {
  const { cluster, ...rest } = overrides as { cluster?: Record<string, unknown> };
  const { value, errors } = readNodeConfig({
    system: "coordinator",
    node: { id: own.id },
    api: { port: own.apiPort },
    consensus: { engine: "etcd", peer_port: own.peerPort },
    storage: { data_dir: dataDirectory },
    ...rest,
    cluster: {
      name: "test",
      join_token: testToken,
      peers: others.map(({ id, apiPort, peerPort }) => ({ id, host: "127.0.0.1", port: apiPort, peer_port: peerPort })),
      ...cluster,
    },
  });
  if (value === undefined) throw new Error(errors.map(({ path, message }) => `${path}: ${message}`).join("; "));
  return value;
}

export async function allocateEndpoints(...ids: string[]): Promise<NodeEndpoint[]> {
  const ports = await freePorts(2 * ids.length);
  return ids.map((id, index) => ({ id, apiPort: ports[2 * index] ?? 0, peerPort: ports[2 * index + 1] ?? 0 }));
}

export interface TestNodeOptions {
  token?: string;
  now?: () => number;
  /** TLS options of the node's API. */
  serverTls?: ServerOptions;
  /** TLS options of the node's outgoing calls. */
  clientTls?: PeerTls;
}

/** One run of a node: its API and in-memory state. Its directory outlives it. */
export class FormingNode {
  readonly config: NodeConfig;
  readonly formation = new Formation();
  readonly client: PeerClient;
  readonly waits: (readonly string[])[] = [];
  membership: MembershipPort | undefined;
  readonly #app: FastifyInstance;
  readonly #stop = new AbortController();
  readonly #onWait: (() => void)[] = [];
  readonly #now: () => number;

  constructor(config: NodeConfig, { token = testToken, now = Date.now, serverTls, clientTls }: TestNodeOptions = {}) {
    this.config = config;
    this.#now = now;
    const signer = new PeerSigner({ nodeId: config.node.id, cluster: config.cluster.name, token, now });
    this.client = new PeerClient(signer, clientTls);
    const serverFactory: FastifyServerFactory = (handler) =>
      serverTls === undefined ? createServer(handler) : createSecureServer(serverTls, handler);
    const loggerInstance: FastifyBaseLogger = pino({ level: "silent" });
    this.#app = fastify({ loggerInstance, serverFactory });
    this.#app.setValidatorCompiler(validatorCompiler);
    this.#app.setSerializerCompiler(serializerCompiler);
    registerErrorHandlers(this.#app);
    formationRoutes(this.#app, {
      formation: this.formation,
      authenticator: new PeerAuthenticator(signer, now),
      config: () => this.config,
      membership: () => this.membership,
      version: "0.0.0-test",
      now,
    });
  }

  get url(): string {
    return `http://127.0.0.1:${this.config.api.port}`;
  }

  async listen(): Promise<this> {
    const { port } = this.config.api;
    await this.#app.listen({ host: "127.0.0.1", port });
    return this;
  }

  form(): Promise<EtcdStart> {
    return formCluster({
      config: () => this.config,
      peers: this.client,
      formation: this.formation,
      version: "0.0.0-test",
      signal: this.#stop.signal,
      onWaiting: (reasons) => {
        this.waits.push(reasons);
        for (const resolve of this.#onWait.splice(0)) resolve();
      },
      now: this.#now,
    });
  }

  /** Resolves once the node's wait reasons match. On a busy host it may first report that a peer is late. */
  async waitForReason(pattern: RegExp): Promise<void> {
    while (!pattern.test((this.waits.at(-1) ?? []).join("\n"))) {
      await new Promise<void>((resolve) => this.#onWait.push(resolve));
    }
  }

  async stop(): Promise<void> {
    this.#stop.abort();
    this.client.close();
    await this.#app.close();
  }
}

/** Starts a node's API and stops it when the test ends. */
export async function startNode(test: Test, config: NodeConfig, options: TestNodeOptions = {}): Promise<FormingNode> {
  const node = await new FormingNode(config, options).listen();
  test.after(() => node.stop());
  return node;
}

/** Creates the WAL file that etcd leaves after its first run. */
export async function createFakeWal(dataDirectory: string): Promise<void> {
  const directory = join(dataDirectory, "etcd", "member", "wal");
  await mkdir(directory, { recursive: true });
  await writeFile(join(directory, "0000000000000000-0000000000000000.wal"), "");
}

/**
 * Sends one join request.
 * @returns `joined`, or the rejection code
 */
export async function joinOnce({ client, config }: FormingNode, url: string): Promise<string> {
  const { nodeId, cluster, system } = getFormationView(config);
  const body = {
    node_id: nodeId,
    peer_url: ownPeerUrl(config),
    cluster,
    system,
    version: "0.0.0-test",
    protocol: formationProtocol,
  };
  try {
    await client.call({
      url,
      method: "POST",
      path: formationPaths.join,
      body,
      schema: joinResponse,
      timeoutMilliseconds: 60_000,
    });
    return "joined";
  } catch (error) {
    if (error instanceof PeerRefusedError) return error.code;
    throw error;
  }
}

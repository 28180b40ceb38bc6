/** A client for both APIs of a maif node, and the nodes and buckets that it talks to. */
import assert from "node:assert/strict";
import { hash, randomBytes } from "node:crypto";
import { once } from "node:events";
import { open, readdir } from "node:fs/promises";
import { type ClientRequest, createServer, request } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import type { TestContext } from "node:test";
import {
  createNodeSetup,
  type NodeSetup,
  RunningCluster,
  type SpawnedNode,
  spawnNode,
} from "../support/running-cluster.ts";
import { startS3Server } from "../support/versitygw.ts";

export const mebibyte = 1024 * 1024;
export const manifestType = "application/vnd.oci.image.manifest.v1+json";
export const indexType = "application/vnd.oci.image.index.v1+json";

export const digestOf = (bytes: Buffer): string => `sha256:${hash("sha256", bytes)}`;

export interface Reply {
  status: number;
  headers: Headers;
  bytes: Buffer;
  /** The body as JSON. */
  readonly json: Record<string, unknown>;
  /** The error code of either API. */
  readonly code: unknown;
}

export interface Descriptor {
  mediaType: string;
  digest: string;
  size: number;
}

type Payload = Buffer | object;

export class Client {
  readonly url: string;
  readonly #metricsUrl: string;
  readonly #headers: Record<string, string>;

  constructor({ url, metricsUrl }: Pick<NodeSetup, "url" | "metricsUrl">, headers: Record<string, string> = {}) {
    this.url = url;
    this.#metricsUrl = metricsUrl;
    this.#headers = headers;
  }

  async send(method: string, path: string, payload?: Payload, headers: Record<string, string> = {}): Promise<Reply> {
    const isJson = payload !== undefined && !Buffer.isBuffer(payload);
    const response = await fetch(this.url + path, {
      method,
      headers: { ...this.#headers, ...(isJson && { "content-type": "application/json" }), ...headers },
      body: isJson ? JSON.stringify(payload) : ((payload as Buffer<ArrayBuffer> | undefined) ?? null),
    });
    const bytes = Buffer.from(await response.arrayBuffer());
    const parse = (): Record<string, unknown> => JSON.parse(bytes.toString()) as Record<string, unknown>;
    return {
      status: response.status,
      headers: response.headers,
      bytes,
      get json() {
        return parse();
      },
      get code() {
        return parse()["code"] ?? (parse()["errors"] as { code: string }[])[0]?.code;
      },
    };
  }

  async expect(status: number, ...request: Parameters<Client["send"]>): Promise<Reply> {
    const reply = await this.send(...request);
    assert.equal(reply.status, status, `${request[0]} ${request[1]}: ${reply.bytes.subarray(0, 400).toString()}`);
    return reply;
  }

  /** Asserts the status and the error code. */
  async reject(status: number, code: string, ...request: Parameters<Client["send"]>): Promise<Reply> {
    const reply = await this.expect(status, ...request);
    assert.equal(reply.code, code, reply.bytes.toString());
    return reply;
  }

  /** @returns the upload's path */
  async startUpload(name: string): Promise<string> {
    return (await this.expect(202, "POST", `/v2/${name}/blobs/uploads/`)).headers.get("location") ?? "";
  }

  /** Skips a blob that exists, as real clients do. */
  async pushBlob(name: string, bytes: Buffer): Promise<Descriptor> {
    const digest = digestOf(bytes);
    if ((await this.send("HEAD", `/v2/${name}/blobs/${digest}`)).status !== 200) {
      await this.expect(201, "PUT", `${await this.startUpload(name)}?digest=${digest}`, bytes);
    }
    return { mediaType: "application/octet-stream", digest, size: bytes.length };
  }

  /** Without a tag, pushes by digest. */
  async pushManifest(
    name: string,
    tag: string | undefined,
    fields: object,
    mediaType = manifestType,
  ): Promise<Descriptor> {
    const bytes = Buffer.from(JSON.stringify({ schemaVersion: 2, mediaType, ...fields }));
    await this.expect(201, "PUT", `/v2/${name}/manifests/${tag ?? digestOf(bytes)}`, bytes, {
      "content-type": mediaType,
    });
    return { mediaType, digest: digestOf(bytes), size: bytes.length };
  }

  async pushImage(
    name: string,
    tag: string | undefined,
    layer: Buffer = randomBytes(1_000),
    more = {},
  ): Promise<Descriptor> {
    const config = await this.pushBlob(name, Buffer.from("{}"));
    const blob = await this.pushBlob(name, layer);
    return this.pushManifest(name, tag, { config, layers: [blob], ...more });
  }

  /** Pulls a manifest and all that it refers to, and verifies the digests. */
  async pull(name: string, reference: string): Promise<void> {
    const { json, bytes, headers } = await this.expect(200, "GET", `/v2/${name}/manifests/${reference}`);
    assert.equal(digestOf(bytes), headers.get("docker-content-digest"));
    const {
      config,
      layers = [],
      manifests = [],
    } = json as { config?: Descriptor; layers?: Descriptor[]; manifests?: Descriptor[] };
    for (const { digest } of [...(config ? [config] : []), ...layers]) await this.pullBlob(name, digest);
    for (const { digest } of manifests) await this.pull(name, digest);
  }

  async pullBlob(name: string, digest: string): Promise<void> {
    assert.equal(digestOf((await this.expect(200, "GET", `/v2/${name}/blobs/${digest}`)).bytes), digest);
  }

  /** Sends the headers and the start of a body, and leaves the request open. */
  begin(
    method: string,
    path: string,
    start: Buffer,
    headers: Record<string, string | number>,
  ): { open: ClientRequest; status: Promise<number> } {
    const sent = request(this.url + path, { method, headers: { ...this.#headers, ...headers }, agent: false });
    const status = new Promise<number>((resolve) => {
      sent.on("error", () => {
        resolve(0);
      });
      sent.on("response", (response) => {
        resolve(response.resume().statusCode ?? 0);
      });
    });
    sent.write(start);
    return { open: sent, status };
  }

  /** Ends the deletion pause that follows a restore. */
  async resumeDeletion(): Promise<void> {
    await this.expect(200, "POST", "/api/v1/cluster/deletion-pause/resume");
  }

  /** @param series without the prefix `maif_artifact_`, with its labels */
  async metric(series: string): Promise<number | undefined> {
    const lines = (await (await fetch(`${this.#metricsUrl}/metrics`)).text()).split("\n");
    const line = lines.find((each) => each.startsWith(`maif_artifact_${series} `));
    return line === undefined ? undefined : Number(line.split(" ").at(-1));
  }
}

/** Pushes a signature as cosign 2 does. To add one, it pushes the earlier layers again. */
export async function sign(client: Client, name: string, { digest }: { digest: string }, earlier: Descriptor[] = []) {
  const config = await client.pushBlob(name, randomBytes(20));
  const layer = await client.pushBlob(name, randomBytes(20));
  const layers = [...earlier, { ...layer, mediaType: "application/vnd.dev.cosign.simplesigning.v1+json" }];
  const tag = `${digest.replace(":", "-")}.sig`;
  const fields = { config: { ...config, mediaType: "application/vnd.oci.image.config.v1+json" }, layers };
  return { ...(await client.pushManifest(name, tag, fields)), tag, layers };
}

export type Config = Record<string, Record<string, unknown>>;

/** Garbage goes within seconds. Checkpoints would hold it for hours. */
export function fastCollection(artifacts: Record<string, unknown> = {}, gracePeriod = "1s"): Config {
  const collection = { interval: "1s", grace_period: gracePeriod };
  return { recovery: { enabled: false }, artifacts: { garbage_collection: collection, ...artifacts } };
}

export class SingleNode {
  readonly setup: NodeSetup;
  readonly client: Client;
  running: SpawnedNode | undefined;

  private constructor(setup: NodeSetup) {
    this.setup = setup;
    this.client = new Client(setup);
  }

  static async create(t: Pick<TestContext, "after">, config: Config = {}): Promise<SingleNode> {
    const node = new SingleNode(
      await createNodeSetup({ system: "maif", cluster: { name: "test" }, p2p: { enabled: false }, ...config }),
    );
    t.after(async () => {
      await node.stop("SIGKILL");
      await node.setup.remove();
    });
    return node;
  }

  static async start(t: Pick<TestContext, "after">, config: Config = {}): Promise<SingleNode> {
    const node = await SingleNode.create(t, config);
    await node.start();
    return node;
  }

  get dataDirectory(): string {
    return join(this.setup.directory, "data");
  }

  async start(): Promise<void> {
    this.running = await spawnNode(this.setup);
  }

  async stop(signal: NodeJS.Signals): Promise<void> {
    this.running?.process.kill(signal);
    await this.running?.ended;
  }
}

export async function startMembers(t: TestContext, count: number, config: Config = {}): Promise<RunningCluster> {
  return RunningCluster.start(t, count, { system: "maif", ...config });
}

/**
 * Starts a cache node.
 * @returns its ID
 */
export async function addGateway(cluster: RunningCluster, config: Config = {}): Promise<string> {
  const setup = await cluster.cluster.addSetup();
  const admission = { node_id: setup.id, address: `127.0.0.1:${setup.ports.api}`, role: "gateway" };
  await cluster.expectOk("node-1", "/api/v1/cluster/add-node", { method: "POST", body: admission });
  await setup.write({ node: { role: "gateway" }, ...config });
  cluster.launch(setup.id);
  await cluster.ready([setup.id]);
  return setup.id;
}

/** Returns the paths of all files under a directory, including partial ones, but not the storage's marker. */
export async function listFiles(directory: string): Promise<string[]> {
  const entries = await readdir(directory, { recursive: true, withFileTypes: true }).catch(() => undefined);
  if (entries === undefined) return (await readdir(directory).catch(() => undefined)) ? listFiles(directory) : [];
  return entries.flatMap((entry) =>
    entry.isFile() && entry.name !== "cluster.json" ? [join(entry.parentPath, entry.name)] : [],
  );
}

/** Returns the file under a directory that stores this block. */
export async function findBlock(directory: string, block: Buffer): Promise<string | undefined> {
  return (await listFiles(directory)).find((path) => path.endsWith(hash("sha256", block)));
}

export async function flipByte(path: string | undefined, position = 0): Promise<void> {
  await using file = await open(path ?? assert.fail("the block has no file"), "r+");
  const { buffer } = await file.read(Buffer.alloc(1), 0, 1, position);
  await file.write(Buffer.of(~buffer.readUInt8()), 0, 1, position);
}

export interface TestBucket {
  /** The value of `artifacts.storage`. */
  storage: Record<string, unknown>;
  /** Where the objects are files. */
  directory: string;
  /** While true, every request gets 503. */
  isDown: boolean;
  sentBytes: number;
  /** Deleting a block with one of these hashes gets 403. */
  undeletable?: string[];
}

/** Starts versitygw behind a proxy that counts bytes and can fail. */
export async function startBucket(t: TestContext): Promise<TestBucket> {
  const server = await startS3Server();
  t.after(server.stop);
  await server.createBucket("artifacts");
  const proxy = createServer((incoming, response) => {
    if (bucket.isDown) {
      incoming.resume().on("end", () => response.writeHead(503).end("<Error><Code>SlowDown</Code></Error>"));
      return;
    }
    if (incoming.method === "DELETE" && bucket.undeletable?.some((name) => incoming.url?.includes(name))) {
      response.writeHead(403).end("<Error><Code>AccessDenied</Code></Error>");
      return;
    }
    const outgoing = request(server.url + (incoming.url ?? ""), { method: incoming.method, headers: incoming.headers });
    outgoing.on("response", (upstream) => {
      upstream.on("data", ({ length }: Buffer) => (bucket.sentBytes += length));
      upstream.pipe(response.writeHead(upstream.statusCode ?? 502, upstream.headers));
    });
    outgoing.on("error", () => response.destroy());
    response.on("close", () => response.writableFinished || outgoing.destroy());
    incoming.pipe(outgoing);
  });
  await once(proxy.listen(0, "127.0.0.1"), "listening");
  t.after(() => {
    proxy.close().closeAllConnections();
  });
  const { accessKeyId, secretAccessKey } = server.owner;
  const s3 = {
    bucket: "artifacts",
    prefix: "test/",
    endpoint: `http://127.0.0.1:${(proxy.address() as AddressInfo).port}`,
    path_style: true,
    access_key_id: accessKeyId,
    secret_access_key: secretAccessKey,
  };
  const directory = join(server.bucketFolder("artifacts"), "test");
  const bucket: TestBucket = { storage: { backend: "s3", s3 }, directory, isDown: false, sentBytes: 0 };
  return bucket;
}

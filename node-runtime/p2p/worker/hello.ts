/**
 * /quorumkit/hello/1: each side proves that it has the cluster's join token, over a Noise-encrypted stream. The token is
 * never sent. A proof is valid only for these two peers and this cluster, for 30 seconds.
 */
import { createSecretKey, randomUUID, type KeyObject } from "node:crypto";
import type { Connection, Stream } from "@libp2p/interface";
import { jwtVerify, SignJWT } from "jose";
import * as z from "zod";
import { getErrorMessage } from "@quorumkit/schema/internal/kit/error-message.ts";
import type { PeerContext } from "./context.ts";
import { readJson, StreamReader, writeJson } from "./streams.ts";

const helloProtocol = "/quorumkit/hello/1";

/** Distinguishes this proof from the HTTP request signatures that use the same token. */
const tokenType = "quorumkit-hello+jwt";
const lifetimeSeconds = 30;
const clockToleranceSeconds = 30;
const frameLimitBytes = 4096;

const helloFrame = z.strictObject({ proof: z.string().max(frameLimitBytes) });
const nodeIdClaim = z.string().regex(/^[a-z0-9](?:[a-z0-9-]{0,61}[a-z0-9])?$/);

interface HelloParties {
  cluster: string;
  /** Peer ID of the prover. */
  from: string;
  /** Peer ID of the verifier. */
  to: string;
}

export function createHelloKey(joinToken: string): KeyObject {
  return createSecretKey(Buffer.from(joinToken, "utf8"));
}

export function signHello(key: KeyObject, nodeId: string, { cluster, from, to }: HelloParties): Promise<string> {
  return new SignJWT({ node_id: nodeId })
    .setProtectedHeader({ alg: "HS256", typ: tokenType })
    .setIssuer(from)
    .setSubject(to)
    .setAudience(cluster)
    .setJti(randomUUID())
    .setIssuedAt()
    .setExpirationTime(`${lifetimeSeconds}s`)
    .sign(key);
}

/**
 * @returns the node ID that the peer claims
 * @throws Error that names the invalid part of the proof
 */
export async function verifyHello(key: KeyObject, proof: string, { cluster, from, to }: HelloParties): Promise<string> {
  const { payload } = await jwtVerify(proof, key, {
    algorithms: ["HS256"],
    typ: tokenType,
    issuer: from,
    subject: to,
    audience: cluster,
    clockTolerance: clockToleranceSeconds,
    maxTokenAge: lifetimeSeconds,
    requiredClaims: ["jti", "exp", "iat"],
  });
  return nodeIdClaim.parse(payload["node_id"]);
}

/** Initiates the handshake on outbound connections, responds on inbound ones, and closes those that fail it. */
export class Hello {
  readonly #context: PeerContext;
  readonly #key: KeyObject | undefined;

  constructor(context: PeerContext) {
    this.#context = context;
    const { joinToken } = context.settings;
    this.#key = joinToken === undefined ? undefined : createHelloKey(joinToken);
  }

  async start(): Promise<void> {
    await this.#context.host.handle(helloProtocol, (stream, connection) => this.#respond(stream, connection), {
      maxInboundStreams: 2,
      maxOutboundStreams: 2,
    });
    this.#context.host.addEventListener("connection:open", ({ detail: connection }) => {
      void this.#onOpen(connection);
    });
  }

  async #onOpen(connection: Connection): Promise<void> {
    const peerId = connection.remotePeer.toString();
    const { trust, settings, send } = this.#context;
    const limitMilliseconds = settings.timings.hello;
    void trust.whenTrusted(peerId).then(
      () => {
        send({ kind: "peer-trusted", peerId, nodeId: trust.getNodeId(peerId) });
      },
      () => undefined,
    );
    const timer = setTimeout(() => {
      this.#closeIfUntrusted(connection, `it did not authenticate with the join token within ${limitMilliseconds} ms`);
    }, limitMilliseconds);
    connection.addEventListener("close", () => {
      clearTimeout(timer);
    });
    // Greet known peers too, because they may not know this node yet.
    if (connection.direction === "outbound" && this.#key !== undefined) await this.#initiate(connection, this.#key);
  }

  async #initiate(connection: Connection, key: KeyObject): Promise<void> {
    const stall = this.#context.settings.timings.hello;
    let stream: Stream | undefined;
    try {
      stream = await connection.newStream(helloProtocol, { signal: AbortSignal.timeout(stall) });
      const reader = new StreamReader(stream, stall);
      await writeJson(stream, { proof: await this.#createProof(connection, key) }, stall);
      await this.#check(connection, key, reader);
      await stream.close({ signal: AbortSignal.timeout(stall) });
    } catch (error) {
      stream?.abort(new Error("hello failed"));
      this.#closeIfUntrusted(connection, `it did not authenticate with the join token: ${getErrorMessage(error)}`);
    }
  }

  async #respond(stream: Stream, connection: Connection): Promise<void> {
    const stall = this.#context.settings.timings.hello;
    const key = this.#key;
    if (key === undefined) {
      stream.abort(new Error("this node has no join token"));
      return;
    }
    try {
      await this.#check(connection, key, new StreamReader(stream, stall));
      await writeJson(stream, { proof: await this.#createProof(connection, key) }, stall);
      await stream.close({ signal: AbortSignal.timeout(stall) });
    } catch (error) {
      stream.abort(new Error("hello failed"));
      this.#closeIfUntrusted(connection, `its proof of the join token is invalid: ${getErrorMessage(error)}`);
    }
  }

  #createProof(connection: Connection, key: KeyObject): Promise<string> {
    const { cluster, nodeId } = this.#context.settings;
    return signHello(key, nodeId, {
      cluster,
      from: this.#context.host.peerId.toString(),
      to: connection.remotePeer.toString(),
    });
  }

  async #check(connection: Connection, key: KeyObject, reader: StreamReader): Promise<void> {
    const { host, settings, trust } = this.#context;
    const from = connection.remotePeer.toString();
    const { proof } = await readJson(reader, helloFrame, frameLimitBytes);
    trust.markProven(
      from,
      await verifyHello(key, proof, { cluster: settings.cluster, from, to: host.peerId.toString() }),
    );
  }

  #closeIfUntrusted(connection: Connection, reason: string): void {
    const peerId = connection.remotePeer.toString();
    if (connection.status !== "open" || this.#context.trust.trusts(peerId)) return;
    this.#context.onRefused(peerId, reason);
    this.#context.trust.forget(peerId, reason);
    connection.abort(new Error(reason));
  }
}

import assert from "node:assert/strict";
import { once } from "node:events";
import type { AddressInfo } from "node:net";
import { describe, test } from "node:test";
import { connect, createServer, type TLSSocket } from "node:tls";
import { X509Certificate } from "node:crypto";
import { deriveCaKey } from "../../plan/regions/keys.ts";
import { unknownValue } from "../core/values.ts";
import type { Context, Properties } from "../core/handler.ts";
import { clusterCertificates } from "./cluster-certificates.ts";
import type { KeyedCertificate } from "./ca.ts";

const day = 86_400_000;
const start = Date.now();
const context: Context = { urn: "urn", log: () => Promise.resolve(), signal: new AbortController().signal };
const hosts = ["127.0.0.1", "::1", "localhost"];

let now = start;
const handler = clusterCertificates(() => now);

function inputsFor(ids: readonly string[], more: Properties = {}): Properties {
  return { clusterName: "orders", nodes: ids.map((id) => ({ id, hosts: [...hosts, id] })), ...more };
}

async function create(ids: readonly string[]): Promise<Properties> {
  now = start;
  return (await handler.create(context, inputsFor(ids))).state;
}

function getCertificate(state: Properties, id: string): KeyedCertificate {
  const found = (state["certificates"] as Record<string, KeyedCertificate>)[id];
  assert.ok(found, id);
  return found;
}

/** Runs a mutual TLS handshake, and throws if it fails. */
async function handshake(
  server: KeyedCertificate,
  client: KeyedCertificate,
  cas: { server: string; client: string },
  servername: string,
): Promise<void> {
  const listener = createServer({
    cert: server.certificate,
    key: server.key,
    ca: cas.server,
    requestCert: true,
    rejectUnauthorized: true,
    minVersion: "TLSv1.3",
  });
  listener.listen(0, "127.0.0.1");
  await once(listener, "listening");
  try {
    const socket = connect({
      port: (listener.address() as AddressInfo).port,
      host: "127.0.0.1",
      cert: client.certificate,
      key: client.key,
      ca: cas.client,
      ...(servername === "127.0.0.1" ? {} : { servername }),
    });
    // With TLS 1.3 the client finishes before the server has verified its certificate.
    const accepted = once(listener, "secureConnection") as Promise<[TLSSocket]>;
    const rejected = once(listener, "tlsClientError").then(([error]) => {
      throw error as Error;
    });
    const connected = once(socket, "secureConnect");
    try {
      await connected;
      const [peer] = await Promise.race([accepted, rejected]);
      assert.equal(peer.authorized, true);
      peer.destroy();
    } finally {
      socket.destroy();
      accepted.catch(() => undefined);
      rejected.catch(() => undefined);
    }
  } finally {
    listener.close();
  }
}

describe("certificates", () => {
  test("let two nodes authenticate each other by every address and name", async () => {
    const state = await create(["node-1", "node-2"]);
    const ca = state["caCertificate"] as string;
    for (const name of ["127.0.0.1", "localhost", "node-1"]) {
      const server = getCertificate(state, "node-1");
      const client = getCertificate(state, "node-2");
      await handshake(server, client, { server: ca, client: ca }, name);
    }
    const certificate = new X509Certificate(getCertificate(state, "node-1").certificate);
    assert.equal(certificate.checkIP("::1"), "::1");
    assert.equal(certificate.publicKey.asymmetricKeyDetails?.namedCurve, "prime256v1");
    assert.equal(certificate.ca, false);
  });

  test("are rejected if issued for another cluster or another name", async () => {
    const ours = await create(["node-1"]);
    const theirs = await create(["node-1"]);
    const ca = ours["caCertificate"] as string;
    const own = getCertificate(ours, "node-1");
    await assert.rejects(handshake(own, getCertificate(theirs, "node-1"), { server: ca, client: ca }, "localhost"));
    await assert.rejects(
      handshake(getCertificate(theirs, "node-1"), own, { server: ca, client: ca }, "localhost"),
      /certificate/,
    );
    await assert.rejects(handshake(own, own, { server: ca, client: ca }, "node-9"), /altnames/i);
  });
});

describe("update", () => {
  const change = async (state: Properties, inputs: Properties) => {
    const { changes, notes } = await handler.diff(context, "id", state, inputs);
    return { changes, notes, state: await handler.update(context, "id", state, inputs) };
  };

  test("reports no diff if nothing changed", async () => {
    const state = await create(["node-1"]);
    assert.deepEqual(await handler.diff(context, "id", state, inputsFor(["node-1"])), { changes: [], notes: [] });
  });

  test("issues one certificate for an added node", async () => {
    const before = await create(["node-1", "node-2"]);
    const { notes, state } = await change(before, inputsFor(["node-1", "node-2", "node-3"]));
    assert.deepEqual(notes, ["issues a certificate for node-3"]);
    assert.equal(state["caCertificate"], before["caCertificate"]);
    for (const id of ["node-1", "node-2"]) assert.deepEqual(getCertificate(state, id), getCertificate(before, id));
    const ca = state["caCertificate"] as string;
    const server = getCertificate(state, "node-3");
    const client = getCertificate(state, "node-1");
    await handshake(server, client, { server: ca, client: ca }, "node-3");
  });

  test("drops the certificate of a removed node", async () => {
    const before = await create(["node-1", "node-2", "node-3"]);
    const { notes, state } = await change(before, inputsFor(["node-1", "node-2"]));
    assert.deepEqual(notes, ["removes the certificate of node-3"]);
    assert.deepEqual(Object.keys(state["certificates"] as object), ["node-1", "node-2"]);
    assert.deepEqual(getCertificate(state, "node-1"), getCertificate(before, "node-1"));
  });

  test("reissues only the certificate of a node whose addresses changed", async () => {
    const before = await create(["node-1", "node-2"]);
    const nodes = [
      { id: "node-1", hosts: [...hosts, "node-1"] },
      { id: "node-2", hosts: ["10.0.0.2"] },
    ];
    const { notes, state } = await change(before, inputsFor([], { nodes }));
    assert.deepEqual(notes, ["issues a certificate for node-2, whose addresses have changed"]);
    assert.deepEqual(getCertificate(state, "node-1"), getCertificate(before, "node-1"));
    assert.equal(new X509Certificate(getCertificate(state, "node-2").certificate).checkIP("10.0.0.2"), "10.0.0.2");
  });

  test("renews a certificate after a third of its lifetime, and not earlier", async () => {
    const before = await create(["node-1"]);
    now = start + 121 * day;
    assert.deepEqual(await handler.diff(context, "id", before, inputsFor(["node-1"])), { changes: [], notes: [] });
    now = start + 122 * day;
    const { changes, notes, state } = await change(before, inputsFor(["node-1"]));
    assert.deepEqual(changes, [{ path: 'issued["node-1"].ends', kind: "update", input: false }]);
    assert.match(
      notes[0] ?? "",
      /^issues a certificate for node-1: its current certificate expires on \d{4}-\d\d-\d\d, and has passed a third of its lifetime$/,
    );
    const renewed = new X509Certificate(getCertificate(state, "node-1").certificate);
    assert.equal(Math.round((Date.parse(renewed.validTo) - now) / day), 365);
    assert.deepEqual((await handler.diff(context, "id", state, inputsFor(["node-1"]))).changes, []);
  });

  test("renews the CA before it would limit a certificate's validity; old and new trust each other", async () => {
    const before = await create(["node-1", "node-2"]);
    now = start + (3_650 - 300) * day;
    const { notes, state } = await change(before, inputsFor(["node-1", "node-2"]));
    assert.match(notes[0] ?? "", /^renews the CA certificate/);
    assert.notEqual(state["caCertificate"], before["caCertificate"]);
    const old = before["caCertificate"] as string;
    const renewed = state["caCertificate"] as string;
    const signed = new X509Certificate(getCertificate(state, "node-1").certificate);
    for (const ca of [old, renewed]) assert.ok(signed.verify(new X509Certificate(ca).publicKey));
    now = start;
  });

  test("replaces everything if the cluster name changes", async () => {
    const { changes } = await handler.diff(context, "id", await create(["node-1"]), {
      ...inputsFor(["node-1"]),
      clusterName: "other",
    });
    assert.deepEqual(changes, [{ path: "clusterName", kind: "replace", input: true }]);
  });

  test("predicts the outputs of nodes that keep their certificate", async () => {
    const state = await create(["node-1", "node-2"]);
    const predicted = handler.predictOutputs?.(state, inputsFor(["node-1", "node-3"])) ?? {};
    assert.deepEqual(predicted["certificates"], { "node-1": getCertificate(state, "node-1"), "node-3": unknownValue });
    assert.equal(predicted["caCertificate"], state["caCertificate"]);
  });
});

test("keys are secret", () => {
  assert.deepEqual(handler.secrets, ["caKey", "certificates", "authorityKey"]);
});

test("host-with-underscore: issues a certificate for such a host, and TLS accepts it", async () => {
  now = Date.now();
  const inputs = inputsFor([], { nodes: [{ id: "a", hosts: ["shop_node_1"] }] });
  assert.deepEqual(await handler.check?.(context, undefined, inputs), []);
  const { state } = await handler.create(context, inputs);
  const own = getCertificate(state, "a");
  const ca = String(state["caCertificate"]);
  await handshake(own, own, { server: ca, client: ca }, "shop_node_1");
});

test("reports the path of an invalid input", async () => {
  const failures = async (inputs: Properties) =>
    ((await handler.check?.(context, undefined, inputs)) ?? []).map(({ property, reason }) => `${property}: ${reason}`);
  assert.deepEqual(await failures(inputsFor(["node-1"])), []);
  assert.deepEqual(await failures(inputsFor(["node-1", "node-1"])), ["nodes: must have unique ids"]);
  assert.deepEqual(await failures(inputsFor(["node-1"], { validity: "1h" })), [
    "validity: must be between 1d and 1825d",
  ]);
  // Pulumi does not show a nested property, so the reason names it.
  const nested = await handler.check?.(
    context,
    undefined,
    inputsFor([], { nodes: [{ id: "a", hosts: ["bad host"] }] }),
  );
  assert.equal(nested?.[0]?.reason, "nodes.0.hosts.0: must be a host name or an IP address");

  test("a new generation creates a new CA, which is unknown until the update", async () => {
    const state = await create(["n1", "n2"]);
    const news = inputsFor(["n1", "n2"], { generation: 2 });
    const { changes, notes } = await handler.diff(context, "id", state, news);
    assert.deepEqual(changes, [{ path: "generation", kind: "add", input: true }]);
    assert.match(notes.join(), /then stop trusting the old one/);
    assert.deepEqual(handler.predictOutputs?.(state, news), {});
    const next = await handler.update(context, "id", state, news);
    assert.notEqual(next["caCertificate"], state["caCertificate"]);
    assert.notEqual(getCertificate(next, "n1").certificate, getCertificate(state, "n1").certificate);
    assert.deepEqual(await handler.update(context, "id", next, news), next);
  });
});

test("CAs with the same key accept each other's certificates; a different key is a different CA", async () => {
  now = start;
  const keyed = (id: string, secret: string) =>
    inputsFor([id], { authorityKey: deriveCaKey({ name: "orders", secret }) });
  const { state: west } = await handler.create(context, keyed("west", "shared"));
  const { state: east } = await handler.create(context, keyed("east", "shared"));
  const handshakeWith = (client: Properties) => {
    const cas = { server: String(west["caCertificate"]), client: String(client["caCertificate"]) };
    return handshake(getCertificate(west, "west"), getCertificate(client, "east"), cas, "west");
  };
  await handshakeWith(east);
  await assert.rejects(handshakeWith(await handler.update(context, "id", east, keyed("east", "another"))));
});

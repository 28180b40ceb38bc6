import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { createServer, type RequestListener } from "node:http";
import { createServer as createSecureServer } from "node:https";
import type { AddressInfo } from "node:net";
import { test, type TestContext } from "node:test";
import { computeDigest } from "@quorumkit/schema/internal/node-api/signature.ts";
import * as z from "zod";
import { formationPaths } from "../formation/formation.ts";
import {
  createTestConfig,
  allocateEndpoints,
  startNode,
  createTestDirectory,
  testToken,
} from "../formation/testing/forming-node.ts";
import { PeerClient, PeerRefusedError, PeerUnreachableError } from "./peer-client.ts";
import { readPeerTls, type PeerTls } from "./peer-tls.ts";
import { PeerSigner } from "./signer.ts";
import { createCaAndCertificate } from "./testing/certificates.ts";

const signer = new PeerSigner({ nodeId: "node-1", cluster: "test", token: testToken });
const request = {
  method: "GET",
  path: formationPaths.formation,
  schema: z.looseObject({ node_id: z.string() }),
} as const;

function createClient(t: TestContext, signedBy = signer, tls?: PeerTls): PeerClient {
  const client = new PeerClient(signedBy, tls);
  t.after(() => {
    client.close();
  });
  return client;
}

async function serve(t: TestContext, listener: RequestListener): Promise<string> {
  const server = createServer(listener);
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  t.after(() => {
    server.closeAllConnections();
    server.close();
  });
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

test("reports no listener, a timeout and a foreign service as `unreachable`, each with a reason", async (t) => {
  const client = createClient(t);
  const [unused] = await allocateEndpoints("nobody");
  const cases: [url: string, words: RegExp, timeoutMilliseconds?: number][] = [
    [`http://127.0.0.1:${unused?.apiPort ?? 0}`, /connection refused/],
    [await serve(t, () => undefined), /request timed out/, 200],
    [
      await serve(t, (_request, response) => response.writeHead(404).end("<html>")),
      /responded with status 404.*another service/,
    ],
    [await serve(t, (_request, response) => response.writeHead(308).end()), /redirects to HTTPS/],
  ];
  for (const [url, words, timeoutMilliseconds = 60_000] of cases) {
    await assert.rejects(client.call({ ...request, url, timeoutMilliseconds }), (error) => {
      assert.ok(error instanceof PeerUnreachableError);
      assert.match(error.message, words);
      assert.ok(error.message.includes(url));
      return true;
    });
  }
});

test("a request keeps the path of the join address", async (t) => {
  const paths: unknown[] = [];
  const url = await serve(t, ({ url: path }, response) => {
    paths.push(path);
    response.writeHead(404).end();
  });
  await assert.rejects(createClient(t).call({ ...request, url: `${url}/orders/` }), PeerUnreachableError);
  assert.deepEqual(paths, [`/orders${request.path}`]);
});

test("rejects a valid response that no node signed", async (t) => {
  const url = await serve(t, (_request, response) => response.end('{"node_id":"node-2"}'));
  await assert.rejects(createClient(t).call({ ...request, url }), (error) => {
    assert.ok(error instanceof PeerRefusedError);
    assert.equal(error.code, "join-token-wrong");
    return true;
  });
});

test("aborts an oversized response", async (t) => {
  const url = await serve(t, (_request, response) => {
    response.end(Buffer.alloc(1024 * 1024));
  });
  await assert.rejects(createClient(t).call({ ...request, url }), PeerUnreachableError);
});

test("the caller's signal aborts a call with its reason", async (t) => {
  const url = await serve(t, () => undefined);
  const stop = new AbortController();
  const call = createClient(t).call({ ...request, url, signal: stop.signal });
  stop.abort(new Error("the node stops"));
  await assert.rejects(call, /the node stops/);
});

test("rejections carry a code and detail, including for a replayed request and a modified body", async (t) => {
  const [endpoint] = await allocateEndpoints("node-2");
  assert.ok(endpoint !== undefined);
  const node = await startNode(t, createTestConfig(endpoint, [], await createTestDirectory(t)));
  const other = new PeerSigner({ nodeId: "node-1", cluster: "test", token: `${testToken}x` });
  await assert.rejects(createClient(t, other).call({ ...request, url: node.url }), (error) => {
    assert.ok(error instanceof PeerRefusedError);
    assert.deepEqual([error.code, error.status], ["join-token-wrong", 401]);
    return true;
  });
  const { signature } = await signer.signRequest({ method: "GET", path: request.path, bodyDigest: computeDigest("") });
  const send = () => fetch(`${node.url}${request.path}`, { headers: { authorization: `Bearer ${signature}` } });
  assert.equal((await send()).status, 200);
  const again = await send();
  assert.equal(again.status, 401);
  assert.equal(((await again.json()) as { code: string }).code, "request-replayed");
  const join = await signer.signRequest({ method: "POST", path: formationPaths.join, bodyDigest: computeDigest("{}") });
  const changed = await fetch(`${node.url}${formationPaths.join}`, {
    method: "POST",
    headers: { authorization: `Bearer ${join.signature}`, "content-type": "application/json" },
    body: '{"node_id":"node-3"}',
  });
  assert.equal(((await changed.json()) as { code: string }).code, "join-token-wrong");
});

test("rate-limits detailed rejections per address, and still accepts valid requests", async (t) => {
  const [endpoint] = await allocateEndpoints("node-2");
  assert.ok(endpoint !== undefined);
  const start = Date.now();
  let elapsed = 0;
  const node = await startNode(t, createTestConfig(endpoint, [], await createTestDirectory(t)), {
    now: () => start + elapsed,
  });
  const codes: string[] = [];
  for (let count = 0; count < 22; count += 1) {
    const response = await fetch(`${node.url}${request.path}`);
    codes.push(((await response.json()) as { code: string }).code);
  }
  assert.deepEqual([codes[19], codes[20], codes[21]], ["join-token-wrong", "too-many-requests", "too-many-requests"]);
  const now = () => start + elapsed;
  const good = createClient(t, new PeerSigner({ nodeId: "node-1", cluster: "test", token: testToken, now }));
  assert.equal((await good.call({ ...request, url: node.url })).nodeId, "node-2");
  elapsed = 1_000;
  assert.equal((await fetch(`${node.url}${request.path}`)).status, 401);
});

test("with certificates, trusts its own CA and presents its client certificate", async (t) => {
  const directory = await createTestDirectory(t);
  const [own, foreign] = await Promise.all([
    createCaAndCertificate(directory, "own"),
    createCaAndCertificate(directory, "foreign"),
  ]);
  const [cert, key, ca] = await Promise.all([own.certFile, own.keyFile, own.caFile].map((file) => readFile(file)));
  assert.ok(cert !== undefined && key !== undefined && ca !== undefined);
  const server = createSecureServer(
    { cert, key, ca, requestCert: true, rejectUnauthorized: true },
    (message, response) => {
      const bearer = message.headers.authorization?.slice("Bearer ".length);
      const claims = JSON.parse(Buffer.from(bearer?.split(".")[1] ?? "", "base64url").toString()) as { jti: string };
      const body = '{"node_id":"node-2"}';
      void new PeerSigner({ nodeId: "node-2", cluster: "test", token: testToken })
        .signResponse(claims.jti, 200, body)
        .then((signature) => response.writeHead(200, { "x-quorumkit-signature": signature }).end(body));
    },
  );
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  t.after(() => {
    server.closeAllConnections();
    server.close();
  });
  const url = `https://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const [endpoint] = await allocateEndpoints("node-1");
  assert.ok(endpoint !== undefined);
  const tls = async (files: Awaited<ReturnType<typeof createCaAndCertificate>>) => {
    const names = { cert_file: files.certFile, key_file: files.keyFile, ca_file: files.caFile };
    return readPeerTls(createTestConfig(endpoint, [], directory, { p2p: { tls: { enabled: true, ...names } } }));
  };
  const client = createClient(t, signer, await tls(own));
  assert.equal((await client.call({ ...request, url })).nodeId, "node-2");
  const untrusting = createClient(t, signer, await tls(foreign));
  await assert.rejects(untrusting.call({ ...request, url }), PeerUnreachableError);
  const { ca: authorities = [] } = await tls(own);
  const nameless = createClient(t, signer, { ca: authorities, minVersion: "TLSv1.2" });
  await assert.rejects(nameless.call({ ...request, url }), PeerUnreachableError);
  untrusting.useTls(await tls(own));
  assert.equal((await untrusting.call({ ...request, url })).nodeId, "node-2");
});

import assert from "node:assert/strict";
import { test } from "node:test";
import { computeDigest } from "@quorumkit/schema/internal/node-api/signature.ts";
import { call, startTestNode } from "../../node/testing/in-process-node.ts";
import { formationProtocol } from "../formation/view.ts";
import { PeerSigner } from "./signer.ts";

const joinToken = "TPnJZ0k3v8Qy1mXc5RfW7sLbHd2aGe4u";
const security = { admin_token: "an-admin-token-of-a-test", auth: { enabled: true } };

function createSigner(token: string): PeerSigner {
  return new PeerSigner({ nodeId: "node-2", cluster: "default", token });
}

async function createSignedHeaders(
  signer: PeerSigner,
  method: string,
  path: string,
  body = "",
): Promise<Record<string, string>> {
  const { signature } = await signer.signRequest({ method, path, bodyDigest: computeDigest(body) });
  return { authorization: `Bearer ${signature}` };
}

const members = "/api/v1/cluster/members";
const removal = "/api/v1/cluster/remove-node";

test("accepts a request signed with the join token once, and only on routes that nodes may call", async (t) => {
  const { url, records } = await startTestNode(t, { security, cluster: { join_token: joinToken } });
  const signer = createSigner(joinToken);
  const headers = await createSignedHeaders(signer, "GET", members);
  const response = await call(url, members, { headers });
  assert.equal(response.status, 200);
  assert.notEqual(response.headers.get("x-quorumkit-signature"), null);
  const replayed = await call(url, members, { headers });
  assert.deepEqual([replayed.status, replayed.body["code"]], [401, "request-replayed"]);

  const body = JSON.stringify({ node_id: "node-1" });
  const removed = await call(url, removal, {
    method: "POST",
    body,
    headers: { "content-type": "application/json", ...(await createSignedHeaders(signer, "POST", removal, body)) },
  });
  // The request was authenticated, but a single node has no member to remove.
  assert.deepEqual([removed.status, removed.body["code"]], [409, "lone-node"]);
  const audited = records.find((record) => record["audit"] === true && record["path"] === removal);
  assert.deepEqual([audited?.["credential"], audited?.["holder"]], ["join-token", "node node-2"]);
  const rejection = records.find((record) => record["audit"] === true && record["path"] === members);
  assert.deepEqual([rejection?.["outcome"], rejection?.["from"]], ["request-replayed", "127.0.0.1"]);

  const join = "/api/v1/cluster/join";
  const joiner = { node_id: "node-2", peer_url: "http://127.0.0.1:2380", cluster: "default", system: "coordinator" };
  const joining = JSON.stringify({ ...joiner, protocol: formationProtocol, version: "0.1.0" });
  const turnedAway = await call(url, join, {
    method: "POST",
    body: joining,
    headers: { "content-type": "application/json", ...(await createSignedHeaders(signer, "POST", join, joining)) },
  });
  const joined = records.find((record) => record["audit"] === true && record["path"] === join);
  assert.deepEqual([joined?.["holder"], joined?.["outcome"]], ["node node-2", "failed"], JSON.stringify(turnedAway));

  const elsewhere = "/api/v1/config";
  const refused = await call(url, elsewhere, { headers: await createSignedHeaders(signer, "GET", elsewhere) });
  assert.deepEqual([refused.status, refused.body["code"]], [401, "unauthorized"]);
});

test("rejects a wrong signature, a different body or a different path", async (t) => {
  const { url } = await startTestNode(t, { security, cluster: { join_token: joinToken } });
  const forged = await call(url, members, {
    headers: await createSignedHeaders(createSigner(`${joinToken}!`), "GET", members),
  });
  assert.deepEqual([forged.status, forged.body["code"]], [401, "join-token-wrong"]);
  const headers = await createSignedHeaders(
    createSigner(joinToken),
    "POST",
    removal,
    JSON.stringify({ node_id: "node-1" }),
  );
  const altered = await call(url, removal, { method: "POST", body: { node_id: "node-2" }, headers });
  assert.equal(altered.status, 401);
  const moved = await call(url, `${members}?x=1`, {
    headers: await createSignedHeaders(createSigner(joinToken), "GET", members),
  });
  assert.equal(moved.status, 401);
});

test("a node without a join token rejects every signed request", async (t) => {
  const { url } = await startTestNode(t, { security });
  const response = await call(url, members, {
    headers: await createSignedHeaders(createSigner(joinToken), "GET", members),
  });
  assert.deepEqual([response.status, response.body["code"]], [401, "join-token-wrong"]);
});

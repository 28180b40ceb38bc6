import assert from "node:assert/strict";
import { test } from "node:test";
import { computeDigest } from "@quorumkit/schema/internal/node-api/signature.ts";
import fc from "fast-check";
import { SignJWT } from "jose";
import { ApiProblem } from "../../http/problem.ts";
import { PeerSigner, ReplayCache, type RequestParts } from "./signer.ts";

const token = "a-join-token-of-tests-0123456789abcdef";
const epoch = Date.UTC(2026, 0, 1);
const parts: RequestParts = { method: "POST", path: "/api/v1/cluster/join?a=1", bodyDigest: computeDigest("{}") };

function createSigner(nodeId: string, { cluster = "test", secret = token, now = () => epoch } = {}): PeerSigner {
  return new PeerSigner({ nodeId, cluster, token: secret, now });
}

async function expectRejection(work: Promise<unknown>): Promise<ApiProblem> {
  const error = await work.then(
    () => undefined,
    (reason: unknown) => reason,
  );
  assert.ok(error instanceof ApiProblem, `not refused: ${String(error)}`);
  return error;
}

test("authenticates a node by the shared token without sending the token", async () => {
  const { signature } = await createSigner("node-1").signRequest(parts);
  const peer = await createSigner("node-2").verifyRequest(signature, parts);
  assert.equal(peer.nodeId, "node-1");
  const sent = signature.split(".").map((part) => Buffer.from(part, "base64url").toString());
  assert.ok(!sent.join(" ").includes(token));
});

test("rejects a different token, a missing token and a user token with specific errors", async () => {
  const other = await createSigner("node-1", { secret: `${token}x` }).signRequest(parts);
  const wrong = await expectRejection(createSigner("node-2").verifyRequest(other.signature, parts));
  assert.equal(wrong.code, "join-token-wrong");
  assert.match(wrong.message, /cluster\.join_token/);
  assert.equal(
    (await expectRejection(createSigner("node-2").verifyRequest(undefined, parts))).code,
    "join-token-wrong",
  );
  const key = Buffer.from(token);
  const userToken = await new SignJWT({ sub: "ada" }).setProtectedHeader({ alg: "HS256", typ: "JWT" }).sign(key);
  assert.equal(
    (await expectRejection(createSigner("node-2").verifyRequest(userToken, parts))).code,
    "join-token-wrong",
  );
  const unsigned = `${Buffer.from('{"alg":"none"}').toString("base64url")}.${userToken.split(".")[1] ?? ""}.`;
  assert.equal((await expectRejection(createSigner("node-2").verifyRequest(unsigned, parts))).code, "join-token-wrong");
});

test("rejects any request that was modified in transit", async () => {
  await fc.assert(
    fc.asyncProperty(
      fc.record({ method: fc.string(), path: fc.string(), bodyDigest: fc.string() }),
      fc.string({ minLength: 1 }),
      fc.constantFrom("method", "path", "bodyDigest"),
      async (request, added, part) => {
        const { signature } = await createSigner("node-1").signRequest(request);
        const changed = { ...request, [part]: request[part] + added };
        assert.equal(
          (await expectRejection(createSigner("node-2").verifyRequest(signature, changed))).code,
          "join-token-wrong",
        );
      },
    ),
  );
});

test("rejects a node with a different cluster name, even with the same token", async () => {
  const { signature } = await createSigner("node-1", { cluster: "other" }).signRequest(parts);
  const error = await expectRejection(createSigner("node-2").verifyRequest(signature, parts));
  assert.equal(error.code, "foreign-data");
  assert.match(error.message, /node-1 belongs to cluster other, but node-2 belongs to test/);
});

test("reports clock skew separately from a wrong token, with its size and direction", async () => {
  for (const [hours, description] of [
    [3, "3 h ahead of"],
    [-3, "3 h behind"],
  ] as const) {
    const { signature } = await createSigner("node-1", { now: () => epoch + hours * 3_600_000 }).signRequest(parts);
    const error = await expectRejection(createSigner("node-2").verifyRequest(signature, parts));
    assert.equal(error.code, "clock-skew");
    assert.ok(error.message.includes(`the clock of node-1 is ${description} that of node-2`), error.message);
  }
  const near = await createSigner("node-1", { now: () => epoch + 4_900 }).signRequest(parts);
  await createSigner("node-2").verifyRequest(near.signature, parts);
  const off = await createSigner("node-1", { now: () => epoch - 6_000 }).signRequest(parts);
  assert.match(
    (await expectRejection(createSigner("node-2").verifyRequest(off.signature, parts))).message,
    /6 s behind/,
  );
});

test("a signature is valid for one request only", async () => {
  const receiver = createSigner("node-2");
  const { signature } = await createSigner("node-1").signRequest(parts);
  await receiver.verifyRequest(signature, parts);
  assert.equal((await expectRejection(receiver.verifyRequest(signature, parts))).code, "request-replayed");
});

test("accepts a response only for its own request", async () => {
  const requester = createSigner("node-1");
  const responder = createSigner("node-2");
  const signature = await responder.signResponse("request-1", 200, "{}");
  const good = { requestId: "request-1", status: 200, body: "{}" };
  assert.deepEqual(await requester.verifyResponse(signature, good), { nodeId: "node-2", time: epoch });
  for (const other of [{ requestId: "request-2" }, { status: 201 }, { body: "[]" }]) {
    assert.equal(await requester.verifyResponse(signature, { ...good, ...other }), undefined);
  }
  assert.equal(await requester.verifyResponse(undefined, good), undefined);
  const request = await responder.signRequest(parts);
  assert.equal(await requester.verifyResponse(request.signature, good), undefined);
});

test("accepts both tokens during a rotation, and signs a response with its request's token", async () => {
  const next = token.toUpperCase();
  const both = createSigner("node-1");
  const before = createSigner("node-2");
  const after = createSigner("node-3", { secret: next });
  both.useTokens([next, token]);
  for (const other of [before, after]) {
    const { signature, requestId } = await other.signRequest(parts);
    const { key } = await both.verifyRequest(signature, parts);
    const response = { requestId, status: 200, body: "{}" };
    const signed = await both.signResponse(requestId, response.status, response.body, key);
    assert.equal((await other.verifyResponse(signed, response))?.nodeId, "node-1");
  }
  both.useTokens([next]);
  const { signature } = await before.signRequest(parts);
  assert.equal((await expectRejection(both.verifyRequest(signature, parts))).code, "join-token-wrong");
});

test("accepts an id once within its TTL and forgets it afterwards", () => {
  const use = fc.record({ name: fc.nat(5), passed: fc.nat(40) });
  fc.assert(
    fc.property(fc.array(use), (uses) => {
      const cache = new ReplayCache();
      const ends = new Map<number, number>();
      let now = 0;
      for (const { name, passed } of uses) {
        now += passed;
        const alive = (ends.get(name) ?? 0) > now;
        assert.equal(cache.use(String(name), now + 30, now), alive ? "used" : "first");
        if (!alive) ends.set(name, now + 30);
        assert.ok(cache.size <= 6);
      }
    }),
  );
});

test("rejects ids if the replay cache is full", () => {
  const cache = new ReplayCache(2);
  assert.equal(cache.use("a", 10, 0), "first");
  assert.equal(cache.use("b", 10, 0), "first");
  assert.equal(cache.use("c", 10, 0), "full");
  assert.equal(cache.use("c", 20, 10), "first");
});

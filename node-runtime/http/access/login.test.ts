import assert from "node:assert/strict";
import { randomBytes, scryptSync } from "node:crypto";
import { test } from "node:test";
import { hashSync } from "bcryptjs";
import { decodeJwt, decodeProtectedHeader } from "jose";
import { call, startTestNode, testConfig } from "../../node/testing/in-process-node.ts";
import type { Store, TxnRequest } from "../../store/store.ts";
import type { ApiProblem } from "../problem.ts";
import { Login } from "./login.ts";
import { checkPassword, validatePasswordHash } from "../../config/password-hash.ts";

const secret = "a-secret-of-the-tests-with-more-than-32-bytes";

function scryptHash(password: string, salt = randomBytes(16)): string {
  const hash = scryptSync(password, salt, 32, { N: 2 ** 14, r: 8, p: 1 });
  const text = (bytes: Buffer) => bytes.toString("base64").replace(/=+$/, "");
  return `$scrypt$ln=14,r=8,p=1$${text(salt)}$${text(hash)}`;
}

const users = [
  { username: "ada", password_hash: hashSync("correct horse", 5), roles: ["readonly"] },
  { username: "bob", password_hash: scryptHash("battery staple"), roles: ["admin"] },
];

const providers = [
  { type: "jwt", secret, issuer: "us", audience: "api", token_lifetime: "10m", roles_claim: "groups" },
];
const security = { auth: { enabled: true, providers }, users };

test("exchanges a password for a token with the user's roles", async (t) => {
  const node = await startTestNode(t, { security });
  const logIn = (username: string, password: string) =>
    call(node.url, "/api/v1/auth/login", { method: "POST", body: { username, password } });
  const { status, body, headers } = await logIn("ada", "correct horse");
  assert.equal(status, 200);
  assert.equal(headers.get("cache-control"), "no-store");
  assert.deepEqual([body["token_type"], body["roles"]], ["Bearer", ["readonly"]]);
  const token = String(body["token"]);
  assert.equal(decodeProtectedHeader(token).alg, "HS256");
  const claims = decodeJwt(token);
  assert.deepEqual([claims.sub, claims.iss, claims.aud, claims["groups"]], ["ada", "us", "api", ["readonly"]]);
  assert.equal(new Date((claims.exp ?? 0) * 1000).toISOString(), body["expires_at"]);
  assert.equal((claims.exp ?? 0) - (claims.iat ?? 0), 600);
  const authorization = `Bearer ${token}`;
  assert.equal((await call(node.url, "/api/v1/kv", { headers: { authorization } })).status, 200);
  assert.equal((await call(node.url, "/api/debug/raft_log", { headers: { authorization } })).status, 403);
  const bob = await logIn("bob", "battery staple");
  const asBob = { headers: { authorization: `Bearer ${String(bob.body["token"])}` } };
  assert.equal((await call(node.url, "/api/debug/raft_log", asBob)).status, 200);
  const outcomes = node.records.filter(({ audit }) => audit === true).map(({ outcome, holder }) => [outcome, holder]);
  assert.deepEqual(outcomes, [
    ["ok", "ada"],
    ["forbidden", "ada"],
    ["ok", "bob"],
  ]);
});

test("an unknown user and a wrong password get the same response", async (t) => {
  const node = await startTestNode(t, { security });
  const logIn = async (username: string, password: string) => {
    const { status, body } = await call(node.url, "/api/v1/auth/login", {
      method: "POST",
      body: { username, password },
    });
    return { status, code: body["code"], detail: body["detail"] };
  };
  const wrong = await logIn("ada", "wrong");
  assert.deepEqual([wrong.status, wrong.code], [401, "login-refused"]);
  assert.deepEqual(await logIn("my-pass-word", "x"), wrong);
  // A password typed into the username field is not logged.
  assert.doesNotMatch(JSON.stringify(node.records), /my-pass-word/);
  assert.ok(
    node.records.some(
      ({ audit, outcome, holder }) => audit === true && outcome === "login-refused" && holder === "ada",
    ),
  );
});

/** Creates a Login with an in-memory store and a fake thread that records the hashes it checks. */
function createLogin(now: () => number = Date.now) {
  const { security: config } = testConfig("/data", { security: { ...security, users: [users[0]] } });
  const checked: string[] = [];
  const entries = new Map<string, string>();
  const store = {
    get: (key: string) => Promise.resolve(entries.has(key) ? { key, value: entries.get(key) } : null),
    txn: ({ then: [first] = [] }: TxnRequest) => {
      if (first?.operation === "put") entries.set(first.key, first.value);
      return Promise.resolve({ succeeded: true, revision: 1, results: [] });
    },
  } as Pick<Store, "get" | "txn">;
  const check = (password: string, hash: string) => {
    checked.push(hash);
    return Promise.resolve(password === "right");
  };
  const thread = { pending: 0, check, close: () => Promise.resolve() };
  const login = new Login({ security: () => config, store, nodes: () => 1, now }, thread);
  const attempt = (username: string, address: string, password = "wrong") =>
    login.logIn({ username, password, address }).then(
      ({ roles }) => roles.join(),
      (error: unknown) => (error as ApiProblem).code,
    );
  return { attempt, checked, entries };
}

test("checks a real user's hash for an unknown user, as for a wrong password", async () => {
  const { attempt, checked } = createLogin();
  assert.equal(await attempt("ada", "10.0.0.1", "right"), "readonly");
  assert.equal(await attempt("eve", "10.0.0.1", "right"), "login-refused");
  assert.deepEqual(checked, [users[0]?.password_hash, users[0]?.password_hash]);
});

test("only failures count, and distributed guessing does not lock the user out of a known address", async () => {
  const { attempt, entries } = createLogin(() => 0);
  for (let round = 0; round < 60; round += 1) assert.equal(await attempt("ada", "10.0.0.1", "right"), "readonly");
  let rejected = 0;
  for (let client = 0; client < 60; client += 1) {
    rejected += Number((await attempt("ada", `10.1.0.${client}`)) === "login-refused");
  }
  assert.equal(rejected, 40);
  assert.equal(await attempt("ada", "10.2.0.1", "right"), "too-many-requests");
  assert.equal(await attempt("ada", "10.0.0.1", "right"), "readonly");
  assert.doesNotMatch(JSON.stringify([...entries]), /ada|10\.0\.0\.1/);
});

test("reports when to retry", async (t) => {
  const node = await startTestNode(t, { security: { ...security, users: [users[0]] } }, { now: () => 0 });
  const attempt = (username: string, password: string) =>
    call(node.url, "/api/v1/auth/login", { method: "POST", body: { username, password } });
  for (let round = 0; round < 20; round += 1) assert.equal((await attempt("ada", "wrong")).status, 401);
  const { status, headers } = await attempt("ada", "correct horse");
  assert.deepEqual([status, headers.get("retry-after")], [429, "180"]);
  assert.equal((await attempt("eve", "wrong")).status, 401);
});

test("rejects invalid bodies, logins without configured users, and disallowed networks", async (t) => {
  const node = await startTestNode(t, { security });
  for (const body of [{}, { username: "ada" }, { username: "ada", password: "x".repeat(1_025) }, "{"]) {
    assert.equal((await call(node.url, "/api/v1/auth/login", { method: "POST", body })).status, 400);
  }
  const body = { username: "ada", password: "correct horse" };
  const withoutUsers = await startTestNode(t, { security: { auth: { providers } } });
  assert.equal((await call(withoutUsers.url, "/api/v1/auth/login", { method: "POST", body })).status, 404);
  const far = await startTestNode(t, { security: { ...security, client_networks: ["10.0.0.0/8"] } });
  assert.equal((await call(far.url, "/api/v1/auth/login", { method: "POST", body })).status, 403);
});

test("verifies bcrypt and scrypt hashes, including those from other programs", () => {
  for (const hash of [
    hashSync("pass wörd", 4),
    hashSync("pass wörd", 4).replace("$2b$", "$2a$"),
    scryptHash("pass wörd"),
  ]) {
    assert.equal(checkPassword("pass wörd", hash), true, hash);
    assert.equal(checkPassword("pass word", hash), false, hash);
  }
  // From the vectors of RFC 7914, section 12: scrypt("pleaseletmein", "SodiumChloride", 16384, 8, 1), 64 bytes.
  const vector =
    "7023bdcb3afd7348461c06cd81fd38ebfda8fbba904f8e3ea9b543f6545da1f2d5432955613f0fcf62d49705242a9af9e61e85dc0d651e40dfcf017b45575887";
  const salt = Buffer.from("SodiumChloride").toString("base64").replace(/=+$/, "");
  const hash = `$scrypt$ln=14,r=8,p=1$${salt}$${Buffer.from(vector, "hex").toString("base64").replace(/=+$/, "")}`;
  assert.equal(checkPassword("pleaseletmein", hash), true);
  assert.equal(validatePasswordHash(hash), undefined);
  assert.match(validatePasswordHash(hash.replace("ln=14", "ln=40")) ?? "", /MiB/);
});

test("bcrypt-72-bytes: rejects passwords that bcrypt would truncate, while scrypt checks all bytes", async (t) => {
  const start = "ö".repeat(36);
  const long = [
    { username: "ada", password_hash: hashSync(start, 4) },
    { username: "bob", password_hash: scryptHash(`${start}right`) },
  ];
  const { url } = await startTestNode(t, { security: { ...security, users: long } });
  const attempt = (username: string, end: string) =>
    call(url, "/api/v1/auth/login", { method: "POST", body: { username, password: start + end } });
  assert.equal((await attempt("ada", "")).status, 200);
  assert.equal((await attempt("bob", "right")).status, 200);
  for (const username of ["ada", "bob", "nobody"]) {
    const { status, body } = await attempt(username, "wrong");
    assert.equal(status, 401);
    assert.match(String(body["detail"]), /longer than 72 bytes require a scrypt hash/);
  }
});

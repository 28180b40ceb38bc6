import assert from "node:assert/strict";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { test, type TestContext } from "node:test";
import { hashSync } from "bcryptjs";
import { decodeJwt, SignJWT } from "jose";
import { call, startTestNode, temporaryDirectory } from "../../../node/testing/in-process-node.ts";

const secret = "a-secret-of-the-tests-with-more-than-32-bytes";
const adminToken = "the-admin-token-of-this-test";
const ada = { username: "ada", password_hash: hashSync("correct horse", 4), roles: ["admin"] };

/** A node whose users can be changed, with a token that ada has got from it and one of another issuer. */
async function loggedIn(t: TestContext) {
  const dataDirectory = await temporaryDirectory(t);
  const configFile = join(dataDirectory, "node.yaml");
  const configOf = (users: object[], revoked_tokens = {}) => ({
    security: {
      admin_token: adminToken,
      auth: { enabled: true, providers: [{ type: "jwt", secret }], revoked_tokens },
      users,
    },
  });
  const node = await startTestNode(t, configOf([ada]), { dataDirectory, configFile });
  const reload = async (...change: Parameters<typeof configOf>) => {
    const file = { system: "coordinator", node: { id: "node-1" }, storage: { data_dir: dataDirectory } };
    await writeFile(configFile, JSON.stringify({ ...file, ...configOf(...change) }));
    const headers = { authorization: `Bearer ${adminToken}` };
    assert.equal((await call(node.url, "/api/v1/config/reload", { method: "POST", headers })).status, 200);
  };
  const body = { username: "ada", password: "correct horse" };
  const answer = await call(node.url, "/api/v1/auth/login", { method: "POST", body });
  const own = String(answer.body["token"]);
  const foreign = await new SignJWT({ sub: "ada", roles: ["admin"], jti: "foreign-1" })
    .setProtectedHeader({ alg: "HS256" })
    .setExpirationTime("1h")
    .sign(Buffer.from(secret));
  /** Statuses of a read and of an admin's call. */
  const may = async (token: string) => {
    const headers = { authorization: `Bearer ${token}` };
    const answers = [
      await call(node.url, "/api/v1/kv", { headers }),
      await call(node.url, "/api/debug/raft_log", { headers }),
    ];
    return answers.map(({ status }) => status);
  };
  return { reload, may, own, foreign, jti: decodeJwt(own).jti };
}

test("a user's token follows the config: roles, password, and whether the user is there", async (t) => {
  const { reload, may, own, foreign } = await loggedIn(t);
  assert.deepEqual(await may(own), [200, 200]);
  await reload([{ ...ada, roles: ["readonly"] }]);
  assert.deepEqual(await may(own), [200, 403]);
  await reload([{ ...ada, password_hash: hashSync("another horse", 4) }]);
  assert.deepEqual(await may(own), [401, 401]);
  await reload([ada]);
  assert.deepEqual(await may(own), [200, 200]);
  await reload([]);
  assert.deepEqual(await may(own), [401, 401]);
  // What others sign with the secret, and what former releases gave out, says itself what it is good for.
  assert.deepEqual(await may(foreign), [200, 200]);
});

test("a token is revoked by its subject or its id, whoever issued it", async (t) => {
  const { reload, may, own, foreign, jti } = await loggedIn(t);
  await reload([ada], { ids: ["foreign-1"] });
  assert.deepEqual(
    [await may(own), await may(foreign)],
    [
      [200, 200],
      [401, 401],
    ],
  );
  await reload([ada], { ids: [jti] });
  assert.deepEqual(
    [await may(own), await may(foreign)],
    [
      [401, 401],
      [200, 200],
    ],
  );
  await reload([ada], { subjects: ["ada"] });
  assert.deepEqual(
    [await may(own), await may(foreign)],
    [
      [401, 401],
      [401, 401],
    ],
  );
});

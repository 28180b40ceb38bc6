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

/** Starts a node whose users can be changed. Returns ada's login token and a token from another issuer. */
async function startAndLogIn(t: TestContext) {
  const dataDirectory = await temporaryDirectory(t);
  const configFile = join(dataDirectory, "node.yaml");
  const createConfig = (users: object[], revoked_tokens = {}) => ({
    security: {
      admin_token: adminToken,
      auth: { enabled: true, providers: [{ type: "jwt", secret }], revoked_tokens },
      users,
    },
  });
  const node = await startTestNode(t, createConfig([ada]), { dataDirectory, configFile });
  const reload = async (...change: Parameters<typeof createConfig>) => {
    const file = { system: "coordinator", node: { id: "node-1" }, storage: { data_dir: dataDirectory } };
    await writeFile(configFile, JSON.stringify({ ...file, ...createConfig(...change) }));
    const headers = { authorization: `Bearer ${adminToken}` };
    assert.equal((await call(node.url, "/api/v1/config/reload", { method: "POST", headers })).status, 200);
  };
  const body = { username: "ada", password: "correct horse" };
  const response = await call(node.url, "/api/v1/auth/login", { method: "POST", body });
  const own = String(response.body["token"]);
  const foreign = await new SignJWT({ sub: "ada", roles: ["admin"], jti: "foreign-1" })
    .setProtectedHeader({ alg: "HS256" })
    .setExpirationTime("1h")
    .sign(Buffer.from(secret));
  /** Returns the statuses of a read and of an admin request. */
  const getStatuses = async (token: string) => {
    const headers = { authorization: `Bearer ${token}` };
    const responses = [
      await call(node.url, "/api/v1/kv", { headers }),
      await call(node.url, "/api/debug/raft_log", { headers }),
    ];
    return responses.map(({ status }) => status);
  };
  return { reload, may: getStatuses, own, foreign, jti: decodeJwt(own).jti };
}

test("a login token reflects changes to the user's roles, password and existence", async (t) => {
  const { reload, may: getStatuses, own, foreign } = await startAndLogIn(t);
  assert.deepEqual(await getStatuses(own), [200, 200]);
  await reload([{ ...ada, roles: ["readonly"] }]);
  assert.deepEqual(await getStatuses(own), [200, 403]);
  await reload([{ ...ada, password_hash: hashSync("another horse", 4) }]);
  assert.deepEqual(await getStatuses(own), [401, 401]);
  await reload([ada]);
  assert.deepEqual(await getStatuses(own), [200, 200]);
  await reload([]);
  assert.deepEqual(await getStatuses(own), [401, 401]);
  // Tokens that other issuers sign with the secret, or that older releases issued, keep their own claims.
  assert.deepEqual(await getStatuses(foreign), [200, 200]);
});

test("revokes a token by subject or ID, regardless of its issuer", async (t) => {
  const { reload, may: getStatuses, own, foreign, jti } = await startAndLogIn(t);
  await reload([ada], { ids: ["foreign-1"] });
  assert.deepEqual(
    [await getStatuses(own), await getStatuses(foreign)],
    [
      [200, 200],
      [401, 401],
    ],
  );
  await reload([ada], { ids: [jti] });
  assert.deepEqual(
    [await getStatuses(own), await getStatuses(foreign)],
    [
      [401, 401],
      [200, 200],
    ],
  );
  await reload([ada], { subjects: ["ada"] });
  assert.deepEqual(
    [await getStatuses(own), await getStatuses(foreign)],
    [
      [401, 401],
      [401, 401],
    ],
  );
});

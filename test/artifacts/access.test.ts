/** Tokens, the three permissions, and storage quotas. */
import assert from "node:assert/strict";
import { generateKeyPairSync, hash, randomBytes, sign } from "node:crypto";
import { get, type IncomingMessage } from "node:http";
import { test } from "node:test";
import { until } from "../support/until.ts";
import { base, startClockedNode } from "./clocked-node.ts";
import { Client, digestOf, mebibyte, SingleNode, startMembers } from "./support.ts";

const secretOf = (name: string) => `${name}-0123456789abcdef`;
const key = (name: string, ...actions: string[]) => ({
  name,
  key: secretOf(name),
  permissions: actions.map((action) => `artifacts:${action}`),
});
const apiKeys = [key("node", "pull"), key("ci", "pull", "push"), key("drop", "push"), key("janitor", "delete")];
const security = { auth: { enabled: true }, api_keys: apiKeys };
const basic = (name: string) => ({ authorization: `Basic ${btoa(`anyone:${secretOf(name)}`)}` });

type Address = ConstructorParameters<typeof Client>[0];

async function getToken(address: Address, name: string | undefined, ...scopes: string[]) {
  const query = new URLSearchParams(scopes.map((scope): [string, string] => ["scope", scope]));
  const client = new Client(address, name === undefined ? {} : basic(name));
  const token = String((await client.expect(200, "GET", `/v2/token?${query.toString()}`)).json["token"]);
  return { token, client: new Client(address, { authorization: `Bearer ${token}` }) };
}

test("pull, push and delete are separate permissions, in both APIs", async (t) => {
  const { address } = await startClockedNode(t, {}, { security });
  const login = (name: string) => new Client(address, basic(name));
  const node = login("node");
  const ci = login("ci");
  const drop = login("drop");
  const janitor = login("janitor");
  const { digest } = await ci.pushImage("app", "v1");
  await drop.expect(201, "PUT", `${base}/app`, randomBytes(10));
  await node.pull("app", "v1");
  await node.expect(403, "POST", "/v2/app/blobs/uploads/");
  await ci.expect(204, "DELETE", await ci.startUpload("app"));
  for (const client of [drop, janitor]) {
    await client.expect(200, "GET", "/v2/");
    for (const path of ["/v2/app/manifests/v1", `${base}/app`]) await client.expect(403, "GET", path);
  }
  const inRegistry = ["manifests/v1", `manifests/${digest}`, `blobs/${digest}`].map((path) => `/v2/app/${path}`);
  const inApi = ["/-/tags/latest", "/-/versions/2", "/-/retention", ""].map((path) => `${base}/app${path}`);
  for (const path of [...inRegistry, ...inApi]) await ci.expect(403, "DELETE", path);
  await ci.expect(403, "PUT", `${base}/app/-/retention`, { keep_versions: 1 });
  await new Client(address, { "x-api-key": secretOf("ci") }).expect(403, "GET", "/api/v1/kv/a");
  for (const path of [...inRegistry, ...inApi]) assert.ok((await janitor.send("DELETE", path)).status < 300, path);
});

test("a token has only its scopes and its key's rights, works only in the registry API, and expires", async (t) => {
  const {
    address,
    client: anonymous,
    skipHours,
  } = await startClockedNode(t, { public_repositories: ["library/*"] }, { security });
  for (const name of ["a", "b", "library/c"]) await new Client(address, basic("ci")).pushImage(name, "v1");
  const challengeOf = async (client: Client, method: string, path: string) =>
    (await client.expect(401, method, path)).headers.get("www-authenticate")?.replace(/^.*service="maif",/, "");
  const { token, client } = await getToken(address, "ci", "repository:a:pull");
  assert.ok(!Buffer.from(token.slice(8), "base64url").includes(secretOf("ci")));
  await client.pull("a", "v1");
  assert.equal(
    await challengeOf(client, "GET", "/v2/b/manifests/v1"),
    'scope="repository:b:pull",error="insufficient_scope"',
  );
  assert.match((await challengeOf(client, "POST", "/v2/a/blobs/uploads/")) ?? "", /"repository:a:pull,push"/);
  for (const path of ["/v2/_catalog", "/v2/token?scope=repository:b:pull", `${base}/a`, "/api/v1/kv/a"])
    await client.expect(401, "GET", path);
  await anonymous.expect(401, "GET", `/v2/a/blobs/${digestOf(Buffer.from("{}"))}?token=${token}`);
  await new Client(address, { authorization: `Bearer ${token.slice(0, -4)}AAAA` }).expect(
    401,
    "GET",
    "/v2/a/manifests/v1",
  );
  await (await getToken(address, "node", "repository:a:*")).client.expect(403, "DELETE", "/v2/a/manifests/v1");
  await new Client(address, basic("unknown")).expect(401, "GET", "/v2/token");
  const guest = (await getToken(address, undefined, "repository:a:pull repository:library/c:pull,push")).client;
  await guest.pull("library/c", "v1");
  await guest.expect(401, "GET", "/v2/a/manifests/v1");
  await guest.expect(401, "POST", "/v2/library/c/blobs/uploads/");
  skipHours(1.1);
  assert.equal(
    await challengeOf(client, "GET", "/v2/a/manifests/v1"),
    'scope="repository:a:pull",error="invalid_token"',
  );
});

test("an Ollama signature counts only for this registry, and a download URL only for its blob", async (t) => {
  const { publicKey, privateKey } = generateKeyPairSync("ed25519");
  const raw = Buffer.from(publicKey.export({ format: "jwk" }).x ?? "", "base64url");
  const ssh = Buffer.concat([Buffer.from("\0\0\0\vssh-ed25519\0\0\0 "), raw]).toString("base64");
  const artifacts = {
    external_url: "https://maif.test",
    ollama_keys: [{ public_key: `ssh-ed25519 ${ssh}`, repositories: ["m"] }],
  };
  const { address, client, skipHours } = await startClockedNode(t, artifacts, { security });
  const layer = randomBytes(10);
  await new Client(address, basic("ci")).pushImage("m", "v1", layer);
  const path = `/v2/token?scope=repository:m:*&ts=${Math.floor(Date.now() / 1000)}`;
  const signedFor = (origin: string) => {
    const signature = sign(null, Buffer.from(`GET,${origin}${path},${btoa(hash("sha256", ""))}`), privateKey);
    return { authorization: `${ssh}:${signature.toString("base64")}`, "x-quorumkit-origin": origin };
  };
  await client.expect(403, "GET", path, undefined, signedFor("https://other.test"));
  const { json } = await client.expect(200, "GET", path, undefined, signedFor("https://maif.test"));
  const ollama = new Client(address, { authorization: `Bearer ${String(json["token"])}` });
  await ollama.expect(401, "DELETE", "/v2/m/manifests/v1");
  const url = (await ollama.expect(200, "GET", `/v2/m/blobs/${digestOf(layer)}`)).headers.get("location") ?? "";
  skipHours(2);
  await client.expect(403, "GET", path, undefined, signedFor("https://maif.test"));
  const [blob = "", token] = url.split("?token=");
  assert.equal((await client.expect(200, "GET", url)).headers.get("location"), blob);
  await client.expect(401, "GET", `/v2/m/blobs/${digestOf(Buffer.from("{}"))}?token=${token}`);
  await client.expect(401, "GET", blob, undefined, { authorization: `Bearer ${token}` });
});

test("revoking a key ends its tokens at once, and the challenge names only an address that is known", async (t) => {
  const node = await SingleNode.start(t, { security });
  const { client } = await getToken(node.setup, "ci");
  await client.expect(200, "GET", "/v2/");
  const realmFor = async (headers: Record<string, string>) => {
    const response = await new Promise<IncomingMessage>((resolve) =>
      get(`${node.setup.url}/v2/`, { headers }, resolve),
    );
    return /realm="([^"]*)"/.exec(response.resume().headers["www-authenticate"] ?? "")?.[1];
  };
  assert.equal(await realmFor({ host: "10.0.0.7:5000" }), "http://10.0.0.7:5000/v2/token");
  for (const headers of [{ host: "registry.test" }, { "x-forwarded-proto": "https" }])
    assert.equal(await realmFor(headers), "maif");
  await node.setup.write({
    security: { ...security, api_keys: apiKeys.slice(0, 1) },
    artifacts: { external_url: "https://registry.test" },
  });
  node.running?.process.kill("SIGHUP");
  await until("the token is rejected", 60_000, () => client.expect(401, "GET", "/v2/"));
  assert.equal(await realmFor({}), "https://registry.test/v2/token");
});

test("tokens of one member work on the others, also without a quorum", async (t) => {
  const cluster = await startMembers(t, 3, { security });
  const first = cluster.setup("node-1");
  const last = cluster.setup("node-3");
  await new Client(first, basic("ci")).pushImage("app", "v1");
  const { token } = await getToken(first, "node", "repository:app:pull");
  await new Client(last, { authorization: `Bearer ${token}` }).pull("app", "v1");
  await new Client(first, basic("ci")).pushImage("app", "v2");
  await until("the member has the image", 60_000, () =>
    new Client(last, basic("node")).expect(200, "GET", "/v2/app/tags/list"),
  );
  for (const id of ["node-1", "node-2"]) await cluster.kill(id);
  await until("the last member serves what it has", 180_000, async () => {
    await (await getToken(last, "node", "repository:app:pull")).client.pull("app", "v1");
    return true;
  });
});

test("a quota counts distinct blobs and open uploads, also of concurrent pushes, until they are deleted", async (t) => {
  const quotas = [{ repositories: ["team/*"], max_size: "4Mi" }];
  const { client, skipHours, collect } = await startClockedNode(t, { quotas, block_size: "64Ki" });
  const used = async () =>
    ((await client.expect(200, "GET", `${base}/team/a/-/quotas`)).json["quotas"] as { used_bytes: number }[])[0]
      ?.used_bytes;
  const shared = randomBytes(mebibyte);
  const mount = (digest: string, from: string) => `/v2/team/b/blobs/uploads/?mount=${digest}&from=${from}`;
  await client.pushBlob("team/a", shared);
  await client.expect(201, "POST", mount(digestOf(shared), "team/a"));
  const open = await client.startUpload("team/c");
  await client.expect(202, "PATCH", open, randomBytes(mebibyte));
  assert.equal(await used(), 2 * mebibyte);

  const large = randomBytes(3 * mebibyte);
  await client.pushBlob("elsewhere", large);
  await client.reject(403, "DENIED", "POST", mount(digestOf(large), "elsewhere"));
  const { json } = await client.reject(403, "storage-quota-exceeded", "PUT", `${base}/team/a`, large);
  assert.match(String(json["detail"]), /team\/\*: 2.* of 4/);
  const rejected = `${await client.startUpload("team/a")}?digest=${digestOf(large)}`;
  for (let attempt = 0; attempt < 2; attempt += 1) await client.reject(403, "DENIED", "PUT", rejected, large);
  const undeclared = client.begin("PATCH", await client.startUpload("team/a"), large, {});
  assert.equal(await undeclared.status, 403);
  undeclared.open.destroy();
  const push = async () => (await client.send("PUT", `${base}/team/race`, randomBytes(900_000))).status;
  assert.deepEqual((await Promise.all([1, 2, 3, 4, 5, 6].map(push))).sort(), [201, 201, 403, 403, 403, 403]);
  await until(
    "the gauge shows it",
    60_000,
    async () => ((await client.metric('quota_used_ratio{repositories="team/*"}')) ?? 0) > 0.9 || undefined,
  );

  await client.expect(204, "DELETE", `${base}/team/race`);
  skipHours(48);
  await collect();
  assert.equal(await used(), 0);
  for (let attempt = 0; attempt < 2; attempt += 1)
    await client.expect(201, "PUT", `${base}/team/a`, large, { "idempotency-key": "1" });
});

import assert from "node:assert/strict";
import { hash } from "node:crypto";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { test, type TestContext } from "node:test";
import { SQS, type SQSClientConfig } from "@aws-sdk/client-sqs";
import { call, startTestNode, temporaryDirectory } from "../../node/testing/in-process-node.ts";

const secret = (name: string): string => `sk/${name}-0123456789abcdef`;
const plain = (name: string, more: object = {}) => ({ name, key: secret(name), permissions: ["data:*"], ...more });

async function start(t: TestContext, api_keys: object[], enabled = true) {
  const dataDirectory = await temporaryDirectory(t);
  const configFile = join(dataDirectory, "node.json");
  const security = { auth: { enabled }, audit: { enabled: true }, api_keys };
  const node = await startTestNode(t, { security }, { dataDirectory, configFile });
  const connect = (accessKeyId: string, secretAccessKey = secret(accessKeyId), more: SQSClientConfig = {}): SQS => {
    const credentials = { accessKeyId, secretAccessKey };
    // The explicit defaults mode keeps the SDK from asking the instance metadata service.
    return new SQS({
      endpoint: node.url,
      region: "any",
      defaultsMode: "standard",
      maxAttempts: 1,
      credentials,
      ...more,
    });
  };
  const replaceKeys = async (keys: object[]): Promise<void> => {
    const config = { system: "coordinator", node: { id: "node-1" }, storage: { data_dir: dataDirectory } };
    const text = JSON.stringify({ ...config, security: { ...security, api_keys: keys } });
    await writeFile(configFile, text, { mode: 0o600 });
    assert.equal((await node.config.reload()).outcome, "applied");
  };
  return { node, connect, replaceKeys };
}

const describe = (error: unknown): string => (error as Error).name;
const list = (client: SQS): Promise<string> => client.listQueues({}).then(() => "ok", describe);

/** Changes each request of a client, before or after it is signed. */
function alter(client: SQS, step: "build" | "deserialize", change: (request: Sent) => void): SQS {
  client.middlewareStack.add(
    (next) => (args) => {
      change(args.request as Sent);
      return next(args);
    },
    { step: step as "build" },
  );
  return client;
}

interface Sent {
  headers: Record<string, string>;
  path: string;
  body: string;
}

test("accepts a signature, an API key as the access key ID, and a bearer token", async (t) => {
  const hashed = { name: "hashed", key_hash: hash("sha256", secret("hashed")), permissions: ["data:*"] };
  const { node, connect } = await start(t, [{ ...plain("app"), name: "My App" }, hashed]);
  assert.equal(await list(connect("My App", secret("app"))), "ok");
  assert.equal(await list(connect("My App", secret("app"), { endpoint: `${node.url}/000000000000/orders` })), "ok");
  for (const name of ["app", "hashed"]) assert.equal(await list(connect(secret(name), "unused")), "ok");
  const send = (headers: Record<string, string>) =>
    call(node.url, "/", {
      method: "POST",
      body: {},
      headers: { "x-amz-target": "AmazonSQS.ListQueues", "content-type": "application/x-amz-json-1.0", ...headers },
    });
  assert.equal((await send({ authorization: `Bearer ${secret("hashed")}` })).status, 200);
  assert.match(String((await send({ authorization: "Bearer wrong" })).body["__type"]), /InvalidClientTokenId$/);
  assert.match(String((await send({})).body["__type"]), /MissingAuthenticationToken$/);
  const authorization = `AWS4-HMAC-SHA256 Credential=${secret("app")}/20270101/any/sqs/aws4_request, SignedHeaders=host, Signature=${"0".repeat(64)}`;
  assert.equal((await call(node.url, "/api/v1/tasks", { headers: { authorization } })).status, 401);
  assert.doesNotMatch(JSON.stringify(node.records), /0123456789abcdef/);
});

test("rejects a request that is stale, or that differs from what was signed", async (t) => {
  const { connect } = await start(t, [plain("app")]);
  const skewed = (minutes: number) => list(connect("app", secret("app"), { systemClockOffset: minutes * 60_000 }));
  assert.deepEqual(await Promise.all([-16, -14, 14, 16].map(skewed)), ["RequestExpired", "ok", "ok", "RequestExpired"]);
  for (const change of [
    (request: Sent) => (request.body = "[]"),
    (request: Sent) => (request.path = "/000000000000/orders"),
    ({ headers }: Sent) => (headers["host"] = "localhost"),
    ({ headers }: Sent) => (headers["x-amz-target"] = "AmazonSQS.PurgeQueue"),
  ]) {
    assert.equal(await list(alter(connect("app"), "deserialize", change)), "SignatureDoesNotMatch", String(change));
  }
  const unsigned = alter(connect("app"), "build", ({ headers }) => delete headers["x-amz-target"]);
  alter(unsigned, "deserialize", ({ headers }) => (headers["x-amz-target"] = "AmazonSQS.ListQueues"));
  assert.equal(await list(unsigned), "IncompleteSignature");
});

test("a key's restrictions apply only after its signature is verified", async (t) => {
  const keys = [
    plain("expired", { expires_at: "2020-01-01T00:00:00Z" }),
    plain("remote", { ip_allowlist: ["10.0.0.0/8"] }),
    plain("powerless", { permissions: ["search:execute"] }),
    plain("limited", { rate_limits: { requests_per_second: 1, burst_size: 1 } }),
  ];
  const { node, connect } = await start(t, keys);
  const names = keys.map(({ name }) => name);
  const rejections = [...names, "unknown"].map((name) => connect(name, "wrong").listQueues({}).catch(String));
  assert.equal(new Set(await Promise.all(rejections)).size, 1);
  const audited = node.records.filter(({ msg }) => msg === "request refused");
  assert.deepEqual(new Set(audited.map(({ holder }) => holder)), new Set([null]));
  const results = await Promise.all(names.map((name) => list(connect(name))));
  assert.deepEqual(results, ["InvalidClientTokenId", "AccessDenied", "AccessDenied", "ok"]);
  const send = () => connect("limited").sendMessage({ QueueUrl: "a", MessageBody: "m" }).catch(describe);
  assert.ok((await Promise.all([send(), send(), send()])).includes("RequestThrottled"));
});

test("a signed long poll is limited to the key's task types, and ends if the key is revoked", async (t) => {
  const { node, connect, replaceKeys } = await start(t, [plain("app", { task_types: ["a"] })]);
  await assert.rejects(connect("app").createQueue({ QueueName: "b" }), { name: "AccessDenied" });
  const { QueueUrl } = await connect("app").createQueue({ QueueName: "a" });
  const poll = connect("app").receiveMessage({ QueueUrl, WaitTimeSeconds: 20 }).catch(describe);
  // The node has admitted the poll by the time it responds to a later request.
  await connect("app").listQueues({});
  await call(node.url, "/api/v1/ready");
  await replaceKeys([plain("other")]);
  assert.equal(await poll, "SignatureDoesNotMatch");
});

test("accepts any credential if authentication is disabled", async (t) => {
  assert.equal(await list((await start(t, [], false)).connect("anyone")), "ok");
});

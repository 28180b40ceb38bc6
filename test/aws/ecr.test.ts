/** The pull-through cache in front of a mock of ECR, whose passwords expire. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { networkInterfaces } from "node:os";
import { test } from "node:test";
import { startClockedNode } from "../artifacts/clocked-node.ts";
import { Client } from "../artifacts/support.ts";
import { createNodeSetup, spawnNode } from "../support/running-cluster.ts";

const environment = {
  AWS_ACCESS_KEY_ID: "test-key",
  AWS_SECRET_ACCESS_KEY: "test-secret",
  AWS_EC2_METADATA_DISABLED: "true",
};

test("a node gets ECR's password with its AWS credentials, and renews it", async (t) => {
  assert.deepEqual(
    Object.keys(networkInterfaces()).filter((name) => name !== "lo"),
    [],
    "this test needs its own network namespace: run it as root with npm run test:system -- aws",
  );
  const origin = (await startClockedNode(t)).client;
  const ecr = { allowsLogin: false, lifetimeSeconds: 12 * 3600, issued: [] as string[], valid: new Set<string>() };
  const server = createServer(({ method = "", url = "", headers }, response) => {
    const { authorization } = headers;
    if (String(headers["x-amz-target"]).endsWith(".GetAuthorizationToken")) {
      const isSigned = /Credential=test-key\/\d+\/eu-west-1\/ecr\/aws4_request/.test(authorization ?? "");
      if (!isSigned || !ecr.allowsLogin) return void response.writeHead(400).end('{"__type":"AccessDeniedException"}');
      const authorizationToken = btoa(`AWS:password-${ecr.issued.length}`);
      ecr.issued.push(authorizationToken);
      ecr.valid.add(`Basic ${authorizationToken}`);
      const expiresAt = Date.now() / 1000 + ecr.lifetimeSeconds;
      response.end(JSON.stringify({ authorizationData: [{ authorizationToken, expiresAt }] }));
    } else if (authorization === undefined) {
      response.writeHead(401, { "www-authenticate": 'Basic realm="ecr",service="ecr.amazonaws.com"' }).end();
    } else if (ecr.valid.has(authorization)) {
      void origin
        .send(method, url)
        .then((reply) => response.writeHead(reply.status, [...reply.headers].flat()).end(reply.bytes));
    } else {
      response.writeHead(403).end('{"errors":[{"code":"DENIED"}]}');
    }
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => {
    server.close().closeAllConnections();
  });
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const upstreams = [{ registry: "ecr.test", url, ecr_region: "eu-west-1", ecr_endpoint: url }];
  const setup = await createNodeSetup({ system: "maif", artifacts: { upstreams } });
  t.after(setup.remove);
  const node = await spawnNode(setup, environment);
  const client = new Client(setup);
  let repositories = 0;
  const pullNew = async (): Promise<void> => {
    const name = `app-${(repositories += 1)}`;
    await origin.pushImage(name, "v1");
    await client.pull(`ecr.test/${name}`, "v1");
  };

  const { bytes } = await client.expect(424, "GET", "/v2/ecr.test/app/manifests/v1");
  assert.match(bytes.toString(), /ecr:GetAuthorizationToken/);

  ecr.allowsLogin = true;
  await Promise.all(Array.from({ length: 5 }, pullNew));
  assert.equal(ecr.issued.length, 1, "all repositories share a password");

  ecr.valid.clear();
  await pullNew();
  assert.equal(ecr.issued.length, 2, "a rejected password is replaced for a new repository");
  ecr.valid.clear();
  await origin.pushImage("app-1", "v2");
  await client.pull("ecr.test/app-1", "v2");
  assert.equal(ecr.issued.length, 3, "a rejected password is replaced for a known repository");

  ecr.valid.clear();
  ecr.lifetimeSeconds = 0;
  for (const expected of [4, 5]) {
    await client.expect(404, "GET", `/v2/ecr.test/app-1/manifests/missing-${expected}`);
    assert.equal(ecr.issued.length, expected, "a password is renewed before the registry rejects it");
  }

  const log = JSON.stringify(node.records);
  for (const secret of [...ecr.issued, environment.AWS_SECRET_ACCESS_KEY]) assert.ok(!log.includes(secret));
});

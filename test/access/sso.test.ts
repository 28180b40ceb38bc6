/** Follows "Company SSO" in docs/security.md, with a mock of Keycloak's endpoints on loopback. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { writeFile } from "node:fs/promises";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { test } from "node:test";
import { layer, mapAt } from "@quorumkit/schema";
import { parse } from "yaml";
import { planKubernetes } from "../../components/targets/kubernetes/plan.ts";
import { startTestProvider } from "../../node-runtime/http/access/tokens/testing/identity-provider.ts";
import { run } from "../support/command.ts";
import { findCodeBlock, findCommands } from "../support/markdown.ts";
import { createNodeSetup, spawnNode } from "../support/running-cluster.ts";

const realm = "https://login.example.com/realms/acme";
const security = findCodeBlock("security", "yaml", realm);

test("a user logs in with the device flow, and gets the roles of their groups", async (t) => {
  const issuer = await startTestProvider(t);
  const sign = (groups: string[], aud = "quorumkit") =>
    issuer.sign({ iss: issuer.url, sub: "ada", aud: [aud, "account"], exp: Date.now() / 1000 + 600, groups });
  const responses: Record<string, object> = {
    "/protocol/openid-connect/auth/device client_id=quorumkit": {
      device_code: "code-1",
      verification_uri_complete: `${realm}/device?user_code=ABCD`,
    },
    "/protocol/openid-connect/token client_id=quorumkit&grant_type=urn:ietf:params:oauth:grant-type:device_code&device_code=code-1":
      { access_token: await sign(["developers", "sales"]) },
  };
  const deviceFlow = createServer((request, response) => {
    void text(request).then((form) => {
      const body = responses[`${request.url} ${form}`];
      response.writeHead(body === undefined ? 400 : 200).end(JSON.stringify(body));
    });
  }).listen(0, "127.0.0.1");
  t.after(() => deviceFlow.close());
  await once(deviceFlow, "listening");

  const setup = await createNodeSetup(mapAt(parse(security.replace(realm, issuer.url))));
  t.after(setup.remove);
  await spawnNode(setup);
  const write = async (token: string) => {
    const headers = { authorization: `Bearer ${token}`, "content-type": "application/json" };
    return (await fetch(`${setup.url}/api/v1/kv/greeting`, { method: "PUT", headers, body: '"hello"' })).status;
  };

  assert.equal(await write(await sign(["platform"])), 200);
  assert.equal(await write(await sign(["developers"])), 403);
  assert.equal(await write(await sign(["admin", "*"])), 403);
  assert.equal(await write(await sign(["platform"], "wiki")), 401);

  await writeFile(join(setup.directory, "ca.crt"), "");
  const commands = (findCommands("security", "auth/device") + findCommands("security", "access_token")).replace(
    realm,
    `http://127.0.0.1:${(deviceFlow.address() as AddressInfo).port}`,
  );
  const options = { cwd: setup.directory, env: { ...process.env, ADDRESS: setup.url } };
  const [link, list = ""] = (await run("sh", ["-ec", commands], options)).split("\n");
  assert.equal(link, `${realm}/device?user_code=ABCD`);
  assert.match(list, /"key":"greeting","value":"hello"/);
});

test("on Kubernetes, only the documented option opens egress to the provider", () => {
  const listPolicies = (more: Record<string, unknown>) => {
    const cluster = layer({ name: "orders", system: "coordinator", members: 3 }, mapAt(parse(security)), more);
    const { value, errors } = planKubernetes(cluster);
    assert.ok(value, JSON.stringify(errors));
    return value.objects.filter(({ manifest }) => manifest.kind === "NetworkPolicy");
  };
  const before = listPolicies({}).map(({ key }) => key);
  const added = listPolicies(mapAt(parse(findCodeBlock("security", "yaml", "egress_networks")))).filter(
    ({ key }) => !before.includes(key),
  );
  assert.match(JSON.stringify(added), /"egress":\[\{"to":\[\{"ipBlock":\{"cidr":"203\.0\.113\.0\/28"/);
});

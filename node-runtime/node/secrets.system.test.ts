import assert from "node:assert/strict";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { SignJWT } from "jose";
import { stringify } from "yaml";
import { startTestProvider } from "../http/access/tokens/testing/identity-provider.ts";
import { freePorts } from "../../test/support/ports.ts";
import { nodeCommand } from "../../test/support/runtime.ts";
import { startNodeProcess } from "./testing/node-process.ts";
import { findSecretFragments, secrets } from "./testing/secrets.ts";
import { temporaryDirectory } from "./testing/in-process-node.ts";

interface Variant {
  config: Record<string, unknown>;
  environment: Record<string, string>;
  files: Record<string, string>;
}

/** The same secrets supplied in the config, in separate files, and in the environment. */
function variants(directory: string, providerUrl: string): Record<string, Variant> {
  const adminTokenFile = join(directory, "admin-token");
  const joinTokenFile = join(directory, "join-token");
  const keysFile = join(directory, "keys.yaml");
  const common = {
    users: [{ username: "ada", password_hash: secrets["security.users.[].passwordHash"], roles: ["readonly"] }],
    api_keys: [
      { key: secrets["security.apiKeys.[].key"], name: "Service", permissions: ["readonly"] },
      { key_hash: secrets["security.apiKeys.[].keyHash"], name: "Hashed", permissions: ["readonly"] },
    ],
    auth: {
      enabled: true,
      providers: [
        { type: "jwt", secret: secrets["security.auth.providers.[].secret"] },
        {
          type: "oauth2",
          client_id: "us",
          client_secret: secrets["security.auth.providers.[].clientSecret"],
          provider_url: providerUrl,
        },
      ],
    },
  };
  const bucket = { type: "s3", bucket: "backups", region: "eu-west-1" };
  const accessKeyId = secrets["backup.storage.accessKeyId"];
  const secretKey = secrets["backup.storage.secretAccessKey"];
  return {
    config: {
      config: {
        security: { ...common, admin_token: secrets["security.adminToken"] },
        cluster: { join_token: secrets["cluster.joinToken"] },
        multi_region: {
          mode: "stretched",
          region: "a",
          primary: "a",
          witness_token: secrets["multiRegion.witnessToken"],
        },
        backup: {
          storage: {
            ...bucket,
            access_key_id: accessKeyId,
            secret_access_key: secretKey,
            session_token: secrets["backup.storage.sessionToken"],
          },
          copies: [
            {
              ...bucket,
              name: "offsite",
              bucket: "offsite",
              access_key_id: secrets["backup.copies.[].accessKeyId"],
              secret_access_key: secrets["backup.copies.[].secretAccessKey"],
              session_token: secrets["backup.copies.[].sessionToken"],
            },
          ],
        },
        inference: {
          backends: [{ name: "local", url: "http://127.0.0.1:1", api_key: secrets["inference.backends.[].apiKey"] }],
        },
        vectors: { embedding: { api_key: secrets["vectors.embedding.apiKey"] } },
        artifacts: {
          storage: {
            s3: {
              bucket: "objects",
              region: "eu-west-1",
              access_key_id: secrets["artifacts.storage.s3.accessKeyId"],
              secret_access_key: secrets["artifacts.storage.s3.secretAccessKey"],
            },
          },
          upstreams: [
            {
              registry: "registry.test",
              username: "acme",
              password: secrets["artifacts.upstreams.[].password"],
              proxy_url: "http://127.0.0.1:9",
              proxy_username: "acme",
              proxy_password: secrets["artifacts.upstreams.[].proxyPassword"],
            },
          ],
        },
      },
      environment: {},
      files: {},
    },
    files: {
      config: {
        security: { ...common, admin_token_file: adminTokenFile, api_keys_file: keysFile },
        cluster: { join_token_file: joinTokenFile },
      },
      environment: {},
      files: {
        [adminTokenFile]: secrets["security.adminToken"],
        [joinTokenFile]: secrets["cluster.joinToken"],
        [keysFile]: stringify([{ key: secrets.apiKeyOfFile, name: "Filed", permissions: ["readonly"] }]),
      },
    },
    environment: {
      config: { security: common, backup: { storage: bucket } },
      environment: {
        QUORUMKIT_ADMIN_TOKEN: secrets["security.adminToken"],
        QUORUMKIT_JOIN_TOKEN: secrets["cluster.joinToken"],
        AWS_ACCESS_KEY_ID: accessKeyId,
        AWS_SECRET_ACCESS_KEY: secretKey,
        AWS_SESSION_TOKEN: secrets["backup.storage.sessionToken"],
      },
      files: {},
    },
  };
}

/** Invalid config texts, each broken in or next to a secret. */
function brokenConfigs(config: Record<string, unknown>): string[] {
  const text = stringify(config);
  const security = config["security"] as Record<string, unknown>;
  const withSecurity = (changed: Record<string, unknown>) =>
    stringify({ ...config, security: { ...security, ...changed } });
  const token = secrets["security.adminToken"];
  const secret = secrets["security.auth.providers.[].secret"];
  return [
    `${text}\nbroken: *${token}\n`,
    `${text}\nbroken: [${token}\n`,
    `${text}\nbroken: "${token}\n`,
    `${text}\nbroken: !<${token}> x\n`,
    `${text}\n- ${token}\n`,
    `${text}\nbroken: @${token}\n`,
    withSecurity({ admin_tokn: token }),
    withSecurity({ admin_token: [token] }),
    withSecurity({ api_keys: secrets["security.apiKeys.[].key"] }),
    withSecurity({ admin_token: `${token} ${token}` }),
    withSecurity({ admin_token: token, admin_token_file: "/etc/admin-token" }),
    withSecurity({ auth: { providers: [{ type: "jwt", secret, jwks_url: "x" }] } }),
    withSecurity({
      auth: {
        providers: [
          { type: "jwt", secret: [secret] },
          { type: "jtw", secret },
        ],
      },
    }),
    withSecurity({ auth: { providers: [{ type: "oauth2", client_secret: secret }] } }),
    withSecurity({ users: [{ username: "ada", password_hash: secrets.password }] }),
    withSecurity({
      users: [{ username: "ada", password_hash: secrets["security.users.[].passwordHash"].replace("$04$", "$31$") }],
    }),
    withSecurity({ api_keys: [{ key: `${secrets["security.apiKeys.[].key"]} x`, name: "Service", permissions: [] }] }),
    stringify({ ...config, cluster: { join_token: secrets["cluster.joinToken"], join_token_file: "relative" } }),
    stringify({ ...config, cluster: { join_token: `${secrets["cluster.joinToken"]} x` } }),
    stringify({
      ...config,
      restore: {
        from: "/backups",
        password: secrets["restore.password"],
        recovery_key: secrets["restore.recoveryKey"],
      },
    }),
    // A change that needs a restart is rejected with a list of the changes.
    stringify({ ...config, cluster: { join_token: `${secrets["cluster.joinToken"]}-changed` }, api: { port: 1 } }),
  ];
}

/** Sends a request and returns the response as text, including headers. A stream is closed after its first data. */
async function send(url: string, init: RequestInit): Promise<string> {
  const response = await fetch(url, { ...init, redirect: "manual" });
  const head = `${response.status} ${JSON.stringify([...response.headers])}`;
  if ((response.headers.get("content-type") ?? "").includes("event-stream")) {
    await response.body?.cancel();
    return head;
  }
  return `${head}\n${await response.text()}`;
}

/** Sends valid and invalid client requests. */
async function exerciseApi(url: string, config: Record<string, unknown>): Promise<string[]> {
  const admin = { authorization: `Bearer ${secrets["security.adminToken"]}` };
  const token = await new SignJWT({ roles: ["readonly"], note: secrets.opaqueToken })
    .setProtectedHeader({ alg: "HS256" })
    .setExpirationTime("1h")
    .sign(new TextEncoder().encode(secrets.wrongKey.repeat(2)));
  const json = { "content-type": "application/json" };
  const post = (path: string, body: string, headers: Record<string, string> = {}) =>
    send(`${url}${path}`, { method: "POST", body, headers: { ...json, ...headers } });
  const login = (password: string) => post("/api/v1/auth/login", JSON.stringify({ username: "ada", password }));
  return Promise.all([
    send(`${url}/api/v1/kv`, { headers: { authorization: `Bearer ${secrets.wrongKey}` } }),
    send(`${url}/api/v1/kv`, { headers: { authorization: `Bearer ${secrets.opaqueToken}` } }),
    send(`${url}/api/v1/kv`, { headers: { authorization: `Bearer ${token}` } }),
    send(`${url}/api/v1/kv`, { headers: { "x-api-key": secrets.wrongKey, cookie: `session=${secrets.wrongKey}` } }),
    send(`${url}/api/v1/kv`, { headers: { authorization: `Basic ${secrets["security.adminToken"]}` } }),
    send(`${url}/api/debug/raft_log`, { headers: { "x-api-key": secrets["security.apiKeys.[].key"] } }),
    login(secrets.wrongKey),
    send(`${url}/api/v1/auth/login`, {
      method: "POST",
      headers: json,
      body: JSON.stringify({ user: "ada", password: [secrets.password] }),
    }),
    post("/api/v1/auth/login", JSON.stringify({ username: secrets.password, password: "x" })),
    post("/api/v1/config/reset", JSON.stringify({ component: 1 }), admin),
    post("/api/v1/config/reload", "{", admin),
    send(`${url}/api/v1/kv?limit=-1`, { headers: admin }),
    send(`${url}/api/v1/kv?access_token=${secrets.wrongKey}`, {}),
    // Stored data belongs to the client and is not shown anywhere else.
    send(`${url}/api/v1/kv/${"x".repeat(2_000)}`, { method: "PUT", body: "{", headers: { ...json, ...admin } }),
    Promise.resolve(JSON.stringify(Object.keys(config))),
  ]);
}

interface OpenApi {
  paths: Record<string, Record<string, unknown>>;
}

test("no secret appears in a response, log, error or metric", { timeout: 240_000 }, async (t) => {
  const provider = await startTestProvider(t);
  const directory = await temporaryDirectory(t);
  for (const [name, variant] of Object.entries(variants(directory, provider.url))) {
    await t.test(`secrets in ${name}`, async (inner) => {
      const [port = 0, metricsPort = 0] = await freePorts(2);
      const own = await temporaryDirectory(inner);
      const file = join(own, "node.yaml");
      const headers = `x-api-key=${secrets["monitoring.tracing.headers"]}`;
      const tracing = { enabled: true, sample_rate: 1, endpoint: "http://127.0.0.1:1", headers };
      const config = {
        system: "coordinator",
        node: { id: "node-1" },
        ...variant.config,
        api: { port },
        storage: { data_dir: join(own, "data") },
        monitoring: { log_level: "debug", metrics_port: metricsPort, log_file: join(own, "node.log"), tracing },
      };
      await writeFile(file, stringify(config));
      for (const [path, text] of Object.entries(variant.files)) await writeFile(path, text);
      const node = await startNodeProcess(inner, file, variant.environment, { program: nodeCommand });
      const url = `http://127.0.0.1:${port}`;
      const admin = { authorization: `Bearer ${secrets["security.adminToken"]}` };

      const openApi = await (await fetch(`${url}/api/v1/openapi.json`, { headers: admin })).text();
      const responses = [openApi];
      const paths = Object.entries((JSON.parse(openApi) as OpenApi).paths).filter(([, methods]) => "get" in methods);
      assert.ok(paths.length > 20);
      for (const path of [...paths.map(([each]) => each), "/", "/nowhere"]) {
        const query = /\/debug\/(?:profile|pprof)\/./.test(path) ? "?seconds=1" : "";
        const target = `${url}${path.replace(/\{[^}]+\}/g, "a")}${query}`;
        responses.push(await send(target, { headers: admin }), await send(target, {}));
      }
      responses.push(...(await exerciseApi(url, config)));
      const seen = responses.join("\n");
      assert.match(seen, /\(hidden\)/, "the config is among the answers");

      const loggedIn = await send(`${url}/api/v1/auth/login`, {
        method: "POST",
        headers: { "content-type": "application/json" },
        body: JSON.stringify({ username: "ada", password: secrets.password }),
      });
      assert.match(loggedIn, /^200 /);
      const token = /"token":"([^"]+)"/.exec(loggedIn)?.[1] ?? "";
      responses.push(await send(`${url}/api/v1/status`, { headers: { authorization: `Bearer ${token}` } }));

      for (const broken of brokenConfigs(config)) {
        await writeFile(file, broken);
        const response = await send(`${url}/api/v1/config/reload`, { method: "POST", headers: admin });
        // The environment overrides the broken values in the file.
        if (name !== "environment") assert.match(response, /^(?:409|422) /, broken);
        responses.push(
          response,
          await send(`${url}/api/v1/ready`, {}),
          await send(`${url}/api/v1/health/detailed`, { headers: admin }),
        );
      }
      responses.push(await send(`http://127.0.0.1:${metricsPort}/metrics`, {}));
      provider.broken = true;
      responses.push(await send(`${url}/api/v1/kv`, { headers: { authorization: `Bearer ${secrets.opaqueToken}-2` } }));
      provider.broken = false;
      node.kill("SIGHUP");
      assert.equal(await node.stop(), 0);

      const telling = responses.filter((response) => findSecretFragments(response).length > 0);
      assert.deepEqual(telling, [], "in an answer");
      assert.deepEqual(findSecretFragments(node.output()), [], "in the log");
      assert.ok(!node.output().includes(token) && token !== "");
      assert.match(node.output(), /"audit":true/);
    });
  }
});

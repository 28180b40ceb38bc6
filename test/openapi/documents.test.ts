/** Checks each OpenAPI document against a node, with requests that schemathesis generates from the document. */
import assert from "node:assert/strict";
import { scryptSync } from "node:crypto";
import { readFileSync } from "node:fs";
import { networkInterfaces } from "node:os";
import { join } from "node:path";
import { test, type TestContext } from "node:test";
import { isDeepStrictEqual } from "node:util";
import type { SystemName } from "@quorumkit/schema";
import { describedSystems, openApiFile } from "../../toolchain/release/codegen/write-openapi.ts";
import { MockOllama } from "../support/mock-ollama/server.ts";
import { createNodeSetup, spawnNode } from "../support/running-cluster.ts";
import { folderFor } from "../support/temporary.ts";
import * as data from "./examples.ts";
import { type Examples, listOperations, type OpenApiDocument, runSchemathesis } from "./schemathesis.ts";

const adminToken = "the-admin-token-of-this-test";

function hashPassword(password: string): string {
  const salt = Buffer.alloc(16, 1);
  const encode = (bytes: Buffer) => bytes.toString("base64").replace(/=+$/, "");
  return `$scrypt$ln=14,r=8,p=1$${encode(salt)}$${encode(scryptSync(password, salt, 32))}`;
}

const security = {
  admin_token: adminToken,
  auth: {
    enabled: true,
    providers: [{ type: "api_key" }, { type: "jwt", secret: "the-secret-of-this-test-with-32-bytes" }],
  },
  users: [{ username: data.user.username, password_hash: hashPassword(data.user.password), roles: ["admin"] }],
};

/** Operations whose errors are checked, but which cannot succeed on the test's node. */
const cannotSucceed = [
  // A single node has no standby regions, and no membership to change.
  /\/regions(?!\/(primary|readable|fresh)$)/,
  /\/cluster\/(add-node|replace-node|remove-node|leave|transfer-leadership|force-recovery)$/,
  // Only other nodes can sign these requests.
  /\/cluster\/(formation|join)$/,
];

/** Only the vectors workload has shards. */
const shardOperations = /\/admin\/(stats\/shards|cluster\/rebalance)/;

interface Workload {
  configure: (t: TestContext) => object | Promise<object>;
  prepare: (send: data.Send) => Promise<Examples>;
  cannotSucceed: RegExp[];
}

const workloads: Partial<Record<SystemName, Workload>> = {
  // The claims of the examples must outlast the run.
  coordinator: {
    configure: () => ({ tasks: { heartbeat_timeout: "1h" } }),
    prepare: data.prepareTasks,
    cannotSucceed: [shardOperations],
  },
  ollamamax: {
    configure: async (t) => {
      const mock = await MockOllama.start({ models: data.models.map((name) => ({ name })) });
      t.after(() => mock.refuse());
      return { inference: { backends: [{ name: "mock", url: mock.url }] } };
    },
    prepare: data.prepareInference,
    cannotSucceed: [
      shardOperations,
      // The mock does not implement these, and has no directory with manifests.
      /^POST \/api\/(push|create|blobs)/,
      /^POST \/v1\/(responses|audio|images|rerank|systemone|messages)/,
      /\/inference\/models\/manifest$/,
    ],
  },
  grape: {
    configure: () => ({ vectors: { dimension: data.vector.length } }),
    prepare: data.prepareVectors,
    cannotSucceed: [],
  },
  maif: { configure: () => ({}), prepare: data.prepareArtifacts, cannotSucceed: [shardOperations] },
};

function createSend(url: string): data.Send {
  return async <Body>(method: string, path: string, body?: unknown) => {
    const isRaw = body === undefined || typeof body === "string";
    const response = await fetch(url + path, {
      method,
      headers: { authorization: `Bearer ${adminToken}`, ...(isRaw ? {} : { "content-type": "application/json" }) },
      body: isRaw ? (body ?? null) : JSON.stringify(body),
    });
    const text = await response.text();
    assert.ok(response.ok, `${method} ${path}: ${response.status} ${text}`);
    return (response.status === 204 ? undefined : JSON.parse(text)) as Body;
  };
}

function readDocument(system: SystemName): OpenApiDocument {
  return JSON.parse(readFileSync(openApiFile(system), "utf8")) as OpenApiDocument;
}

function listCommonOperations(left: OpenApiDocument, right: OpenApiDocument): Set<string> {
  const others = listOperations(right);
  const common = [...listOperations(left)].filter(([name, operation]) =>
    isDeepStrictEqual(operation, others.get(name)),
  );
  return new Set(common.map(([name]) => name));
}

for (const system of describedSystems) {
  test(`a node of ${system} conforms to its OpenAPI document`, async (t) => {
    assert.deepEqual(
      Object.keys(networkInterfaces()).filter((name) => name !== "lo"),
      [],
      "this test needs its own network namespace: run it as root with npm run test:system -- openapi",
    );
    const workload = workloads[system] ?? assert.fail(`add ${system} to the workloads of this test`);
    const storage = { path: join(folderFor(t), "backups"), encryption: false };
    const backup = { enabled: true, drill: { enabled: false }, storage };
    const setup = await createNodeSetup({ system, security, backup, ...(await workload.configure(t)) });
    const node = await spawnNode(setup);
    t.after(async () => {
      node.process.kill("SIGKILL");
      await node.ended;
      await setup.remove();
    });
    const send = createSend(setup.url);
    const examples = { ...(await data.prepareSharedData(send)), ...(await workload.prepare(send)) };
    const document = readDocument(system);
    const repeated =
      system === "coordinator" ? new Set<string>() : listCommonOperations(document, readDocument("coordinator"));

    const { code, report, statuses } = await runSchemathesis(
      { url: setup.url, adminToken },
      { document, examples, repeated },
    );

    assert.equal(code, 0, report);
    const listNames = (matches: (found: number[]) => boolean) =>
      [...statuses].filter(([, found]) => matches([...found])).map(([name]) => name);
    assert.deepEqual(
      listNames((found) => found.length === 0),
      [],
      "operations that got no request",
    );
    const exempt = [...cannotSucceed, ...workload.cannotSucceed];
    assert.deepEqual(
      listNames((found) => found.every((status) => status >= 300)).filter(
        (name) => !exempt.some((pattern) => pattern.test(name)),
      ),
      [],
      "operations that never succeeded: add an example to examples.ts",
    );
    for (const probe of ["ready", "health"]) await send("GET", `/api/v1/${probe}`);
    await send("PUT", "/api/v1/kv/afterwards", {});
    assert.deepEqual(
      node.records.filter(({ code }) => code === "internal-error"),
      [],
    );
    t.diagnostic(
      `${system}: ${statuses.size} operations, ${listNames((found) => found.some((status) => status < 300)).length} with a 2xx response`,
    );
  });
}

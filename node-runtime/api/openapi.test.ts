import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { test } from "node:test";
import { startTestNode } from "../node/testing/in-process-node.ts";
import { describedSystems, openApiFile, generateOpenApi } from "../../toolchain/release/codegen/write-openapi.ts";

interface Operation {
  summary?: string;
  responses: Record<string, unknown>;
  security?: Record<string, string[]>[];
}

interface OpenApi {
  paths: Record<string, Record<string, Operation>>;
}

for (const system of describedSystems) {
  test(`the ${system} document in docs/ matches what its nodes serve`, async () => {
    const generated: unknown = JSON.parse(await generateOpenApi(system));
    const checkedIn: unknown = JSON.parse(await readFile(openApiFile(system), "utf8"));
    assert.deepEqual(checkedIn, generated, "run: node toolchain/release/codegen/write-openapi.ts");
  });
}

test("every operation has a summary and describes its responses", async () => {
  const operations = [];
  for (const system of describedSystems) {
    const { paths } = JSON.parse(await generateOpenApi(system)) as OpenApi;
    for (const [path, methods] of Object.entries(paths)) {
      for (const [method, operation] of Object.entries(methods))
        operations.push({ name: `${method} ${path}`, operation });
    }
  }
  assert.ok(operations.length > 20);
  for (const { name, operation } of operations) {
    assert.ok((operation.summary ?? "") !== "", `${name} has no summary`);
    assert.ok(
      Object.keys(operation.responses).some((status) => status.startsWith("2")),
      `${name} has no answer`,
    );
  }
});

for (const auth of [true, false]) {
  test(`a node with auth ${auth ? "on" : "off"} rejects exactly the operations that are documented to require a credential`, async (t) => {
    const admin_token = "the-admin-token-of-this-test";
    const node = await startTestNode(t, {
      security: { admin_token, auth: { enabled: auth, providers: [{ type: "api_key" }] } },
    });
    const { paths } = JSON.parse(await generateOpenApi("coordinator")) as OpenApi;
    for (const [path, methods] of Object.entries(paths)) {
      for (const [method, { security }] of Object.entries(methods)) {
        assert.ok(security !== undefined, `${method} ${path} doesn't say what it takes`);
        const needed = security.length > 0 && (auth || security.every((way) => Object.keys(way).length > 0));
        const url = `${node.url}${path.replaceAll(/\{\w+\}/g, "x")}`;
        const response = await fetch(url, { method: method.toUpperCase() });
        await response.body?.cancel();
        assert.equal(response.status === 401, needed, `${method} ${path} answers ${String(response.status)}`);
      }
    }
  });
}

test("an operation lists the permission that its route requires", async () => {
  const { paths } = JSON.parse(await generateOpenApi("ollamamax")) as OpenApi;
  assert.deepEqual(paths["/api/generate"]?.["post"]?.security, [
    { bearer: ["data:inference"] },
    { apiKey: ["data:inference"] },
    {},
  ]);
  assert.deepEqual(paths["/api/v1/backups"]?.["post"]?.security, [
    { bearer: ["cluster:admin"] },
    { apiKey: ["cluster:admin"] },
    { node: [] },
  ]);
  assert.deepEqual(paths["/api/v1/cluster/join"]?.["post"]?.security, [{ node: [] }]);
  assert.deepEqual(paths["/api/v1/ready"]?.["get"]?.security, []);
});

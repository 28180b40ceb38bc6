import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { test } from "node:test";
import type { SystemName } from "@quorumkit/schema";
import * as z from "zod";
import { call, startTestNode } from "../node/testing/in-process-node.ts";
import { describedSystems, openApiFile, generateOpenApi } from "../../toolchain/release/codegen/write-openapi.ts";

interface Body {
  content?: Record<string, { schema: object }>;
}

interface Operation {
  summary?: string;
  parameters?: { name: string; schema: object }[];
  requestBody?: Body & { required: boolean };
  responses: Record<string, Body>;
  security?: Record<string, string[]>[];
}

interface OpenApi {
  paths: Record<string, Record<string, Operation>>;
}

/** Reads the checked-in document, which is faster than generating it. */
async function readDocument(system: SystemName): Promise<OpenApi> {
  return JSON.parse(await readFile(openApiFile(system), "utf8")) as OpenApi;
}

for (const system of describedSystems) {
  test(`the ${system} document in docs/ matches what its nodes serve`, async () => {
    const generated: unknown = JSON.parse(await generateOpenApi(system));
    assert.deepEqual(await readDocument(system), generated, "run: node toolchain/release/codegen/write-openapi.ts");
  });
}

test("every operation has a summary and describes its responses", async () => {
  const operations = [];
  for (const system of describedSystems) {
    const { paths } = await readDocument(system);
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
    const { paths } = await readDocument("coordinator");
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
  const { paths } = await readDocument("ollamamax");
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

async function readOperations(system: SystemName): Promise<(method: string, path: string) => Operation> {
  const { paths } = await readDocument(system);
  return (method, path) => paths[path]?.[method] ?? assert.fail(`${system} has no ${method} ${path}`);
}

function isValid(schema: object | undefined, value: unknown): boolean {
  assert.ok(schema !== undefined);
  return z.fromJSONSchema(schema as Parameters<typeof z.fromJSONSchema>[0]).safeParse(value).success;
}

test("an operation lists the errors of the request hooks and body parsers", async () => {
  const find = await readOperations("coordinator");
  const listStatuses = (method: string, path: string) => Object.keys(find(method, path).responses).join(" ");
  assert.equal(listStatuses("get", "/api/v1/health"), "200 503");
  assert.equal(listStatuses("get", "/api/v1/maintenance"), "200 401 403 429 503 504");
  assert.equal(listStatuses("post", "/api/v1/tasks/claim"), "200 400 401 403 413 415 429 503 504");
});

test("the events of a node match their documented schema", async (t) => {
  const { body } = await call((await startTestNode(t)).url, "/api/v1/cluster/events");
  assert.notDeepEqual(body["events"], []);
  const { content } = (await readOperations("coordinator"))("get", "/api/v1/cluster/events").responses["200"] ?? {};
  assert.doesNotMatch(JSON.stringify(content), /allOf/);
  assert.ok(isValid(content?.["application/json"]?.schema, body));
});

test("a list of keys without values matches its documented schema", async () => {
  const { content } = (await readOperations("coordinator"))("get", "/api/v1/kv").responses["200"] ?? {};
  const entries = [{ key: "a", create_revision: 1, mod_revision: 1, version: 1 }];
  assert.ok(isValid(content?.["application/json"]?.schema, { entries, revision: 1, next_cursor: null }));
});

test("a body is documented if a route takes one, and as required only if it is", async () => {
  const tasks = await readOperations("coordinator");
  const artifacts = await readOperations("maif");
  assert.equal(tasks("post", "/api/v1/tasks").requestBody?.required, true);
  assert.equal(tasks("post", "/api/v1/tasks/{id}/cancel").requestBody?.required, false);
  assert.equal(tasks("put", "/api/v1/kv/{key}").requestBody?.required, true);
  assert.ok(artifacts("put", "/api/v1/artifacts/{name}").requestBody?.content?.["application/octet-stream"]);
});

test("parameters are documented with the limits that their routes enforce", async () => {
  const find = await readOperations("maif");
  for (const [path, name, valid, invalid] of [
    ["/api/v1/kv", "limit", 1000, 1001],
    ["/api/debug/profile/cpu", "seconds", 1, 0],
    ["/api/v1/artifacts/{name}", "name", "team/model", "Team"],
    ["/api/v1/artifacts/{name}", "tag", "v1.0", "-v1"],
  ] as const) {
    const { schema } = find("get", path).parameters?.find((parameter) => parameter.name === name) ?? {};
    assert.deepEqual([isValid(schema, valid), isValid(schema, invalid)], [true, false], `${name} of ${path}`);
  }
});

test("a model route documents its body, its stream and the error format of its API", async () => {
  const find = await readOperations("ollamamax");
  for (const [path, streamType, error] of [
    ["/api/chat", "application/x-ndjson", "failed"],
    ["/v1/chat/completions", "text/event-stream", { message: "failed", type: "server_error" }],
  ] as const) {
    const { requestBody, responses } = find("post", path);
    const body = requestBody?.content?.["application/json"]?.schema;
    assert.deepEqual([isValid(body, { model: "tiny", other: 1 }), isValid(body, {})], [true, false]);
    assert.deepEqual(Object.keys(responses["200"]?.content ?? {}), ["application/json", streamType]);
    assert.ok(isValid(responses["4XX"]?.content?.["application/json"]?.schema, { error }));
  }
});

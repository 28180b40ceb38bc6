import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { describePlan, openStack, readStack } from "./stack.ts";

/** Parses a stack file with this cluster. */
async function read(cluster: string, more = "") {
  const { problems, ...rest } = await readStack({ text: `config:\n  quorumkit:cluster: ${cluster}\n${more}` });
  return { ...rest, locations: problems.map(({ line, column, path, rule }) => `${line}:${column} ${path} ${rule}`) };
}

test("reports every problem with its location, in file order", async () => {
  const cluster = "{ name: orders, system: cordinator, api: { port: 0, prot: 1 } }";
  assert.deepEqual((await read(cluster, "  quorumkit:overides: {}\n")).locations, [
    "2:38 system type",
    "2:65 api.port range",
    "2:74 api.prot unknown-key",
    "3:3 quorumkit:overides unknown-key",
  ]);
});

test("also reports target-specific errors", async () => {
  const cluster = "{ name: orders, system: coordinator, gateways: 1 }";
  assert.deepEqual((await read(cluster)).locations, ["2:59 gateways single-node-is-one-node"]);
  const overrides = "  quorumkit:overrides: { proces: {} }\n";
  const { locations } = await read("{ name: orders, system: coordinator }", overrides);
  assert.deepEqual(locations, ["3:26 overrides.proces override"]);
});

test("treats encrypted values as set, and validates everything else", async () => {
  const keys = "api_keys: [{ name: a, permissions: [read], key: { secure: v1:a } }]";
  const security = `security: { admin_token: { secure: v1:a }, ${keys} }`;
  const right = await read(`{ name: orders, system: coordinator, ${security} }`);
  assert.deepEqual(right.locations, []);
  assert.deepEqual(right.encrypted, ["security.admin_token", "security.api_keys[0].key"]);
  assert.equal(right.plan?.nodes.length, 1);
  const wrong = await read(`{ name: orders, system: coordinator, members: 9, ${security} }`);
  assert.deepEqual(wrong.locations, ["2:59 members range"]);
});

test("accepts an API key that pulumi up generates", async () => {
  const security = "security: { api_keys: [{ name: a, permissions: [reader] }] }";
  const { locations, plan } = await read(`{ name: orders, system: grape, target: { kind: compose }, ${security} }`);
  assert.deepEqual([locations, plan?.nodes.length], [[], 1]);
});

test("does not reject a fully encrypted cluster", async () => {
  assert.deepEqual(await read("{ secure: v1:a }"), {
    locations: [],
    hasCluster: true,
    encrypted: ["quorumkit:cluster"],
    plan: undefined,
  });
});

test("parses the JSON string that `pulumi config set` writes for a cluster", async () => {
  assert.equal((await read(`'{"name":"orders","system":"coordinator"}'`)).plan?.name, "orders");
});

test("omits source text quoted by the parser from the message", async () => {
  const broken = await readStack({ text: "config: { a: 1\n  b: pa55word }}\n" });
  assert.ok(broken.problems.length > 0);
  assert.ok(!JSON.stringify(broken.problems).includes("pa55word"));
});

test("the stacks of prod.yaml are valid: a region is planned without its secret, and the global stack has no nodes", async () => {
  const read = (stack: string) => readStack(openStack(stack, { directory: join(import.meta.dirname, "..") }));
  for (const region of ["us-west", "us-east", "eu-west"]) {
    const { plan, problems } = await read(`prod-${region}`);
    assert.equal(plan && describePlan(plan), `coordinator, kubernetes, 3 nodes in ${region}`);
    assert.equal(problems.find(({ path }) => path === "regions.secret")?.severity, "warning");
  }
  const { plan } = await read("prod-global");
  assert.equal(plan && describePlan(plan), "coordinator, global resources for 3 regions");
});

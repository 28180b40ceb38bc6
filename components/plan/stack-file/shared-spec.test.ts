import assert from "node:assert/strict";
import { test } from "node:test";
import { stringify } from "yaml";
import type { SharedFile } from "./shared-spec.ts";
import { readStackFile } from "./stack-file.ts";

const spec = "name: a\nsystem: coordinator\napi:\n  port: 8000\n  allowed_hosts: [a.example.com, b.example.com]\n";

function read(shared: string | SharedFile, own?: unknown) {
  const text = stringify({ config: { "quorumkit:spec": "prod.yaml", "quorumkit:cluster": own } });
  return readStackFile({
    path: "stacks/Pulumi.eu.yaml",
    text,
    config: {
      "quorumkit:spec": "prod.yaml",
      ...(own === undefined ? {} : { "quorumkit:cluster": JSON.stringify(own) }),
    },
    shared: typeof shared === "string" ? { path: "stacks/prod.yaml", text: shared } : shared,
  }).args;
}

/** File, line, column and option of each problem. */
function getProblemLocations(...args: Parameters<typeof read>): string[] {
  try {
    read(...args);
    return [];
  } catch (error) {
    return [...(error as Error).message.matchAll(/^ {2}(\S+ \S+): /gm)].map(([, location = ""]) => location);
  }
}

test("the stack's cluster overrides the shared spec: maps are merged and lists are replaced", () => {
  assert.deepEqual(read(spec, { api: { allowed_hosts: ["c.example.com"] } }), {
    name: "a",
    system: "coordinator",
    api: { port: 8000, allowedHosts: ["c.example.com"] },
  });
});

test("a stack needs no cluster of its own", () => {
  assert.equal(read(spec).name, "a");
});

test("reports each problem in the file that contains it", () => {
  assert.deepEqual(getProblemLocations(spec.replace("8000", "80800"), { api: { hots: "x" } }), [
    "stacks/Pulumi.eu.yaml:5:7 api.hots",
    "stacks/prod.yaml:4:3 api.port",
  ]);
});

test("rejects plain or encrypted secrets in a shared spec without revealing them", () => {
  const text = `${spec}regions:\n  secret: ${"s".repeat(40)}\nplacement:\n  region: { secure: v1:abc }\n`;
  assert.deepEqual(getProblemLocations(text), [
    "stacks/prod.yaml:7:3 regions.secret",
    "stacks/prod.yaml:9:3 placement.region",
  ]);
  assert.throws(
    () => read(text),
    /^(?!.*sss).*pulumi config set --secret --path 'quorumkit:cluster\.regions\.secret'/s,
  );
});

test("rejects a shared file that is missing, empty, invalid YAML or a stack file", () => {
  const missing = { path: "stacks/prod.yaml", unreadable: "no such file" };
  assert.throws(
    () => read(missing),
    /Pulumi\.eu\.yaml:2:3 quorumkit:spec: cannot read stacks\/prod\.yaml: no such file/,
  );
  assert.deepEqual(getProblemLocations(""), ["stacks/prod.yaml:1:1 quorumkit:spec"]);
  assert.deepEqual(getProblemLocations("name: a\nname: b\n"), ["stacks/prod.yaml:2:1 quorumkit:spec"]);
  assert.throws(() => read("config: {}\n"), /must have the cluster options at its top level/);
});

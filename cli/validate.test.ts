import assert from "node:assert/strict";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, test } from "node:test";
import { run } from "./program.ts";

let folder: string;

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), "quorumkit-validate-"));
  write("Pulumi.yaml", "name: shop\nruntime: nodejs\nstackConfigDir: stacks\n");
  mkdirSync(join(folder, "stacks"));
});

afterEach(() => {
  rmSync(folder, { recursive: true, force: true });
});

function write(name: string, content: string | Buffer): void {
  writeFileSync(join(folder, name), content);
}

function writeStack(name: string, members: number): void {
  const cluster = `{ name: orders, system: coordinator, members: ${members} }`;
  write(`stacks/Pulumi.${name}.yaml`, `config:\n  quorumkit:cluster: ${cluster}\n`);
}

async function validate(...args: string[]) {
  let out = "";
  let errors = "";
  const code = await run(["validate", ...args], {
    directory: folder,
    print: (text) => (out += text),
    printError: (text) => (errors += text),
    now: () => 0,
  });
  return { code, out, errors };
}

test("checks every stack file in the project if none is named", async () => {
  writeStack("dev", 1);
  writeStack("prod", 9);
  const { code, out, errors } = await validate();
  assert.deepEqual([code, errors], [1, ""]);
  assert.deepEqual(out.split("\n"), [
    "ok stacks/Pulumi.dev.yaml (coordinator, single-node, 1 node)",
    "stacks/Pulumi.prod.yaml:2:59: error: members: members must be between 1 and 7, got 9",
    "",
    "1 error in 1 file.",
    "",
  ]);
  assert.equal((await validate("--stack", "dev")).code, 0);
});

test("a stack without a cluster is an error only if it was named explicitly", async () => {
  write("stacks/Pulumi.new.yaml", "encryptionsalt: v1:a\n");
  assert.equal((await validate()).code, 0);
  const { code, out } = await validate("stacks/Pulumi.new.yaml");
  assert.equal(code, 1);
  assert.match(out, /^stacks\/Pulumi\.new\.yaml:1:1: error: quorumkit:cluster is missing/);
});

test("reads files with a BOM, CRLF or UTF-16, as editors save them", async () => {
  const text = "system: coordinator\r\nnode: { id: node-1 }\r\n";
  write("marked.yaml", `\u{feff}${text}`);
  write("wide.yaml", Buffer.from(`\u{feff}${text}`, "utf16le"));
  const { code, out } = await validate("marked.yaml", "wide.yaml");
  assert.equal(out, "ok marked.yaml (coordinator, node node-1)\nok wide.yaml (coordinator, node node-1)\n");
  assert.equal(code, 0);
});

test("does not quote an unresolved alias, which may be part of a secret", async () => {
  write("node.yaml", "system: *pa55word\n");
  const { out } = await validate("node.yaml");
  assert.match(out, /^node\.yaml:1:9: error: \* starts an alias/);
  assert.ok(!out.includes("pa55word"));
});

test("--json lists the errors of all files, including unreadable files", async () => {
  write("node.yaml", "system: coordinator\nnode: { id: node-1 }\napi: { port: 0 }\n");
  const { code, out } = await validate("node.yaml", "none.yaml", "Pulumi.yaml", "--json");
  assert.equal(code, 1);
  const { ok, files } = JSON.parse(out) as { ok: boolean; files: { kind: string; problems: unknown[] }[] };
  assert.equal(ok, false);
  assert.deepEqual(
    files.map(({ kind }) => kind),
    ["node", "unreadable", "unreadable"],
  );
  assert.deepEqual(files[0]?.problems, [
    {
      severity: "error",
      line: 3,
      column: 8,
      path: "api.port",
      message: "port must be between 1 and 65535, got 0",
      got: "0",
      want: "between 1 and 65535",
      rule: "range",
    },
  ]);
});

test("lists the existing stacks if the named stack does not exist", async () => {
  writeStack("dev", 1);
  const { code, errors } = await validate("--stack", "prod");
  assert.equal(code, 1);
  assert.match(errors, /^validate: stacks\/Pulumi\.prod\.yaml does not exist: .*\. Available stacks: dev\n$/);
});

test("reports an error in a shared spec once, with its location in that file", async () => {
  write("stacks/prod.yaml", "name: orders\nsystem: coordinator\nmembers: 9\n");
  for (const name of ["eu", "us"]) write(`stacks/Pulumi.${name}.yaml`, "config:\n  quorumkit:spec: prod.yaml\n");
  const { code, out } = await validate();
  assert.equal(code, 1);
  assert.equal(
    out,
    "stacks/prod.yaml:3:1: error: members: members must be between 1 and 7, got 9\n\n1 error in 1 file.\n",
  );
});

test("warns about options that are not indented under the cluster, but not about other config", async () => {
  const cluster = "  quorumkit:cluster: { name: orders, system: coordinator }";
  write(
    "stacks/Pulumi.dev.yaml",
    `config:\n${cluster}\n  members: 5\n  shop:load_balancer: {}\n  other:backup: x\n  team: a\nbackup: {}\n`,
  );
  const { code, out } = await validate();
  const warned = [...out.matchAll(/yaml:(\d+):\d+: warning: (\w+): this key is not indented/g)].map(
    ([, line, name]) => `${line} ${name}`,
  );
  assert.deepEqual([code, warned], [0, ["3 members", "4 load_balancer", "7 backup"]]);
});

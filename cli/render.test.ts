import assert from "node:assert/strict";
import { mkdtempSync, readdirSync, readFileSync, renameSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, test } from "node:test";
import { parse } from "yaml";
import { planKubernetes } from "../components/targets/kubernetes/plan.ts";
import { run } from "./program.ts";

let folder: string;
let output: string;

const cluster = { name: "orders", system: "coordinator", members: 3, target: { kind: "kubernetes" } };

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), "quorumkit-render-"));
  output = join(folder, "out");
  writeStack({});
});

afterEach(() => {
  rmSync(folder, { recursive: true, force: true });
});

function writeStack(more: Record<string, unknown>): void {
  const config = { "quorumkit:cluster": { ...cluster, ...more } };
  writeFileSync(join(folder, "Pulumi.test.yaml"), JSON.stringify({ config }, null, 2));
}

async function render(...more: string[]): Promise<{ code: number; out: string; errors: string }> {
  let out = "";
  let errors = "";
  const code = await run(["render", "--stack", "test", "--output", output, ...more], {
    directory: folder,
    print: (text) => (out += text),
    printError: (text) => (errors += text),
    now: () => Date.parse("2026-01-01T00:00:00Z"),
  });
  return { code, out, errors };
}

const files = () => readdirSync(output, { recursive: true, encoding: "utf8" }).filter((name) => /\.yaml$/.test(name));
const read = (name: string) => parse(readFileSync(join(output, name), "utf8")) as Record<string, unknown>;

test("writes every planned object and the kustomization", async () => {
  const { code, out, errors } = await render();
  assert.equal(errors, "");
  assert.equal(code, 0);
  const { value } = planKubernetes(cluster);
  assert.ok(value);
  const expected = value.objects.map(({ key, secret }) => (secret === true ? `secrets/${key}.yaml` : `${key}.yaml`));
  assert.deepEqual(files().sort(), [...expected, "00-namespace.yaml"].sort());
  assert.deepEqual(
    read("Kustomization")["resources"],
    expected.filter((name) => !name.startsWith("secrets/")),
  );
  for (const { key, secret, manifest } of value.objects) {
    const planned = JSON.stringify(manifest);
    const written = read(secret === true ? `secrets/${key}.yaml` : `${key}.yaml`);
    if (!planned.includes("${quorumkit:")) assert.deepEqual(written, JSON.parse(planned), key);
    assert.ok(!JSON.stringify(written).includes("${quorumkit:"), key);
  }
  assert.match(out, /kubectl apply --server-side --filename \S+out --filename \S+secrets/);
});

test("generates secrets once, keeps them private and writes them nowhere else", async () => {
  const { out } = await render();
  const token = readFileSync(join(output, "materials/join-token"), "utf8").trim();
  assert.match(token, /^[A-Za-z0-9]{48}$/);
  const secret = read("secrets/secret.yaml");
  assert.equal((secret["stringData"] as Record<string, string>)["join-token"], token);
  assert.equal(secret["immutable"], true);
  const { name } = secret["metadata"] as { name: string };
  assert.match(name, /^orders-secret-[0-9a-f]{10}$/);
  assert.ok(readFileSync(join(output, "nodes.yaml"), "utf8").includes(name));
  assert.equal(statSync(join(output, "secrets")).mode & 0o777, 0o700);
  assert.equal(statSync(join(output, "materials")).mode & 0o777, 0o700);
  for (const file of files().filter((each) => !each.startsWith("secrets/"))) {
    assert.ok(!readFileSync(join(output, file), "utf8").includes(token), file);
  }
  assert.ok(!out.includes(token));
  assert.equal(readFileSync(join(output, ".gitignore"), "utf8"), "/materials/\n/secrets/\n");

  const before = Object.fromEntries(files().map((file) => [file, readFileSync(join(output, file), "utf8")]));
  assert.equal((await render()).code, 0);
  assert.deepEqual(Object.fromEntries(files().map((file) => [file, readFileSync(join(output, file), "utf8")])), before);
});

test("does not write an adopted token, but still names the Secret", async () => {
  writeStack({ target: { kind: "kubernetes", kubernetes: { join_token_secret: "join" } } });
  assert.equal((await render()).code, 0);
  const secret = read("secrets/secret.yaml");
  assert.deepEqual(Object.keys(secret["stringData"] as object), ["node.yaml"]);
  assert.throws(() => statSync(join(output, "materials/join-token")), { code: "ENOENT" });
  assert.ok(statSync(join(output, "materials/name-key")).isFile());
});

test("keeps the CA in a directory from an earlier release, and removes the files that kubectl rejects", async () => {
  await render();
  const tls = read("secrets/tls.yaml");
  renameSync(join(output, "materials/certificates"), join(output, "materials/certificates.json"));
  renameSync(join(output, "Kustomization"), join(output, "kustomization.yaml"));
  rmSync(join(output, ".quorumkit"));
  const marker = { cluster: "orders", kind: "kubernetes", files: ["kustomization.yaml"] };
  writeFileSync(join(output, ".quorumkit.json"), JSON.stringify(marker));
  assert.equal((await render()).code, 0);
  assert.deepEqual(read("secrets/tls.yaml"), tls);
  const others = readdirSync(output).filter((name) => /quorumkit(?:\.json)?$|^kustomization/i.test(name));
  assert.deepEqual(others.sort(), [".quorumkit", "Kustomization"]);
});

test("removes an object that is no longer planned", async () => {
  await render();
  assert.ok(files().includes("grafana.yaml"));
  writeStack({ observability: { grafana: { enabled: false } } });
  assert.equal((await render()).code, 0);
  assert.ok(!files().includes("grafana.yaml"));
});

test("reports stack file errors with their locations, and writes nothing", async () => {
  writeStack({ members: 2 });
  const { code, errors } = await render();
  assert.equal(code, 1);
  assert.match(errors, /^render: Pulumi\.test\.yaml has 1 problem:\n {2}Pulumi\.test\.yaml:\d+:\d+ members: /);
  writeStack({ target: { kind: "compose" } });
  assert.match((await render()).errors, /target\.kind: .*kubernetes/);
  assert.throws(() => statSync(output), { code: "ENOENT" });
});

test("--json prints one document", async () => {
  const { out } = await render("--json");
  const { objects } = JSON.parse(out) as { objects: { kind: string; file: string }[] };
  assert.ok(objects.some(({ kind, file }) => kind === "StatefulSet" && file === "nodes.yaml"));
});

test("accepts --out, as earlier releases did", async () => {
  let errors = "";
  const terminal = {
    directory: folder,
    print: () => undefined,
    printError: (text: string) => (errors += text),
    now: () => 0,
  };
  assert.equal(await run(["render", "--stack", "test", "--out", output], terminal), 0, errors);
  assert.ok(files().includes("nodes.yaml"));
});

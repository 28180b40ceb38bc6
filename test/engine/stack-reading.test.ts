/** Hand-written stack files on the real Pulumi engine: how the kit parses them and what the state stores. */
import assert from "node:assert/strict";
import { readFile, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { parseStackText } from "../../components/plan/stack-file/config.ts";
import { freePorts } from "../support/ports.ts";
import { createProject, type Project } from "../support/pulumi-project.ts";

let project: Project;

before(async () => {
  project = await createProject();
});

after(() => project.remove());

async function runPulumi(...args: string[]): Promise<string> {
  const { code, text } = await project.pulumi(...args);
  assert.equal(code, 0, text);
  return text;
}

/** Returns a stack file for a single node on free ports, with extra cluster lines. */
async function stackText(name: string, ...more: string[]): Promise<string> {
  const [port, metrics] = await freePorts(2);
  const lines = [
    `name: ${name}`,
    "system: coordinator",
    `api: { port: ${port} }`,
    `monitoring: { metrics_port: ${metrics} }`,
  ];
  return `config:\n  cluster:\n${[...lines, ...more].map((line) => `    ${line}\n`).join("")}`;
}

test("commands that run without Pulumi parse every scalar as Pulumi does", async () => {
  const words = [
    ..."no on y True NULL ~ 07001 08001 -017 1_2 1__2 _1 0x1F 0X1f -0x1F 0o17 0b11 1e3 1_e3 1e99999 1. .5 +.5 1.10 1:30".split(
      " ",
    ),
    ..."2027-01-01 2027-1-2 2027-02-30 2027-12-31T23:59:59Z 2027-12-31t1:2:3.120+05:45 2027-12-31T23:59:59".split(" "),
    "2027-12-31 23:59:59",
    '"07001"',
    "!!str 12",
    "&a { x: 1, y: 2 }",
    "{ y: 3, <<: *a }",
    "{ 1_2: a, 2027-01-01: b }",
  ];
  const text = `config:\n  words:\n${words.map((word) => `    - ${word}\n`).join("")}`;
  await project.stack("words");
  await project.write("words", text);
  const known = JSON.parse(await runPulumi("config", "get", "words", "--stack", "words")) as unknown;
  assert.deepEqual(parseStackText(text, "quorumkit").config["quorumkit:words"], known);
});

test("date-without-quotes: accepts an unquoted date as a timestamp and rejects it as a string", async () => {
  await project.stack("dates");
  const key =
    "{ name: ci, key: k7Qx2mVt9LpR4sWzk7Qx2mVt9LpR4sWz, permissions: [readonly], expires_at: 2099-12-31T23:59:59Z }";
  await project.write("dates", await stackText("dates", `security: { api_keys: [${key}] }`));
  await runPulumi("preview", "--stack", "dates");
  await project.write(
    "dates",
    await stackText("dates", "backup: { storage: { type: s3, bucket: copies, prefix: 2027-01-01 } }"),
  );
  const { code, text } = await project.pulumi("preview", "--stack", "dates");
  assert.notEqual(code, 0);
  assert.match(text, /stacks\/Pulumi\.dates\.yaml:7:\d+ backup\.storage\.prefix: .* want a quoted date: "2027-01-01"/);
});

test("config-file-option: errors point to that file, and the stack needs no file of its own", async () => {
  await project.stack("short-lived");
  const file = join(project.directory, "stacks", "shared.yaml");
  const preview = () => project.pulumi("preview", "--stack", "short-lived", "--config-file", file);
  await writeFile(file, await stackText("short-lived", "members: many"));
  assert.match((await preview()).text, /stacks\/shared\.yaml:\d+:5 members: /);
  await rm(join(project.directory, "stacks", "Pulumi.short-lived.yaml"));
  await writeFile(file, await stackText("short-lived"));
  const { code, text } = await preview();
  assert.equal(code, 0, text);
});

test("secret-in-plain-state, secret-in-provider-state, encrypted-option-hides-outputs: the state encrypts only secrets", async () => {
  const name = "hidden";
  const bucket = "hidden-bucket-name";
  const token = "correct-horse-battery-staple";
  const stack = await project.stack(name);
  const storage = `{ <<: { bucket: { secure: ${await project.encrypt(name, bucket)} } } }`;
  const own = join(project.directory, "stacks", `Pulumi.${name}.yaml`);
  await project.write(name, await stackText(name, `backup: { storage: ${storage} }`));
  const file = join(project.directory, "elsewhere.yaml");
  await writeFile(file, await readFile(own));
  await project.write(name, "config: {}");
  const printed = await runPulumi("up", "--yes", "--diff", "--stack", name, "--config-file", file);
  assert.ok(!`${printed}${await project.readBackend()}`.includes(bucket));
  assert.ok((await readFile(join(project.nodeDirectory(name), "node.yaml"), "utf8")).includes(bucket));
  const outputs = Object.entries(await stack.outputs());
  assert.deepEqual(
    outputs.filter(([output, { secret }]) => secret && !/Token|Password/.test(output)),
    [],
  );

  // If nothing is encrypted, Pulumi passes the whole cluster config to the provider in plain text.
  await project.write(name, await stackText(name, `security: { admin_token: ${token} }`));
  const changed = await runPulumi("up", "--yes", "--diff", "--stack", name);
  assert.match(changed, /backup\.storage\.bucket: .*\(\[secret\] -> \(none\)\)/);
  assert.ok(!changed.includes(bucket) && !changed.includes(token));
  assert.ok(!(await runPulumi("stack", "export", "--stack", name)).includes(token));
  await stack.destroy();
});

import assert from "node:assert/strict";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { test, type TestContext } from "node:test";
import * as pulumi from "@pulumi/pulumi";
import { findOutputs } from "../args/problems.ts";
import { reveal } from "../args/secrets.ts";
import { loadStack, readStackFile } from "./stack-file.ts";

const path = "stacks/Pulumi.test.yaml";

function read(cluster: string, value: unknown, more: Record<string, string> = {}) {
  const text = `config:\n  quorumkit:cluster:\n${cluster.replaceAll(/^/gm, "    ")}\n`;
  return readStackFile({ path, text, config: { "quorumkit:cluster": JSON.stringify(value), ...more } });
}

test("converts a valid file to camelCase args without defaults", () => {
  const value = { name: "a", system: "coordinator", fault_tolerance: { retry_attempts: 4 } };
  const { args } = read("name: a\nsystem: coordinator\nfault_tolerance: {retry_attempts: 4}", value);
  assert.deepEqual(args, { name: "a", system: "coordinator", faultTolerance: { retryAttempts: 4 } });
});

test("includes overrides", () => {
  const overrides = { process: { merge: { startTimeout: "90s" } } };
  const { args } = read(
    "name: a\nsystem: coordinator",
    { name: "a", system: "coordinator" },
    {
      "quorumkit:overrides": JSON.stringify(overrides),
    },
  );
  assert.deepEqual(args.overrides, overrides);
});

test("marks only the encrypted values as secret", async () => {
  const token = "t".repeat(40);
  const value = { name: "a", system: "coordinator", security: { admin_token: token } };
  const { args } = read("name: a\nsystem: coordinator\nsecurity:\n  admin_token:\n    secure: v1:abc", value);
  const { adminToken } = args.security as { adminToken: pulumi.Output<string> };
  assert.ok(pulumi.Output.isInstance(adminToken));
  assert.equal(await pulumi.isSecret(adminToken), true);
  assert.equal(args.name, "a");
});

test("marks encrypted values in overrides as secret at any depth", async () => {
  const text = [
    "config:",
    "  quorumkit:cluster: {name: a, system: coordinator}",
    "  quorumkit:overrides:",
    "    process:",
    "      merge: {runtime: {secure: v1:abc}, startTimeout: 90s}",
    "      patch: [{op: add, path: /stopTimeout, value: {secure: v1:def}}]",
  ].join("\n");
  const patch = [{ op: "add", path: "/stopTimeout", value: "9s" }];
  const value = { process: { merge: { runtime: "/srv/runtime", startTimeout: "90s" }, patch } };
  const config = {
    "quorumkit:cluster": JSON.stringify({ name: "a", system: "coordinator" }),
    "quorumkit:overrides": JSON.stringify(value),
  };
  const { process } = readStackFile({ path, text, config }).args.overrides ?? {};
  assert.equal(process?.merge?.["startTimeout"], "90s");
  assert.deepEqual({ ...process.patch?.[0], value: "" }, { op: "add", path: "/stopTimeout", value: "" });
  for (const secret of [process.merge["runtime"], process.patch?.[0]?.value]) {
    assert.ok(pulumi.Output.isInstance(secret));
    assert.equal(await pulumi.isSecret(secret), true);
  }
  assert.deepEqual(reveal(process), value.process);
});

test("reports problems in file order, each with its location", () => {
  const value = { api: { port: 0 }, name: "a", system: "nothing", storage: "here" };
  assert.throws(
    () => read("api:\n  port: 0\nname: a\nsystem: nothing\nstorage: here", value),
    (error) => {
      assert.ok(pulumi.InputPropertiesError.isInstance(error));
      assert.deepEqual(
        error.message.split("\n").map((line) => line.replace(/^( .*?): .*/, "$1")),
        [
          "pulumi.InputPropertiesError: stacks/Pulumi.test.yaml has 3 problems:",
          "  stacks/Pulumi.test.yaml:4:7 api.port",
          "  stacks/Pulumi.test.yaml:6:5 system",
          "  stacks/Pulumi.test.yaml:7:5 storage",
        ],
      );
      assert.equal(error.errors[0]?.propertyPath, "quorumkit:cluster.api.port");
      return true;
    },
  );
});

test("rejects a value that is not a map", () => {
  assert.throws(() => read("hello", "hello"), /stacks\/Pulumi\.test\.yaml:2:3 quorumkit:cluster: /);
});

test("reports a missing cluster", () => {
  assert.throws(
    () => readStackFile({ path, text: "config: {}\n", config: {} }),
    /:1:1 quorumkit:cluster: quorumkit:cluster is required/,
  );
});

test("date-without-quotes: restores a timestamp and rejects a string that Pulumi has altered", () => {
  const key = {
    name: "ci",
    key: "k".repeat(32),
    permissions: ["readonly"],
    expires_at: "2027-12-31 23:59:59 +0200 +0200",
  };
  const cluster = { name: "a", system: "coordinator", security: { api_keys: [key] } };
  const { security } = read("{}", cluster).args;
  assert.deepEqual(security, {
    apiKeys: [{ name: "ci", key: key.key, permissions: ["readonly"], expiresAt: "2027-12-31T23:59:59+02:00" }],
  });

  const backup = { storage: { type: "s3", bucket: "copies", prefix: "2027-01-01 00:00:00 +0000 UTC" } };
  // Before and after Pulumi rewrites the file.
  for (const prefix of ["2027-01-01", backup.storage.prefix]) {
    const text = `name: a\nsystem: coordinator\nbackup:\n  storage:\n    type: s3\n    bucket: copies\n    prefix: ${prefix}`;
    assert.throws(
      () => read(text, { name: "a", system: "coordinator", backup }),
      /has 1 problem:\n.*:9:9 backup\.storage\.prefix: Pulumi parses an unquoted date .*; want a quoted date: "2027-01-01"$/,
    );
  }
  const overrides = { process: { merge: { labels: { [backup.storage.prefix]: "a" } } } };
  assert.throws(() => read("{}", cluster, { "quorumkit:overrides": JSON.stringify(overrides) }), /unquoted date/);
});

/** Sets up the runtime as a stack's program in a project with these files. */
async function inProject(t: TestContext, files: Record<string, string>, project = "quorumkit"): Promise<void> {
  const directory = mkdtempSync(join(tmpdir(), "quorumkit-stack-"));
  const before = process.cwd();
  t.after(() => {
    process.chdir(before);
    rmSync(directory, { recursive: true });
  });
  process.chdir(directory);
  for (const [name, text] of Object.entries({ "Pulumi.yaml": `name: ${project}\nruntime: nodejs\n`, ...files })) {
    mkdirSync(dirname(name), { recursive: true });
    writeFileSync(name, text);
  }
  const mocks = { newResource: (generated: { name: string }) => ({ id: generated.name, state: {} }), call: () => ({}) };
  await pulumi.runtime.setMocks(mocks, project, "dev");
}

const storage = { type: "s3", bucket: "hidden-bucket", prefix: "nightly" };

/** Sets Pulumi's config to a cluster that contains a secret. */
function configure(more: Record<string, unknown> = {}): void {
  const cluster = { name: "orders", system: "coordinator", backup: { storage }, ...more };
  pulumi.runtime.setAllConfig({ "quorumkit:cluster": JSON.stringify(cluster) }, ["quorumkit:cluster"]);
}

function fileWith(backup: string, { key = "quorumkit:cluster", more = "" } = {}): string {
  return `config:\n  ${key}:\n    name: orders\n    system: coordinator\n    backup: { storage: ${backup} }\n${more}`;
}

const encrypted = "{ type: s3, bucket: { secure: v1:abc }, prefix: nightly }";
const secretPaths = () => findOutputs(loadStack()).map((found) => found.path.join("."));

for (const [form, files] of Object.entries({
  "a key without the project's name": { "Pulumi.dev.yaml": fileWith(encrypted, { key: "cluster" }) },
  "a merge key": {
    "Pulumi.dev.yaml": fileWith("{ <<: { type: s3, bucket: { secure: v1:abc } }, prefix: nightly }"),
  },
  "another file": { "Pulumi.dev.yaml": "encryptionsalt: v1:abc\n", "ci/short-lived.yaml": fileWith(encrypted) },
  "another file, while the stack's own has it in plain text": {
    "Pulumi.dev.yaml": fileWith(JSON.stringify(storage)),
    "other.yaml": fileWith(encrypted),
  },
})) {
  test(`secret-in-plain-state: only encrypted values are secret with ${form}`, async (t) => {
    await inProject(t, files);
    configure();
    assert.deepEqual(secretPaths(), ["backup.storage.bucket"]);
  });
}

test("if the config contains a secret, every non-structural string that no file shows is secret", async (t) => {
  await inProject(t, {});
  configure({ members: 1, monitoring: { log_level: "debug" } });
  assert.deepEqual(secretPaths(), ["backup.storage.bucket", "backup.storage.prefix"]);
  writeFileSync("Pulumi.dev.yaml", fileWith("{ prefix: nightly }"));
  assert.deepEqual(secretPaths(), ["backup.storage.bucket"]);
  writeFileSync("Pulumi.dev.yaml", "config: { cluster: { secure: v1:abc } }");
  assert.deepEqual(secretPaths(), ["backup.storage.bucket", "backup.storage.prefix"]);
});

test("accepts config without a file, and marks its overrides as secret if Pulumi reports a secret in them", async (t) => {
  await inProject(t, {}, "orders");
  const config = {
    "quorumkit:cluster": '{ "name": "orders", "system": "coordinator" }',
    "quorumkit:overrides": '{ "process": { "merge": { "motto": "psst" } } }',
  };
  pulumi.runtime.setAllConfig(config);
  assert.deepEqual(secretPaths(), []);
  pulumi.runtime.setAllConfig(config, ["quorumkit:overrides"]);
  assert.deepEqual(secretPaths(), ["overrides.process.merge.motto"]);
  pulumi.runtime.setAllConfig({});
  assert.throws(loadStack, /quorumkit:cluster is required/);
});

test("config-file-option: locates a problem in the file that contains it, and gives no location otherwise", async (t) => {
  const wrong = fileWith(encrypted, { more: "    api: { port: 0 }\n" });
  await inProject(t, { "Pulumi.dev.yaml": fileWith(encrypted), "stacks/Pulumi.wrong.yaml": wrong });
  configure({ api: { port: 0 } });
  assert.throws(loadStack, /\n {2}stacks\/Pulumi\.wrong\.yaml:6:12 api\.port: /);
  configure({ api: { port: -1 } });
  assert.throws(loadStack, /: the stack config has 1 problem:\n {2}api\.port: /);
});

test("values are accepted in the types that pulumi config set --path writes", () => {
  const written = {
    name: "a",
    system: "coordinator",
    api: { port: "08080", docs: "False" },
    tasks: { retry: { backoff: "1.5" } },
    placement: { zones: [1, "1.2"], labels: { spot: true, rack: 3 } },
    resources: { limits: { cpu: "1.5" }, requests: { cpu: 1 } },
  };
  assert.deepEqual(read(JSON.stringify(written), written).args, {
    ...written,
    api: { port: 8080, docs: false },
    tasks: { retry: { backoff: 1.5 } },
    placement: { zones: ["1", "1.2"], labels: { spot: "true", rack: "3" } },
  });
});

test("the values of a key's filters keep their types", () => {
  const filter = { tenant: 42, public: true, name: "7" };
  const key = { name: "a", permissions: ["writer"], filter, write_filter: filter };
  const written = { name: "a", system: "grape", security: { auth: { enabled: true }, api_keys: [key] } };
  assert.partialDeepStrictEqual(read(JSON.stringify(written), written).args, {
    security: { apiKeys: [{ filter, writeFilter: filter }] },
  });
});

test("a value is rejected if its conversion would be a guess", () => {
  const base = { name: "a", system: "coordinator" };
  for (const [source, region] of [
    ["1.10", 1.1],
    ["1.0", 1],
    ["007", 7],
    ["True", true],
  ] as const) {
    const text = `name: a\nsystem: coordinator\nplacement: { region: ${source} }`;
    assert.throws(() => read(text, { ...base, placement: { region } }), /placement\.region/, source);
  }
  for (const backoff of ["1,5", "", "0x2", "1e999", "11.5"]) {
    const written = { ...base, tasks: { retry: { backoff } } };
    assert.throws(() => read(JSON.stringify(written), written), /backoff must be/, backoff);
  }
});

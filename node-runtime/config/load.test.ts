import assert from "node:assert/strict";
import { chmod, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { test, type TestContext } from "node:test";
import { camelCase, configChecksum, valueAt } from "@quorumkit/schema";
import { temporaryDirectory } from "../node/testing/in-process-node.ts";
import { environmentTargets } from "./environment.ts";
import { checkConfig, loadConfig } from "./load.ts";
import { ConfigError, describeLocated } from "./problems.ts";

async function writeConfigFile(t: TestContext, text: string, name = "node.yaml"): Promise<string> {
  const path = join(await temporaryDirectory(t), name);
  await writeFile(path, text);
  return path;
}

async function writeConfigFiles(t: TestContext, ...texts: string[]): Promise<string[]> {
  const directory = await temporaryDirectory(t);
  const paths = texts.map((_text, position) => join(directory, `${position + 1}.yaml`));
  await Promise.all(texts.map((text, position) => writeFile(paths[position] ?? "", text)));
  return paths;
}

async function getProblems(work: Promise<unknown>): Promise<string[]> {
  const error: unknown = await work.then(
    () => undefined,
    (reason: unknown) => reason,
  );
  assert.ok(error instanceof ConfigError);
  return error.problems.map(describeLocated);
}

const minimalConfig = "system: coordinator\nnode: { id: node-1 }\n";

test("loads a file over the defaults of its system", async (t) => {
  const file = await writeConfigFile(t, minimalConfig);
  const loaded = await loadConfig({ file });
  assert.equal(loaded.config.node.id, "node-1");
  assert.equal(loaded.checksum, configChecksum(loaded.config));
  assert.deepEqual(loaded.credentials, { adminToken: undefined, apiKeys: [] });
});

test("reports all problems at once, each with its location", async (t) => {
  const file = await writeConfigFile(
    t,
    "system: coordinator\nnode: { id: Node_1 }\napi:\n  prot: 8080\n  body_limit: 5TB\nmonitoring:\n  log_level: loud\n",
  );
  const problems = await getProblems(loadConfig({ file, environment: { PORT: "99999" } }));
  assert.equal(problems.length, 5);
  const [first] = problems.filter((problem) => problem.includes("log_level"));
  assert.ok(first?.startsWith(`${file}:7:3: monitoring.log_level: `), first);
  assert.match(first ?? "", /one of debug, info, warn, error, got "loud"/);
  assert.ok(
    problems.some((problem) =>
      problem.startsWith(`${file}:4:3: api.prot: prot is not an option of api; did you mean port?`),
    ),
  );
  assert.ok(problems.some((problem) => problem.startsWith("environment variable PORT: api.port: ")));
});

test("the environment wins over the file", async (t) => {
  const file = await writeConfigFile(t, `${minimalConfig}api: { port: 8085, host: 127.0.0.1 }\n`);
  const { config } = await checkConfig({ file, environment: { PORT: "8086" } });
  assert.equal(config.api.port, 8086);
  assert.equal(config.api.host, "127.0.0.1");
});

test("reads the credential files", async (t) => {
  const directory = await temporaryDirectory(t);
  const token = join(directory, "token");
  const keys = join(directory, "keys.yaml");
  await writeFile(token, "a-token-of-enough-characters\n");
  await writeFile(keys, "api_keys:\n  - { key: sk-prod-0123456789abcdef, name: Service, permissions: [admin] }\n");
  const file = join(directory, "node.yaml");
  await writeFile(file, `${minimalConfig}security: { admin_token_file: ${token}, api_keys_file: ${keys} }\n`);
  const { credentials } = await loadConfig({ file });
  assert.equal(credentials.adminToken, "a-token-of-enough-characters");
  assert.deepEqual(
    credentials.apiKeys.map(({ name, permissions }) => ({ name, permissions })),
    [{ name: "Service", permissions: ["admin"] }],
  );
});

test("keys in a key file may use configured roles and default roles", async (t) => {
  const directory = await temporaryDirectory(t);
  const keys = join(directory, "keys.yaml");
  const file = join(directory, "node.yaml");
  const rbac = "rbac: { roles: [{ name: writer, permissions: ['data:write'] }] }";
  await writeFile(file, `${minimalConfig}security: { api_keys_file: ${keys}, ${rbac} }\n`);
  for (const role of ["writer", "readonly"]) {
    await writeFile(keys, `- { key_hash: ${"0a".repeat(32)}, name: Service, permissions: [${role}] }\n`);
    assert.deepEqual((await loadConfig({ file })).credentials.apiKeys[0]?.permissions, [role]);
  }
  await writeFile(keys, `- { key_hash: ${"0a".repeat(32)}, name: Service, permissions: [other] }\n`);
  assert.match((await getProblems(loadConfig({ file }))).join(), /there is no role "other".* want one of writer/);
});

test("rejects invalid credential files without printing their content", async (t) => {
  const directory = await temporaryDirectory(t);
  const token = join(directory, "token");
  const keys = join(directory, "keys.yaml");
  const file = join(directory, "node.yaml");
  await writeFile(token, "short");
  await writeFile(file, `${minimalConfig}security: { admin_token_file: ${token} }\n`);
  const [tokenProblem] = await getProblems(loadConfig({ file }));
  assert.match(tokenProblem ?? "", /does not contain a valid admin token/);
  await writeFile(keys, "- key: tiny-secret\n  name: A\n  permissions: [read]\n");
  await writeFile(file, `${minimalConfig}security: { api_keys_file: ${keys} }\n`);
  const problems = await getProblems(loadConfig({ file }));
  assert.equal(problems.length, 1);
  assert.match(problems[0] ?? "", /keys\.yaml:1:3: \[0\]\.key: /);
  assert.doesNotMatch(problems.join(), /tiny-secret/);
});

test("rejects an API key with neither key nor key_hash, which only a stack generates", async (t) => {
  const entries = "[{ name: A, permissions: [read] }]";
  for (const option of [`api_keys: ${entries}`, `api_keys_file: ${await writeConfigFile(t, entries)}`]) {
    const file = await writeConfigFile(t, `${minimalConfig}security: { ${option} }\n`);
    const problems = await getProblems(loadConfig({ file }));
    assert.match(problems.join(), /\[0\]\.key: an API key requires key or key_hash: only pulumi up generates keys/);
  }
});

test("rejects unsupported settings and warns about ignored ones", async (t) => {
  const refused = await writeConfigFile(
    t,
    `${minimalConfig}security: { users: [{ username: ada, password_hash: "$2b$31$${"a".repeat(53)}" }] }\n`,
  );
  const problems = await getProblems(loadConfig({ file: refused }));
  assert.equal(problems.length, 1);
  assert.match(problems[0] ?? "", /security\.users\[0\]\.password_hash: unsupported password hash/);
  const retired = await writeConfigFile(t, `${minimalConfig}gc: { target_percentage: 50 }\n`);
  const { warnings } = await loadConfig({ file: retired });
  assert.deepEqual(
    warnings.map(({ path }) => path),
    ["gc.target_percentage"],
  );
});

test("later files override earlier ones: maps are merged, other values replaced", async (t) => {
  const [cold = "", secret = "", hot = "", environment = ""] = await writeConfigFiles(
    t,
    `${minimalConfig}api: { port: 8085, host: 127.0.0.1 }\nsecurity: { client_networks: [10.0.0.0/8, 127.0.0.1/32] }\n`,
    "{}",
    "monitoring: { log_level: debug }\nsecurity: { client_networks: [127.0.0.1/32] }\n",
    "api: { port: 8086 }\n",
  );
  const { config } = await checkConfig({ file: [cold, secret, hot, environment], environment: { PORT: "8087" } });
  assert.equal(config.api.port, 8087);
  assert.equal(config.api.host, "127.0.0.1");
  assert.equal(config.monitoring.logLevel, "debug");
  assert.deepEqual(config.security.clientNetworks, ["127.0.0.1/32"]);
  const [whole = ""] = await writeConfigFiles(
    t,
    `${minimalConfig}api: { port: 8087, host: 127.0.0.1 }\nmonitoring: { log_level: debug }\nsecurity: { client_networks: [127.0.0.1/32] }\n`,
  );
  assert.equal(configChecksum(config), configChecksum((await checkConfig({ file: whole })).config));
});

test("locates each problem in the last file that sets the option", async (t) => {
  const [first = "", second = "", third = ""] = await writeConfigFiles(
    t,
    `${minimalConfig}api: { port: 1, prot: 2 }\ncluster: { peers: [{ id: a, host: 127.0.0.1, role: none }, { id: b }] }\n`,
    "monitoring:\n  log_level: loud\napi: { body_limit: 5TB }\ncluster:\n  peers:\n    - { id: node-2 }\n",
    "monitoring:\n  # again\n  log_level: louder\napi: {}\n",
  );
  const problems = await getProblems(checkConfig({ file: [first, second, third] }));
  const getLocation = (path: string) => problems.find((each) => each.includes(`: ${path}: `))?.split(": ")[0];
  assert.equal(getLocation("monitoring.log_level"), `${third}:3:3`);
  assert.equal(getLocation("api.prot"), `${first}:3:17`);
  assert.equal(getLocation("api.body_limit"), `${second}:3:8`);
  // The second file's list replaced that of the first file, in which the peer had a host.
  assert.equal(getLocation("cluster.peers[0].host"), `${second}:6:7`);
});

test("locates a missing option in the first file that contains its parent", async (t) => {
  const [first = "", second = ""] = await writeConfigFiles(t, "system: coordinator\n", "{}");
  const [problem] = await getProblems(checkConfig({ file: [first, second] }));
  assert.match(problem ?? "", /1\.yaml:1:1: node/);
});

test("reports every file that is unreadable or not a map", async (t) => {
  const [first = "", second = "", third = ""] = await writeConfigFiles(t, minimalConfig, "[1, 2]", "a: {");
  const problems = await getProblems(checkConfig({ file: [first, second, `${second}.gone`, third] }));
  assert.ok(problems.some((problem) => problem.startsWith(`${second}: is not a map of options`)));
  assert.ok(problems.some((problem) => problem.includes("2.yaml.gone: cannot be read: no such file")));
  assert.ok(problems.some((problem) => problem.startsWith(`${third}:`)));
});

test("warns only about world-readable files that contain secrets", async (t) => {
  const secret = `${minimalConfig}security: { admin_token: the-admin-token-of-this-test }\n`;
  const getWarnings = async (text: string, mode: number) => {
    const file = await writeConfigFile(t, text);
    await chmod(file, mode);
    return (await loadConfig({ file })).warnings.map((warning) => describeLocated(warning).replaceAll(file, "FILE"));
  };
  assert.deepEqual(await getWarnings(secret, 0o644), [
    "FILE: contains secrets and is readable by every user on this host; want chmod 600 FILE",
  ]);
  assert.deepEqual(await getWarnings(secret, 0o640), []);
  assert.deepEqual(await getWarnings(minimalConfig, 0o644), []);
});

for (const [section, option, variable] of [
  ["security", "admin_token", "QUORUMKIT_ADMIN_TOKEN"],
  ["cluster", "join_token", "QUORUMKIT_JOIN_TOKEN"],
] as const) {
  test(`${variable} and ${variable}_FILE take precedence over the other form in the config file`, async (t) => {
    const configured = "c".repeat(32);
    const exported = "e".repeat(32);
    const tokenFile = await writeConfigFile(t, `${configured}\n`, "token");
    const withFile = await writeConfigFile(t, `${minimalConfig}${section}: { ${option}_file: ${tokenFile} }\n`);
    const withValue = await writeConfigFile(t, `${minimalConfig}${section}: { ${option}: ${exported} }\n`);
    const withMissingFile = await writeConfigFile(
      t,
      `${minimalConfig}${section}: { ${option}_file: ${tokenFile}.missing }\n`,
    );
    const load = async (file: string, environment: Record<string, string>) => {
      const { credentials, joinToken, checksum, warnings } = await loadConfig({ file, environment });
      const overrides = warnings.filter(({ rule }) => rule === "environment").map(({ where }) => where);
      return { token: credentials.adminToken ?? joinToken, checksum, overrides };
    };

    assert.deepEqual(await load(withFile, { [variable]: configured }), await load(withFile, {}));
    for (const file of [withFile, withMissingFile]) {
      const { token, overrides } = await load(file, { [variable]: exported });
      assert.deepEqual([token, overrides], [exported, [`environment variable ${variable}`]]);
    }
    assert.equal((await load(withValue, { [`${variable}_FILE`]: tokenFile })).token, configured);
    const both = await getProblems(load(withFile, { [variable]: exported, [`${variable}_FILE`]: tokenFile }));
    assert.match(both.join(), new RegExp(`^environment variable ${variable}_FILE: .* mutually exclusive`));
  });
}

test("every environment variable sets its option in the loaded config", async (t) => {
  const token = "a-token-that-is-long-enough-for-this-test";
  const tokenFile = await writeConfigFile(t, token, "token");
  const peer = "/dns4/node-2/tcp/4001";
  const cases: Record<string, [value: string, option: string, expected?: unknown]> = {
    AWS_ACCESS_KEY_ID: ["AKIAEXAMPLE", "backup.storage.access_key_id"],
    AWS_SECRET_ACCESS_KEY: [token, "backup.storage.secret_access_key"],
    BOOTSTRAP_PEERS: [peer, "p2p.bootstrap_peers", [peer]],
    CLUSTER_NAME: ["shop", "cluster.name"],
    DATA_DIR: ["/srv/data", "storage.data_dir"],
    DB_PATH: ["/srv/a.db", "storage.database.path"],
    GRAPE_CLUSTER_PEERS: ["node-2:9001,node-3:9002", "cluster.peers.1.port", 9002],
    GRAPE_NODE_ID: ["grape-1", "node.id"],
    HOST: ["127.0.0.2", "api.host"],
    LOG_LEVEL: ["WARNING", "monitoring.log_level", "warn"],
    MAIF_CLUSTER_NAME: ["shop", "cluster.name"],
    MAIF_NODE_ID: ["maif-1", "node.id"],
    MAIF_REPLICATION_FACTOR: ["1", "artifacts.replication_factor", 1],
    NODE_ID: ["node-7", "node.id"],
    NODE_NAME: ["seventh", "node.name"],
    PEERS: ["node-2:8080,node-3:8080", "cluster.peers.1.id", "node-3"],
    PORT: ["8086", "api.port", 8086],
    QUORUMKIT_ADMIN_TOKEN: [token, "security.admin_token"],
    QUORUMKIT_ADMIN_TOKEN_FILE: [tokenFile, "security.admin_token_file"],
    QUORUMKIT_JOIN_TOKEN: [token, "cluster.join_token"],
    QUORUMKIT_JOIN_TOKEN_FILE: [tokenFile, "cluster.join_token_file"],
    RUST_LOG: ["debug,hyper=warn", "monitoring.log_level", "debug"],
  };
  // The tests of tracing cover its variables.
  const declared = environmentTargets.flatMap(({ variables }) => variables).filter((name) => !name.startsWith("OTEL_"));
  assert.deepEqual(declared.sort(), Object.keys(cases).sort());
  const file = await writeConfigFile(t, "{ system: maif, node: { id: node-1 } }");
  for (const [variable, [value, option, expected = value]] of Object.entries(cases)) {
    const required = {
      ...(variable.startsWith("AWS_") && { AWS_ACCESS_KEY_ID: "other", AWS_SECRET_ACCESS_KEY: "other" }),
      ...(/^(?:GRAPE_CLUSTER_)?PEERS$/.test(variable) && { QUORUMKIT_JOIN_TOKEN: token }),
    };
    const { config } = await checkConfig({ file, environment: { ...required, [variable]: value } });
    assert.deepEqual(valueAt(config, option.split(".").map(camelCase)), expected, variable);
  }
});

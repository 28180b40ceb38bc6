import assert from "node:assert/strict";
import { readFile, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { test, type TestContext } from "node:test";
import { parse } from "yaml";
import { version as releaseVersion } from "@quorumkit/schema/internal/version.ts";
import { startTestNode, temporaryDirectory } from "../node/testing/in-process-node.ts";
import { main } from "./main.ts";

/** Runs the command in this process, without colours. */
async function run(...args: string[]) {
  const out: string[] = [];
  const err: string[] = [];
  const code = await main(args, {
    json: args.includes("--json"),
    out: (text) => out.push(text),
    err: (text) => err.push(text),
    style: (_format, text) => text,
  });
  return { code, out: out.join("\n"), err: err.join("\n") };
}

const base = "system: coordinator\nnode: { id: node-1 }\n";

async function files(t: TestContext, ...texts: string[]): Promise<string[]> {
  const directory = await temporaryDirectory(t);
  const paths = texts.map((_text, position) => join(directory, `node-${position + 1}.yaml`));
  await Promise.all(texts.map((text, position) => writeFile(paths[position] ?? "", text)));
  return paths;
}

test("prints help and version to stdout with exit code 0", async () => {
  const version = await run("--version");
  assert.deepEqual(version, { code: 0, out: releaseVersion, err: "" });
  const help = await run("--help");
  assert.equal(help.code, 0);
  for (const command of [
    "start",
    "validate-config",
    "check-config",
    "reload-config",
    "reset-config",
    "import-config",
    "models",
    "backends",
    "drain",
    "undrain",
  ]) {
    assert.match(help.out, new RegExp(`^  ${command} `, "m"));
    const own = await run(command, "--help");
    assert.equal(own.code, 0);
    assert.match(own.out, new RegExp(`\\$ quorumkit-node ${command} `));
  }
});

test("reports an invalid command line on stderr with exit code 2", async () => {
  for (const args of [
    ["nonsense"],
    ["start"],
    ["validate-config", "--config"],
    ["check-config", "--current", "a"],
    ["drain", "--config", "node.yaml"],
    ["models"],
    ["--nope"],
  ]) {
    const { code, out, err } = await run(...args);
    assert.equal(code, 2, args.join(" "));
    assert.equal(out, "");
    assert.match(err, /^error: /);
  }
});

test("validate-config accepts a valid file", async (t) => {
  const [file = ""] = await files(t, base);
  const human = await run("validate-config", "--config", file);
  assert.equal(human.code, 0);
  assert.match(human.out, /node-1\.yaml is valid: node node-1, system coordinator, checksum [0-9a-f]{12}$/);
  const json = JSON.parse((await run("validate-config", "--config", file, "--json")).out) as Record<string, unknown>;
  assert.deepEqual([json["ok"], json["problems"]], [true, []]);
});

test("validate-config points to import-config for another system's file, but not for a typo", async (t) => {
  const [foreign = "", typo = ""] = await files(
    t,
    "inference: { fault_tolerance: { enabled: true } }\n",
    `${base}api: { prot: 1 }\n`,
  );
  const { code, err } = await run("validate-config", "--config", foreign);
  assert.equal(code, 78);
  assert.match(err, /a config of the original ollamamax system.*quorumkit import-config --config /);
  assert.doesNotMatch((await run("validate-config", "--config", typo)).err, /import-config/);
});

test("rust-log: validate-config checks the environment like start, unless that is disabled", async (t) => {
  const [file = ""] = await files(t, `${base}api: { prot: 1 }\n`);
  const { env } = process;
  t.after(() => (process.env = env));
  process.env = { RUST_LOG: "info,hyper=warn", PORT: "http" };
  const started = await run("start", "--config", file);
  assert.equal(started.code, 78);
  assert.match(
    started.err,
    /environment variable PORT: api\.port: port must be an integer between 1 and 65535, got "http"/,
  );
  assert.equal(started.err.split("\n").length, 2);
  assert.deepEqual(await run("validate-config", "--config", file), started);
  assert.deepEqual(await run("validate-config", "--config", file, "--with-environment"), started);
  assert.doesNotMatch((await run("validate-config", "--config", file, "--without-environment")).err, /PORT/);
});

test("validate-config reports all problems with exit code 78", async (t) => {
  const [file = ""] = await files(t, `${base}api: { prot: 1 }\nmonitoring:\n  log_level: loud\n  metrics_port: 0\n`);
  const { code, out, err } = await run("validate-config", "--config", file);
  assert.equal(code, 78);
  assert.equal(out, "");
  const lines = err.split("\n");
  assert.equal(lines.length, 3);
  assert.ok(
    lines.every((line) => /^quorumkit-node: error: \/.*\/node-1\.yaml:\d+:\d+: [a-z_.]+: /.test(line)),
    err,
  );
  const json = await run("validate-config", "--config", file, "--json");
  const document = JSON.parse(json.out) as { ok: boolean; problems: { path: string; where: string; want: string }[] };
  assert.equal(document.ok, false);
  assert.deepEqual(document.problems.map(({ path }) => path).sort(), [
    "api.prot",
    "monitoring.log_level",
    "monitoring.metrics_port",
  ]);
  const missing = await run("validate-config", "--config", `${file}.gone`);
  assert.equal(missing.code, 78);
  assert.match(missing.err, /no such file/);
});

test("start exits with a retryable code if a file may appear later, but not if a file is invalid", async (t) => {
  const secured = `${base}security: { admin_token_file: TOKEN }\n`;
  const [token = "", file = ""] = await files(t, "", secured);
  await writeFile(file, secured.replace("TOKEN", token));
  const start = async (config: string) => (await run("start", "--config", config)).code;
  assert.equal(await start(file), 1);
  await writeFile(token, "short");
  assert.equal(await start(file), 78);
  await rm(token);
  assert.equal(await start(file), 1);
  assert.equal(await start(`${file}.gone`), 1);
  await writeFile(file, "system: none\n");
  assert.equal(await start(file), 78);
});

test("check-config lists the effect of each change", async (t) => {
  const [current = "", next = ""] = await files(
    t,
    base,
    `${base}api: { port: 8099 }\nmonitoring: { log_level: debug }\n`,
  );
  const { code, out } = await run("check-config", "--current", current, "--new", next);
  assert.equal(code, 0);
  assert.equal(
    out,
    [
      "rolling  api.port: 8080 -> 8099",
      'hot      monitoring.log_level: "info" -> "debug"',
      "",
      "rolling: nodes restart one at a time, the leader last",
    ].join("\n"),
  );
  const json = JSON.parse((await run("check-config", "--current", current, "--new", next, "--json")).out) as Record<
    string,
    unknown
  >;
  assert.equal(json["apply"], "rolling");
  assert.equal((await run("check-config", "--current", current, "--new", current)).out, "no changes");
});

/** Starts a node with a config file, and returns the file's content for the actual port. */
async function runningNode(t: TestContext, more = "") {
  const dataDirectory = await temporaryDirectory(t);
  const file = join(dataDirectory, "node.yaml");
  // The node listens on a free port, which is then written to the file, as in an operator's config.
  const node = await startTestNode(t, more === "" ? {} : { fault_tolerance: { retry_attempts: 7 } }, {
    dataDirectory,
    configFile: file,
  });
  const text = `${base}storage: { data_dir: ${dataDirectory} }\n${more}`;
  return { node, file, text };
}

test("reload-config reports an unreachable node", async (t) => {
  const [file = ""] = await files(t, `${base}api: { port: 1 }\n`);
  const { code, err } = await run("reload-config", "--config", file);
  assert.equal(code, 1);
  assert.match(
    err,
    /^quorumkit-node: cannot reach the node at http:\/\/127\.0\.0\.1:1: connection refused; is the node running\?$/,
  );
});

test("reload-config locates the node through the file and reports its rejection", async (t) => {
  const { node, file, text } = await runningNode(t);
  // The port in the file differs from the node's startup config, so the node rejects the reload.
  await writeFile(file, `${text}api: { port: ${node.apiPort ?? 0} }\n`);
  const refused = await run("reload-config", "--config", file);
  assert.equal(refused.code, 1);
  assert.match(refused.err, /needs a restart: api\.port \(rolling\); nothing was changed/);
});

test("reset-config writes the defaults and reports if no node applied them", async (t) => {
  const [file = ""] = await files(t, `${base}api: { port: 1 }\nfault_tolerance: { retry_attempts: 7 } # more\n`);
  const { code, out } = await run("reset-config", "--config", file, "--component", "fault-tolerance");
  assert.equal(code, 0);
  assert.match(out, /fault_tolerance\.retry_attempts: 7 -> 3/);
  assert.match(out, /the node has not reloaded it: cannot reach the node/);
  assert.match(await readFile(file, "utf8"), /retry_attempts: 3 \} # more/);
  const unknown = await run("reset-config", "--config", file, "--component", "fault");
  assert.equal(unknown.code, 2);
  const cold = await run("reset-config", "--config", file, "--component", "api");
  assert.equal(cold.code, 1);
  assert.match(cold.err, /needs a restart: api\.port \(rolling\)/);
});

test("import-config prints a stack file and how each key was converted", async (t) => {
  const [file = ""] = await files(
    t,
    'node: { id: "node-1", region: "us-west-2" }\nconsensus: { algorithm: "raft", election_timeout: "5s", heartbeat_interval: "1s" }\n' +
      "monitoring: { metrics_port: 9090, log_level: info }\n",
  );
  const { code, out, err } = await run("import-config", "--config", file, "--format", "ollamamax", "--name", "models");
  assert.equal(code, 0);
  assert.deepEqual(parse(out), {
    config: {
      "quorumkit:cluster": {
        name: "models",
        system: "ollamamax",
        placement: { region: "us-west-2" },
        consensus: { algorithm: "raft", election_timeout: "5s", heartbeat_interval: "1s" },
        monitoring: { metrics_port: 9090, log_level: "info" },
      },
    },
  });
  assert.match(
    err,
    /^quorumkit-node: dropped: node\.id: .* \(docs\/reference\/import-messages\.md: import\.node-identity\)$/m,
  );
});

test("import-config rejects an invalid file with the reason and prints no stack file", async (t) => {
  const [file = ""] = await files(t, "consensus: { election_timeout: 1s, heartbeat_interval: 1s }\napi: { prot: 1 }\n");
  const { code, out, err } = await run("import-config", "--config", file, "--format", "ollamamax");
  assert.equal(code, 78);
  assert.equal(out, "");
  assert.match(err, /api\.prot: .*did you mean/);
  assert.match(err, /must be at least 5x/);
});

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { chownSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, relative } from "node:path";
import { afterEach, beforeEach, describe, test } from "node:test";
import { parse } from "yaml";
import { run as runQuorumkit } from "./program.ts";

const day = 86_400_000;
const start = Date.parse("2026-01-01T00:00:00Z");
const adminPassword = "a-password-for-grafana";

let folder: string;
let output: string;

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), "quorumkit-compose-"));
  output = join(folder, "out");
  writeStack("test", {});
});

afterEach(() => {
  rmSync(folder, { recursive: true, force: true });
});

/** The parts of the spec that these tests vary. */
interface Spec {
  name?: string;
  members?: number;
  more?: readonly string[];
}

function writeStack(stack: string, { name = "orders", members = 3, more = [] }: Spec): void {
  const lines = [
    "config:",
    "  quorumkit:cluster:",
    `    name: ${name}`,
    "    system: coordinator",
    `    members: ${members}`,
  ];
  const target = ["    target:", "      kind: compose"];
  writeFileSync(join(folder, `Pulumi.${stack}.yaml`), [...lines, ...target, ...more, ""].join("\n"));
}

/** Runs the command in this process. */
async function run(...args: string[]): Promise<{ code: number; out: string; errors: string }> {
  return runAt(start, ...args);
}

async function runAt(now: number, ...args: string[]) {
  let out = "";
  let errors = "";
  const code = await runQuorumkit(["compose-file", ...args], {
    directory: folder,
    print: (text) => (out += text),
    printError: (text) => (errors += text),
    now: () => now,
  });
  return { code, out, errors };
}

const defaultArgs = () => ["--stack", "test", "--output", output];

/** Returns the contents of every file under a directory, by path. */
function readTree(directory: string): Record<string, string> {
  const files = readdirSync(directory, { recursive: true, withFileTypes: true }).filter((entry) => entry.isFile());
  const paths = files.map((entry) => join(entry.parentPath, entry.name)).sort();
  return Object.fromEntries(paths.map((path) => [relative(directory, path), readFileSync(path, "utf8")]));
}

function exists(path: string): boolean {
  return statSync(path, { throwIfNoEntry: false }) !== undefined;
}

/** Returns the permission bits of a path under the output directory. */
function getMode(path: string): number {
  return statSync(join(output, path)).mode & 0o777;
}

describe("a first run", () => {
  test("writes the compose file and everything that it mounts", async () => {
    const { code, out, errors } = await run(...defaultArgs());
    assert.equal(errors, "");
    assert.equal(code, 0);
    const files = readTree(output);
    const { name, services } = parse(files["compose.yaml"] ?? "") as {
      name: string;
      services: Record<string, { volumes?: { type: string; source: string }[] }>;
    };
    assert.equal(name, "orders");
    for (const node of ["orders-1", "orders-2", "orders-3"]) {
      assert.ok(node in services, node);
      const inside = `secrets/${node}/etc/quorumkit`;
      const { node: config, cluster } = parse(files[`${inside}/node.yaml`] ?? "") as {
        node: { id: string };
        cluster: { join_token_file: string };
      };
      assert.equal(config.id, node);
      assert.equal(cluster.join_token_file, "/etc/quorumkit/join-token");
      assert.match(files[`${inside}/join-token`] ?? "", /^[A-Za-z0-9]{48}$/);
      assert.match(files[`${inside}/node.key`] ?? "", /^-----BEGIN PRIVATE KEY-----/);
    }
    const mounted = Object.values(services).flatMap(({ volumes = [] }) =>
      volumes.filter(({ type }) => type === "bind"),
    );
    for (const { source } of mounted.filter((mount) => mount.source.startsWith("./"))) {
      assert.ok(exists(join(output, source)), source);
    }
    assert.match(out, /^Wrote \d+ files to \/.*\/out:\n {2}compose\.yaml\n/);
    assert.match(out, /\nStart:\n {2}docker compose --file \/.*\/out\/compose\.yaml up --detach --wait\n/);
  });

  test("exposes no secret on the terminal or in the compose file", async () => {
    writeStack("test", { more: ["    observability:", `      grafana: { admin_password: ${adminPassword} }`] });
    const { out, errors } = await run(...defaultArgs());
    const files = readTree(output);
    const secrets = [adminPassword, files["materials/join-token"]?.trim() ?? "", "PRIVATE KEY"];
    for (const secret of secrets) {
      assert.notEqual(secret, "");
      for (const text of [out, errors, files["compose.yaml"] ?? "", files[".quorumkit.json"] ?? ""]) {
        assert.ok(!text.includes(secret));
      }
    }
    assert.ok(Object.values(files).some((text) => text.includes(adminPassword)));
  });

  test("address-with-query: a receiver's full URL appears only in Alertmanager's secret file", async () => {
    const url = "https://ada:pass@alert_hub.example.com/incoming?token=6f9c3a52&team=$a%20b";
    writeStack("test", {
      more: [`    observability: { alertmanager: { receivers: [{ name: on-call, url: "${url}" }] } }`],
    });
    const { code, out, errors } = await run(...defaultArgs());
    assert.deepEqual([code, errors, out.includes("6f9c3a52")], [0, "", false]);
    const [[path, text] = ["", ""], ...others] = Object.entries(readTree(output)).filter(([, each]) =>
      each.includes("6f9c3a52"),
    );
    assert.match(path, /^secrets\/[^/]*alertmanager\//);
    assert.deepEqual(others, []);
    const { receivers } = parse(text) as { receivers: { webhook_configs?: { url: string }[] }[] };
    assert.deepEqual(
      receivers.flatMap(({ webhook_configs: hooks = [] }) => hooks.map((hook) => hook.url)),
      [url],
    );
  });

  test("cores-as-number: a numeric CPU limit becomes the quota of the node's container", async () => {
    writeStack("test", { more: ["    resources: { limits: { cpu: 0.25 } }"] });
    assert.equal((await run(...defaultArgs())).code, 0);
    const { services } = parse(readTree(output)["compose.yaml"] ?? "") as {
      services: Record<string, { cpu_quota: number; cpu_period: number }>;
    };
    assert.equal(Number(services["orders-1"]?.cpu_quota) / Number(services["orders-1"]?.cpu_period), 0.25);
  });

  test("keeps secrets private, and other files readable by container users", async () => {
    await run(...defaultArgs());
    assert.equal(getMode("compose.yaml"), 0o644);
    assert.equal(getMode("secrets"), 0o700);
    assert.equal(getMode("materials"), 0o700);
    for (const path of Object.keys(readTree(output))) {
      const mode = path.startsWith("config/") || path === "compose.yaml" ? 0o644 : 0o600;
      // Only root can chown a file to the user that reads it.
      const shared = process.getuid?.() !== 0 && path.startsWith("secrets/");
      assert.equal(getMode(path), shared ? 0o644 : mode, path);
      if (process.getuid?.() === 0 && path.startsWith("secrets/orders-1/")) {
        assert.equal(statSync(join(output, path)).uid, 10_001, path);
      }
    }
  });

  test("reports a key on this host that the container's user cannot read", async () => {
    const [cert, key] = ["fullchain.pem", "privkey.pem"].map((name) => join(folder, name)) as [string, string];
    writeFileSync(cert, "", { mode: 0o644 });
    writeFileSync(key, "", { mode: 0o600 });
    const tls = `{ enabled: true, cert_file: ${cert}, key_file: ${key} }`;
    writeStack("test", { more: ["    load_balancer:", `      tls: ${tls}`] });
    const { out } = await run(...defaultArgs());
    assert.deepEqual(out.match(/^ {2}\S+ must be readable.*$/gm), [
      `  ${key} must be readable by UID 10001, but is not on this host`,
    ]);
  });

  test("can be repeated after an interruption", async () => {
    await run(...defaultArgs());
    const files = readTree(output);
    rmSync(join(output, "compose.yaml"));
    rmSync(join(output, "secrets"), { recursive: true });
    assert.equal((await run(...defaultArgs())).code, 0);
    assert.deepEqual(readTree(output), files);
  });

  test("reports the result as JSON", async () => {
    const { out } = await run(...defaultArgs(), "--json");
    const report = JSON.parse(out) as {
      directory: string;
      main: string;
      files: { path: string; secret: boolean }[];
      commands: { start: string; update: string[]; stop: string };
    };
    assert.equal(report.directory, output);
    assert.equal(report.main, "compose.yaml");
    const written = Object.keys(readTree(output)).filter((path) => !/^(?:materials\/|\.)/.test(path));
    assert.deepEqual(report.files.map(({ path }) => path).sort(), written.sort());
    assert.equal(report.commands.update.length, 4);
    assert.equal(report.commands.stop, `docker compose --file ${output}/compose.yaml down`);
  });

  test("quotes a directory with a space for the shell", async () => {
    output = join(folder, "an 'odd' name");
    const { out } = await run(...defaultArgs());
    assert.ok(out.includes(`--file '${folder}/an '\\''odd'\\'' name/compose.yaml' up`), out);
  });
});

describe("a later run", () => {
  test("changes nothing if the spec is unchanged", async () => {
    await run(...defaultArgs());
    const files = readTree(output);
    const { code, out } = await runAt(start + 100 * day, ...defaultArgs());
    assert.equal(code, 0);
    assert.deepEqual(readTree(output), files);
    assert.doesNotMatch(out, /Notes:/);
  });

  test("keeps the token, the CA and the certificates, and adds certificates for new nodes", async () => {
    await run(...defaultArgs());
    const before = readTree(output);
    writeStack("test", { members: 5 });
    const { out } = await runAt(start + day, ...defaultArgs());
    const files = readTree(output);
    assert.match(out, /Notes:\n {2}issues a certificate for orders-4\n {2}issues a certificate for orders-5\n/);
    for (const name of ["join-token", "node.crt", "node.key", "ca.crt"]) {
      const path = `secrets/orders-1/etc/quorumkit/${name}`;
      assert.equal(files[path], before[path], name);
    }
    assert.equal(
      files["secrets/orders-5/etc/quorumkit/join-token"],
      before["secrets/orders-1/etc/quorumkit/join-token"],
    );
    assert.notEqual(files["secrets/orders-5/etc/quorumkit/node.key"], undefined);
  });

  test("removes obsolete files, but only those that it wrote", async () => {
    writeStack("test", { members: 5 });
    await run(...defaultArgs());
    writeFileSync(join(output, "compose.override.yaml"), "services: {}\n");
    writeStack("test", { members: 3 });
    await run(...defaultArgs());
    assert.deepEqual(
      readdirSync(join(output, "secrets")).filter((name) => name.startsWith("orders-")),
      ["orders-1", "orders-2", "orders-3"],
    );
    assert.ok(exists(join(output, "compose.override.yaml")));
  });

  test("renews certificates that expire soon", async () => {
    await run(...defaultArgs());
    const before = readTree(output);
    const { out } = await runAt(start + 340 * day, ...defaultArgs());
    const files = readTree(output);
    assert.match(out, /issues a certificate for orders-1: its current certificate expires on 2027-01-01/);
    assert.notEqual(
      files["secrets/orders-1/etc/quorumkit/node.crt"],
      before["secrets/orders-1/etc/quorumkit/node.crt"],
    );
    assert.equal(
      files["secrets/orders-1/etc/quorumkit/join-token"],
      before["secrets/orders-1/etc/quorumkit/join-token"],
    );
  });

  test("fails on corrupted materials and names the file", async () => {
    for (const [name, pattern] of [
      ["join-token", /materials\/join-token does not contain a secret: restore the file/],
      ["certificates.json", /cannot read \S*materials\/certificates\.json: restore it/],
    ] as const) {
      await run(...defaultArgs());
      const files = readTree(output);
      writeFileSync(join(output, "materials", name), "");
      const { code, errors } = await run(...defaultArgs());
      assert.equal(code, 1);
      assert.match(errors, pattern);
      writeFileSync(join(output, "materials", name), files[`materials/${name}`] ?? "");
      assert.deepEqual(readTree(output), files);
    }
  });
});

describe("a foreign output path is left untouched", () => {
  async function expectRejected(pattern: RegExp, ...args: string[]): Promise<void> {
    const before = exists(output) && statSync(output).isDirectory() ? readTree(output) : undefined;
    const { code, out, errors } = await run(...defaultArgs(), ...args);
    assert.equal(code, 1);
    assert.equal(out, "");
    assert.match(errors, pattern);
    if (before !== undefined) assert.deepEqual(readTree(output), before);
  }

  test("a directory with other files", async () => {
    mkdirSync(output);
    writeFileSync(join(output, "notes.txt"), "mine");
    await expectRejected(/out contains files that this command did not write: use an empty or new directory/);
    writeFileSync(join(output, ".quorumkit.json"), '{"cluster":"orders","kind":"compose","files":["../notes.txt"]}');
    await expectRejected(/out contains files that this command did not write/);
  });

  test("a directory of a different cluster or kind", async () => {
    await run(...defaultArgs());
    await expectRejected(
      /out contains the compose files of cluster orders, not the swarm files of cluster orders/,
      "--swarm",
    );
    writeStack("test", { name: "bills" });
    await expectRejected(/out contains the compose files of cluster orders, not the compose files of cluster bills/);
  });

  test("a file", async () => {
    writeFileSync(output, "mine");
    await expectRejected(/out is a file, not a directory/);
    assert.equal(readFileSync(output, "utf8"), "mine");
  });
});

describe("an invalid stack file", () => {
  async function expectRejected(lines: readonly string[]): Promise<string[]> {
    writeStack("test", { more: lines });
    const { code, out, errors } = await run(...defaultArgs());
    assert.equal(code, 1);
    assert.equal(out, "");
    assert.equal(exists(output), false);
    return errors.trimEnd().split("\n");
  }

  test("gets all problems reported at once, each with its location", async () => {
    const [title, ...problems] = await expectRejected(["    api: { port: 0 }", "    storage: { data_dirs: /x }"]);
    assert.equal(title, "compose-file: Pulumi.test.yaml has 2 problems:");
    assert.match(problems[0] ?? "", /^ {2}Pulumi\.test\.yaml:8:12 api\.port: port must be between 1 and 65535, got 0/);
    assert.match(problems[1] ?? "", /^ {2}Pulumi\.test\.yaml:9:16 storage\.data_dirs: .*did you mean data_dir\?/);
  });

  test("gets target-specific errors reported", async () => {
    const [, problem] = await expectRejected(["    gateways: 1"]);
    assert.match(problem ?? "", /Pulumi\.test\.yaml:8:5 gateways: gateways must be 0 if target\.kind is compose/);
  });

  test("is rejected with a suggested fix if an encrypted value needs Pulumi", async () => {
    assert.deepEqual(await expectRejected(["    security:", "      admin_token:", "        secure: v1:abc:def"]), [
      "compose-file: Pulumi.test.yaml cannot be read without Pulumi:",
      "  Pulumi.test.yaml:9:7 security.admin_token is encrypted (secure: …), and only Pulumi can decrypt it",
      "Fix: put the value in a file if it has a file option (such as security.admin_token_file), or write " +
        "the plaintext value into a separate stack file that only you can read.",
    ]);
  });

  test("gets the location of a YAML syntax error reported", async () => {
    const [title, problem] = await expectRejected(["    api: { port: 1"]);
    assert.equal(title, "compose-file: Pulumi.test.yaml is not valid YAML:");
    assert.match(problem ?? "", /^ {2}Pulumi\.test\.yaml:\d+:\d+ /);
  });

  test("is rejected if it is for a different target", async () => {
    const path = join(folder, "Pulumi.test.yaml");
    writeFileSync(path, readFileSync(path, "utf8").replace("kind: compose", "kind: local-cluster"));
    const { code, errors } = await run(...defaultArgs());
    assert.equal(code, 1);
    assert.match(errors, /Pulumi\.test\.yaml:7:7 target\.kind: .*must be compose/);
    assert.equal(exists(output), false);
  });

  test("is reported if it has no cluster or does not exist", async () => {
    writeFileSync(join(folder, "Pulumi.test.yaml"), "config: {}\n");
    assert.match((await run(...defaultArgs())).errors, /quorumkit:cluster is required/);
    const { code, errors } = await run("--stack", "nobody", "--output", output);
    assert.equal(code, 1);
    assert.match(errors, /Pulumi\.nobody\.yaml does not exist/);
  });

  test("is rejected if Swarm cannot support it", async () => {
    const path = join(folder, "Pulumi.test.yaml");
    writeFileSync(
      path,
      readFileSync(path, "utf8").replace(
        "kind: compose",
        "kind: compose\n      compose: { publish_address: 10.0.0.5 }",
      ),
    );
    const { code, errors } = await run(...defaultArgs(), "--swarm");
    assert.equal(code, 1);
    assert.match(
      errors,
      /Pulumi\.test\.yaml:8:18 target\.compose\.publish_address: .* Swarm cannot publish on a specific address/,
    );
    assert.equal(exists(output), false);
  });
});

test("gets a warning that Pulumi resource overrides are ignored", async () => {
  const path = join(folder, "Pulumi.test.yaml");
  writeFileSync(path, `${readFileSync(path, "utf8")}  quorumkit:overrides: { network: { merge: {} } }\n`);
  const { code, errors } = await run(...defaultArgs());
  assert.equal(code, 0);
  assert.match(
    errors,
    /warning: Pulumi\.test\.yaml: quorumkit:overrides applies only to Pulumi resources and is ignored in the Compose file/,
  );
});

test("--swarm writes a stack, and lists the required labels and the unpublished ports", async () => {
  const { code, out } = await run(...defaultArgs(), "--swarm");
  assert.equal(code, 0);
  const files = readTree(output);
  assert.ok("stack.yaml" in files && !("compose.yaml" in files));
  assert.ok(out.includes("  docker node update --label-add quorumkit.orders.orders-1=true MACHINE\n"));
  assert.ok(
    out.includes(
      "  port 8080 of orders-1 is not published: Swarm cannot publish a port on the loopback address only\n",
    ),
  );
  assert.ok(out.includes(`  docker stack deploy --compose-file ${output}/stack.yaml orders\n`));
  assert.equal(getMode("secrets/orders-1/etc/quorumkit/join-token"), 0o600);
  assert.equal(statSync(join(output, "secrets/orders-1/etc/quorumkit/join-token")).uid, process.getuid?.());
  const again = await run(...defaultArgs(), "--swarm");
  assert.equal(again.code, 0);
  assert.deepEqual(readTree(output), files);
});

describe("the command line", () => {
  test("a usage error exits with 2 and explains the problem", async () => {
    for (const [args, pattern] of [
      [[], /required option '--output <directory>' not specified/],
      [
        ["--stack", "../x", "--output", output],
        /'--stack <stack>' argument '\.\.\/x' is invalid\. It must be a valid stack name/,
      ],
      [["--stack", "test", "--output", ""], /It must be a directory/],
      [["--stack", "test", "--output", output, "--swarmed"], /unknown option '--swarmed'/],
      [["--stack", "test", "--output", output, "more"], /too many arguments/],
    ] as const) {
      const { code, out, errors } = await run(...args);
      assert.equal(code, 2, args.join(" "));
      assert.equal(out, "");
      assert.match(errors, pattern);
      assert.match(errors, /--help/);
    }
    assert.equal(exists(output), false);
  });

  test("--help needs no other options", async () => {
    const { code, out } = await run("--help");
    assert.equal(code, 0);
    for (const option of ["--stack", "--output", "--swarm", "--json", "--help"])
      assert.ok(out.includes(option), option);
  });

  test("a non-root user gets files that containers can read, in a private directory", () => {
    const root = process.getuid?.() === 0;
    const nobody = 65_534;
    if (root) chownSync(folder, nobody, nobody);
    // The other user may be unable to read the checkout, so a first run loads all modules before the process drops root.
    const program = `
      import { run } from ${JSON.stringify(new URL("program.ts", import.meta.url))};
      const terminal = { directory: process.cwd(), print() {}, printError: console.error, now: Date.now };
      await run(["compose-file", "--stack", "test", "--output", "first-run"], terminal);
      if (process.getuid() === 0) {
        process.setgroups([]);
        process.setgid(${nobody});
        process.setuid(${nobody});
      }
      process.exitCode = await run(${JSON.stringify(["compose-file", ...defaultArgs()])}, terminal);`;
    const { status, stderr } = spawnSync(process.execPath, ["--input-type=module", "--eval", program], {
      encoding: "utf8",
      cwd: folder,
    });
    assert.equal(stderr, "");
    assert.equal(status, 0);
    assert.equal(statSync(join(output, "materials/join-token")).uid, root ? nobody : process.getuid?.());
    assert.equal(getMode("secrets"), 0o700);
    assert.equal(getMode("secrets/orders-1/etc/quorumkit/node.yaml"), 0o644);
    assert.equal(getMode("materials/join-token"), 0o600);
  });
});

describe("the file is parsed as Pulumi parses it", () => {
  test("merge-key: merged values are applied", async () => {
    const resources = '{ requests: &small { cpu: "1", memory: 3Gi }, limits: { <<: *small, cpu: "2" } }';
    writeStack("test", { more: [`    resources: ${resources}`] });
    assert.equal((await run(...defaultArgs())).code, 0);
    const merged = readTree(output);
    writeStack("test", { more: [`    resources: ${resources.replace("<<: *small", "memory: 3Gi")}`] });
    assert.equal((await run(...defaultArgs())).code, 0);
    assert.deepEqual(readTree(output), merged);
  });

  test("key-without-project-name: the key belongs to the project, and its errors have line numbers", async () => {
    const stack = (members: string) => {
      const cluster = `    name: orders\n    system: coordinator\n    members: ${members}\n    target: { kind: compose }`;
      writeFileSync(join(folder, "Pulumi.test.yaml"), `config:\n  cluster:\n${cluster}\n`);
    };
    writeFileSync(join(folder, "Pulumi.yaml"), "name: quorumkit\nruntime: nodejs\n");
    stack("3");
    assert.equal((await run(...defaultArgs())).code, 0);
    stack("many");
    assert.match((await run(...defaultArgs())).errors, /Pulumi\.test\.yaml:5:5 members: /);
    writeFileSync(join(folder, "Pulumi.yaml"), "name: shop\nruntime: nodejs\n");
    assert.match(
      (await run(...defaultArgs())).errors,
      /quorumkit:cluster is required \(shop:cluster is a different key/,
    );
  });

  test("parses a number with a leading 0 as octal, with a warning", async () => {
    writeStack("test", { more: ["    api: { port: 07001 }"] });
    const { code, errors } = await run(...defaultArgs());
    assert.equal(code, 0);
    assert.match(
      errors,
      /Pulumi\.test\.yaml:8:12 api\.port: Pulumi parses a number .* as octal, so this value is 3585/,
    );
  });
});

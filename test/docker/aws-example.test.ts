/** Follows examples/aws-production with the package, up to the preview of a region, which checks for Docker. AWS is a stub. */
import assert from "node:assert/strict";
import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { createStubAccount } from "../support/stand-ins/aws/account.ts";
import { tryRun } from "../support/command.ts";
import { provideDocker } from "../support/docker.ts";
import { createConsumerProject, packKit } from "../support/packed-kit.ts";
import { ensureTools, root } from "../support/toolchain.ts";

test("aws-production: after the global stack, a region needs no configuration", async (t) => {
  const docker = await provideDocker();
  t.after(docker.stop);
  const project = await createConsumerProject(join(root, "examples", "aws-production"));
  t.after(project.remove);
  await project.run("npm", "install", "--no-audit", "--no-fund", "--prefer-offline", await packKit());
  await project.run("npx", "tsc", "--noEmit", "--project", ".");
  const { pluginFolders } = await ensureTools({ needs: ["kubernetes"] });
  const base = { ...project.env, PATH: [project.env["PATH"], ...pluginFolders].join(":") };
  const account = await createStubAccount(join(project.directory, "aws"), base);
  for (const name of Object.keys(project.env).filter((key) => key.startsWith("AWS_"))) project.env[name] = undefined;
  Object.assign(project.env, account.env, { DOCKER_HOST: docker.host });

  const file = join(project.directory, "orders.yaml");
  const spec = (await readFile(file, "utf8"))
    .replaceAll("example.com", "kit.home.arpa")
    // Without the option, the stack would ask AWS for this host's address.
    .replaceAll("platform: eks\n", "$&      eks: { api_networks: [203.0.113.0/24] }\n");
  await writeFile(file, spec);
  assert.match(
    await project.run("npx", "quorumkit", "start", "--stack", "global"),
    /nameServers\s*: \[\s+\[0\]: "ns\.example\.net"/,
  );
  const created = (await account.listOperations()).map(({ kind }) => kind);
  assert.deepEqual(
    ["Vpc", "VpcPeeringConnection", "Bucket", "NatGateway"].map((kind) => created.filter((one) => one === kind).length),
    [3, 3, 6, 0],
  );

  await project.run("pulumi", "stack", "init", "us-west");
  for (const [name, value, message] of [
    ["DOCKER_HOST", `unix://${project.directory}/no-docker.sock`, /start Docker: systemctl start docker/],
    ["AWS_STUB_VCPUS", "5", /aws service-quotas request-service-quota-increase --region us-west-2/],
  ] as const) {
    const options = { cwd: project.directory, env: { ...project.env, [name]: value } };
    const rejected = await tryRun("npx", ["quorumkit", "start", "--stack", "us-west"], options);
    assert.equal(rejected.code, 1);
    assert.match(rejected.stdout, message);
    assert.equal((await account.listOperations()).length, created.length);
  }
  const { code, stdout, stderr } = await project.pulumi("preview", "--stack", "us-west");
  assert.equal(code, 0, stdout + stderr);
  for (const kind of [
    "eks:Cluster",
    "PodIdentityAssociation",
    "PushedImages",
    "acm:CertificateValidation",
    "StorageClass",
    "StatefulSet",
    "route53:Record",
  ]) {
    assert.match(stdout, new RegExp(`${kind} orders\\S* create`));
  }

  await t.test("a pull request without AWS credentials gets a verdict from the stack files", async () => {
    await writeFile(join(project.directory, ".gitignore"), "node_modules\naws\n");
    await project.run(
      "sh",
      "-c",
      "git init -q && git add -A && git -c user.name=test -c user.email=test@localhost commit -qm Test",
    );
    await writeFile(file, `${spec}monitoring: { log_level: debug }\n`);
    const none = join(project.directory, "none");
    const env = { ...project.env, AWS_CONFIG_FILE: none, AWS_SHARED_CREDENTIALS_FILE: none };
    const args = [
      "quorumkit",
      "preview",
      "--since",
      "HEAD",
      "--stack",
      "us-west",
      "global",
      "--fail-on",
      "deletes-data",
    ];
    const preview = await tryRun("npx", args, { cwd: project.directory, env });
    assert.equal(preview.code, 0, preview.stdout + preview.stderr);
    assert.match(preview.stdout, /us-west: no restart[^]*no access to the AWS account[^]*monitoring\.log_level/);
  });

  await t.test("destroy keeps the buckets with their settings and key, and the stack deploys again", async () => {
    await writeFile(file, spec.replaceAll("eks: { ", "$&deletion_protection: false, "));
    const pulumi = (...args: string[]) => project.run("pulumi", ...args, "--stack", "global");
    const readSecret = () => pulumi("stack", "output", "regionsSecret", "--show-secrets");
    const secret = await readSecret();
    await pulumi("up", "--yes", "--skip-preview");
    await pulumi("destroy", "--yes", "--skip-preview", "--exclude-protected");
    const deleted = (await account.listOperations()).filter(({ operation }) => operation === "delete");
    assert.equal(deleted.filter(({ kind }) => kind === "Vpc").length, 3);
    assert.deepEqual(
      deleted.filter(({ kind, name }) => /^Bucket(?!Replication)/.test(kind) || name.includes("backup-secret")),
      [],
    );
    await pulumi("up", "--yes", "--skip-preview");
    assert.equal(await readSecret(), secret);
  });

  await t.test("with default providers disabled, explicit ones replace nothing", async () => {
    const program = join(project.directory, "index.ts");
    const header = `import * as aws from "@pulumi/aws";
import { Provider } from "quorumkit";
const providers = { aws: new aws.Provider("aws", { region: "us-west-2" }), quorumkit: new Provider("kit") };
`;
    await writeFile(
      program,
      header + (await readFile(program, "utf8")).replaceAll('"orders", spec', "$&, { providers }"),
    );
    for (const stack of ["global", "us-west"]) {
      await project.run(
        "pulumi",
        "config",
        "set",
        "--stack",
        stack,
        "--path",
        "pulumi:disable-default-providers[0]",
        "*",
      );
      assert.doesNotMatch(await project.run("pulumi", "preview", "--stack", stack), /to replace/);
    }
  });
});

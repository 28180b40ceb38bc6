/** A running cluster moves from an earlier release to this checkout by the commands of docs/upgrading.md and docs/restore.md. */
import assert from "node:assert/strict";
import { createHash, randomBytes } from "node:crypto";
import { copyFile, rm, writeFile } from "node:fs/promises";
import { basename, dirname, join } from "node:path";
import { test } from "node:test";
import { stringify } from "yaml";
import { signalProcess, waitForExit } from "../../components/provider/process/process-table.ts";
import manifest from "../../package.json" with { type: "json" };
import { findCommands } from "../support/markdown.ts";
import { type ConsumerProject, createConsumerProject, packKit } from "../support/packed-kit.ts";
import { freePortBlock } from "../support/ports.ts";
import { findNodesUnder } from "../support/pulumi-project.ts";
import { until } from "../support/until.ts";
import { type S3Server, startS3Server } from "../support/versitygw.ts";
import { ApiClient, assertNothingLost, Load, type Task } from "./clients.ts";
import { ensureReleasedPackage } from "./released-package.ts";
import { observeRestarts } from "./restarts.ts";

const oldRelease = { commit: "75ab182f87d3fc1bae2c52bf8af963eafb62a8a8", version: "0.1.0" };

const projectFiles = {
  "package.json": JSON.stringify({
    name: "orders",
    type: "module",
    dependencies: { "@pulumi/pulumi": manifest.devDependencies["@pulumi/pulumi"] },
  }),
  "Pulumi.yaml": "name: orders\nmain: index.ts\nruntime: { name: nodejs, options: { typescript: false } }\n",
  "index.ts": `
import { loadStack, LocalCluster } from "quorumkit";

export const { addresses, adminToken, backupPassword, caCertificate } = new LocalCluster("cluster", loadStack());
`,
};

interface Outputs {
  addresses: string[];
  adminToken: string;
  backupPassword: string;
  caCertificate: string;
}

interface Backup {
  id: string;
  kind: "full" | "delta";
  version: string;
  to_revision: number;
}

test(`upgrade from ${oldRelease.commit.slice(0, 7)} under load`, async (t) => {
  const oldPackage = await ensureReleasedPackage(oldRelease.commit);
  const newPackage = await packKit();
  await using cleanup = new AsyncDisposableStack();
  const s3 = cleanup.adopt(await startS3Server(), (server) => server.stop());
  await s3.createBucket("acme-backups");
  const project = cleanup.adopt(await createConsumerProject(projectFiles), ({ remove }) => remove());
  cleanup.defer(() => stopNodes(project));
  Object.assign(project.env, {
    AWS_EC2_METADATA_DISABLED: "true",
    PULUMI_SKIP_CONFIRMATIONS: "true",
    npm_config_audit: "false",
    npm_config_prefer_offline: "true",
  });
  const shell = (commands: string) => project.run("sh", "-ec", `exec 2>&1\n${commands}`);
  const readJson = async <Result>(command: string) => JSON.parse(await project.run("sh", "-c", command)) as Result;
  const readOutputs = () => readJson<Outputs>("pulumi stack output --stack prod --json --show-secrets");
  const readResources = async () => {
    type State = { deployment: { resources: { urn: string; id?: string }[] } };
    const { resources } = (await readJson<State>("pulumi stack export")).deployment;
    // Pulumi names a default provider after its version.
    return resources.filter(({ urn }) => !urn.includes("pulumi:providers:")).map(({ urn, id }) => `${urn} ${id}`);
  };

  const apiKey = randomBytes(32).toString("hex");
  const stackFile = createStackFile(await freePortBlock(6, 10, 3), s3, apiKey);
  const writeStack = () => writeFile(join(project.directory, "Pulumi.prod.yaml"), stackFile);

  await writeStack();
  await project.run("npm", "install", oldPackage);
  await shell("pulumi stack init prod\npulumi up --skip-preview");
  await shell(findCommands("restore", "backupPassword >"));
  const outputs = await readOutputs();
  const resources = await readResources();
  const { addresses, caCertificate, adminToken } = outputs;
  const api = new ApiClient(addresses, caCertificate, apiKey);
  const admin = new ApiClient(addresses, caCertificate, adminToken);
  const reconnect = async () => {
    const current = await readOutputs();
    return new ApiClient(current.addresses, current.caCertificate, apiKey);
  };
  const assertVersion = async (expected: string) => {
    for (const member of api.perMember()) {
      assert.equal(parseRelease(await member.request("GET", "version")), expected);
    }
  };
  /** Writes a marker key, and waits until the given release has stored it in an incremental backup. */
  const backUpMarker = async (key: string, version: string) => {
    await until(`release ${version} has taken a full backup`, 180_000, async () =>
      (await listBackups(admin)).find((backup) => backup.kind === "full" && parseRelease(backup) === version),
    );
    const revision = await api.put(key, true);
    await until(`release ${version} has backed up ${key}`, 180_000, async () =>
      (await listBackups(admin)).find(
        (backup) => backup.kind === "delta" && parseRelease(backup) === version && backup.to_revision >= revision,
      ),
    );
    return revision;
  };
  await assertVersion(oldRelease.version);

  const load = cleanup.adopt(new Load(api), (running) => running.stop());
  const longTask = { type: "long", payload: {}, idempotency_key: "long" };
  await api.request("POST", "tasks", longTask);
  const [claimed] = await api.claim("long");
  assert.ok(claimed);
  await load.waitForProgress();
  const configFile = join(stateDirectory(project), "quorumkit/orders/prod/cluster/orders-1/node.yaml");
  // The old release's commands trust a generated certificate only if its CA is configured for the API.
  const caConfig = { api: { tls: { ca_file: join(dirname(configFile), "ca.crt") } } };
  await writeFile(join(project.directory, "ca.yaml"), stringify(caConfig));
  await shell(findCommands("upgrading", "backup-data --config").replace("node.yaml", `${configFile} --config ca.yaml`));
  await load.waitForProgress();
  const beforeUpgrade = structuredClone(load.acknowledged);
  const oldRevision = await backUpMarker("before-upgrade", oldRelease.version);
  await api.put("after-restore-point", true);

  await copyFile(newPackage, join(project.directory, basename(newPackage)));
  const restarts = await observeRestarts(api, load, async () => {
    await shell(findCommands("upgrading", "npm install").replace(/quorumkit-\S+\.tgz/, basename(newPackage)));
    const printed = await shell(findCommands("upgrading", "pulumi preview --diff"));
    for (const secret of [adminToken, outputs.backupPassword]) assert.ok(!printed.includes(secret), "a secret leaked");
  });
  await load.waitForProgress();
  await load.stop();
  t.diagnostic(`acknowledged writes, submissions and completions: ${load.count().join(", ")}`);

  await t.test("no resource is replaced or deleted, and the outputs keep their values", async () => {
    const [update] = await readJson<{ resourceChanges: object }[]>("pulumi stack history --json");
    const operations = Object.keys(update?.resourceChanges ?? {});
    assert.deepEqual(operations.filter((operation) => operation !== "create").sort(), ["same", "update"]);
    const upgraded = await readResources();
    assert.deepEqual(
      resources.filter((resource) => !upgraded.includes(resource)),
      [],
    );
    assert.deepEqual(await readOutputs(), outputs);
  });

  await t.test("the members restart one at a time with the new version, and no client stalls", async () => {
    t.diagnostic(JSON.stringify(restarts));
    assert.deepEqual(restarts.map(({ address }) => address).sort(), addresses.toSorted());
    for (const { address, overlaps, progress } of restarts) {
      assert.deepEqual(overlaps, [], `${address} stopped before another member was ready`);
      assert.ok(
        progress?.every((count) => count > 0),
        `a client stalled while ${address} restarted`,
      );
    }
    assert.deepEqual(load.errors, []);
    await assertVersion(manifest.version);
  });

  await t.test("every acknowledged write and task survives", async () => {
    await assertNothingLost(api, load.acknowledged);
  });

  await t.test("the credentials, a claim and an idempotency key of the old release stay valid", async () => {
    await admin.request("GET", "cluster/members");
    await assert.rejects(new ApiClient(addresses, caCertificate, "wrong").request("GET", "kv"), /GET kv: 401/);
    assert.equal((await api.request<Task>("POST", "tasks", longTask)).id, claimed.id);
    await api.complete(claimed, "done");
    load.acknowledged.results.set(claimed.id, "done");
  });

  await t.test("the node's commands reach it over TLS", async () => {
    await shell(`npx quorumkit node reload-config --config ${configFile}`);
  });

  await t.test("a second preview shows no changes and no warnings", async () => {
    assert.doesNotMatch(await shell("pulumi preview --expect-no-changes"), /warning/i);
  });

  await t.test("after a total loss, the same bucket restores the latest state", async () => {
    await backUpMarker("after-upgrade", manifest.version);
    const expectedKeys = await assertNothingLost(api, load.acknowledged);
    await stopNodes(project);
    await rm(stateDirectory(project), { recursive: true });
    await rm(join(project.directory, "..", "backend", ".pulumi"), { recursive: true });
    await writeStack();
    await shell(findCommands("restore", "pulumi stack init prod"));
    assert.deepEqual(await assertNothingLost(await reconnect(), load.acknowledged), expectedKeys);
  });

  await t.test("a restore in place returns to the full and incremental backups of the old release", async () => {
    const commands = findCommands("restore", "quorumkit-node recover restart");
    await shell(commands.replace(/--at \S+/, `--revision ${oldRevision}`));
    const keys = await assertNothingLost(await reconnect(), beforeUpgrade);
    assert.ok(keys.includes("before-upgrade") && !keys.includes("after-restore-point"));
  });
});

function createStackFile(port: number, s3: S3Server, apiKey: string): string {
  const keyHash = createHash("sha256").update(apiKey).digest("hex");
  const cluster = {
    name: "orders",
    system: "coordinator",
    members: 3,
    target: { kind: "local-cluster", local_cluster: { port_step: 10, start_timeout: "3m" } },
    api: { port, tls_port: port + 1, tls: { enabled: true } },
    monitoring: { metrics_port: port + 2 },
    p2p: { listen_addr: `/ip4/127.0.0.1/tcp/${port + 3}` },
    consensus: { client_port: port + 4, peer_port: port + 5 },
    // One claim has to outlast the upgrade.
    tasks: { heartbeat_timeout: "30m" },
    security: {
      auth: { enabled: true },
      api_keys: [{ name: "shop", key_hash: keyHash, permissions: ["data:read", "data:write"] }],
    },
    backup: {
      enabled: true,
      delta: { interval: "5s" },
      storage: {
        type: "s3",
        bucket: "acme-backups",
        endpoint: s3.url,
        region: "us-east-1",
        access_key_id: s3.owner.accessKeyId,
        secret_access_key: s3.owner.secretAccessKey,
      },
    },
  };
  return stringify({ config: { "quorumkit:cluster": cluster } });
}

/** Removes the build's hash, as in `0.1.0+9c7888b0`. */
function parseRelease({ version }: { version: string }): string {
  return version.replace(/\+.*/, "");
}

async function listBackups(admin: ApiClient): Promise<Backup[]> {
  return (await admin.request<{ backups: Backup[] }>("GET", "backups?limit=400")).backups;
}

function stateDirectory({ env }: ConsumerProject): string {
  return env["XDG_STATE_HOME"] ?? assert.fail("the project has no state directory");
}

/** Stops the project's nodes, each of which stops its etcd. */
async function stopNodes(project: ConsumerProject): Promise<void> {
  const nodes = await findNodesUnder(stateDirectory(project));
  for (const node of nodes) await signalProcess(node, "SIGTERM");
  for (const node of nodes) assert.ok(await waitForExit(node, 120_000), `process ${node.pid} did not stop`);
}

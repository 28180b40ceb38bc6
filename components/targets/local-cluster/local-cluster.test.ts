import assert from "node:assert/strict";
import { homedir } from "node:os";
import { afterEach, beforeEach, describe, test } from "node:test";
import * as pulumi from "@pulumi/pulumi";
import { recordResources, resolveOutput, type RegisteredResource } from "../../../test/engine/mocks.ts";
import type { LocalClusterArgs } from "./spec.ts";
import { LocalCluster } from "./local-cluster.ts";

/** Pulumi's signature of a secret in serialized inputs. */
const secretSignature = "4dabf18193072939515e22adb298388d";
const adminToken = "t".repeat(40);
const home = `${homedir()}/.local/state/quorumkit/project/stack/orders`;

let resources: RegisteredResource[];

afterEach(() => pulumi.runtime.disconnect());

beforeEach(async () => {
  // Outside Pulumi, the state directory would be that of the user who runs the tests.
  delete process.env["XDG_STATE_HOME"];
  resources = await recordResources();
});

const args: LocalClusterArgs = {
  name: "orders",
  system: "coordinator",
  members: 3,
  target: { kind: "local-cluster" },
};

/** Waits until all children are registered. */
async function registered({ nodes, ...cluster }: LocalCluster): Promise<[string, string][]> {
  const { token, backupPassword, certificates, processes, identityConfirmation } = nodes;
  const children = [
    token,
    backupPassword,
    ...(certificates === undefined ? [] : [certificates]),
    ...processes,
    identityConfirmation,
  ];
  await Promise.all([cluster, ...children].map((resource) => resolveOutput(resource.urn)));
  return resources.map(({ type, name }): [string, string] => [type, name]).toSorted();
}

/** Waits for the first component's pending output registrations, then starts a new recording. */
async function restartRecording(): Promise<void> {
  await pulumi.runtime.disconnect();
  resources = await recordResources();
}

function getInputs(name: string): Record<string, unknown> {
  const found = resources.filter((resource) => resource.name === name);
  assert.equal(found.length, 1, name);
  return found[0]?.inputs ?? {};
}

function isSecret(value: unknown): boolean {
  return typeof value === "object" && value !== null && secretSignature in value;
}

function getConfig(number: number): Record<string, Record<string, unknown>> {
  return getInputs(`orders-process-${number}`)["config"] as Record<string, Record<string, unknown>>;
}

describe("three members", () => {
  test("have twelve child resources", async () => {
    const cluster = new LocalCluster("orders", args);
    assert.deepEqual(await registered(cluster), [
      ["quorumkit:cluster:ClusterIdentity", "orders-identity"],
      ["quorumkit:cluster:ClusterMembers", "orders-members"],
      ["quorumkit:cluster:IdentityConfirmation", "orders-identity-confirmation"],
      ["quorumkit:cluster:LeaderLast", "orders-leader"],
      ["quorumkit:host:ClusterPlace", "orders-place"],
      ["quorumkit:host:NodeProcess", "orders-process-1"],
      ["quorumkit:host:NodeProcess", "orders-process-2"],
      ["quorumkit:host:NodeProcess", "orders-process-3"],
      ["quorumkit:local-cluster:LocalCluster", "orders"],
      ["quorumkit:security:ClusterCertificates", "orders-certificates"],
      ["quorumkit:security:RandomToken", "orders-admin-token"],
      ["quorumkit:security:RandomToken", "orders-backup-password"],
      ["quorumkit:security:RandomToken", "orders-token"],
    ]);
    assert.deepEqual(getInputs("orders"), args);
    for (const child of [...cluster.nodes.processes, cluster.nodes.members]) {
      assert.match(await resolveOutput(child.urn), /::quorumkit:local-cluster:LocalCluster\$/);
    }
  });

  test("are started one at a time", async () => {
    await registered(new LocalCluster("orders", args));
    const order = resources.map(({ name }) => name).filter((name) => /process|members/.test(name));
    assert.deepEqual(order, ["orders-process-1", "orders-process-2", "orders-process-3", "orders-members"]);
  });

  test("have the timeouts, port step and data retention of the spec", async () => {
    const localCluster = { startTimeout: "41s", stopTimeout: "42s", keepData: false, portStep: 20 };
    await registered(new LocalCluster("orders", { ...args, target: { kind: "local-cluster", localCluster } }));
    assert.partialDeepStrictEqual(getInputs("orders-process-2"), {
      startTimeout: "41s",
      stopTimeout: "42s",
      keepData: false,
      config: { api: { port: 8100 } },
    });
    assert.equal(getInputs("orders-members")["readyTimeout"], "41s");
  });

  test("have their own directories, ports, join token and certificates", async () => {
    await registered(new LocalCluster("orders", args));
    const { config, files, ...inputs } = getInputs("orders-process-2");
    assert.deepEqual(inputs, {
      configFile: `${home}/orders-2/node.yaml`,
      startTimeout: "60s",
      stopTimeout: "30s",
      keepData: true,
    });
    assert.ok(isSecret(files));
    assert.deepEqual((files as { value: unknown }).value, {
      "join-token": "the-token",
      "admin-token": "the-token",
      "ca.crt": "the-authority",
      "node.crt": "certificate of orders-2",
      "node.key": "key of orders-2",
    });
    const { node, cluster, api, monitoring, consensus, p2p, storage } = config as ReturnType<typeof getConfig>;
    assert.deepEqual(node, { id: "orders-2", address: "127.0.0.1", role: "member", labels: {} });
    assert.deepEqual(
      [api?.["port"], monitoring?.["metrics_port"], consensus?.["client_port"], consensus?.["peer_port"]],
      [8090, 9100, 2389, 2390],
    );
    assert.equal(p2p?.["listen_addr"], "/ip4/127.0.0.1/tcp/4011");
    assert.equal(storage?.["data_dir"], `${home}/orders-2/data`);
    assert.equal(cluster?.["join_token_file"], `${home}/orders-2/join-token`);
    const { enabled, cert_file, key_file, ca_file } = p2p["tls"] as Record<string, unknown>;
    assert.deepEqual(
      [enabled, cert_file, key_file, ca_file],
      [true, ...["node.crt", "node.key", "ca.crt"].map((name) => `${home}/orders-2/${name}`)],
    );
    assert.deepEqual(
      (cluster["peers"] as Record<string, unknown>[]).map(({ id, host, port, client_port }) => [
        id,
        host,
        port,
        client_port,
      ]),
      [
        ["orders-1", "127.0.0.1", 8080, 2379],
        ["orders-3", "127.0.0.1", 8100, 2399],
      ],
    );
  });

  test("get certificates for all their host names", async () => {
    await registered(new LocalCluster("orders", args));
    assert.deepEqual(getInputs("orders-certificates"), {
      clusterName: "orders",
      nodes: [1, 2, 3].map((number) => ({
        id: `orders-${number}`,
        hosts: ["127.0.0.1", "::1", "localhost", `orders-${number}`],
      })),
    });
  });

  test("are waited for with the checksums of their configs", async () => {
    const cluster = new LocalCluster("orders", args);
    await registered(cluster);
    const { joinToken, ...inputs } = getInputs("orders-members");
    assert.ok(isSecret(joinToken));
    const checksums = await resolveOutput(cluster.configChecksums);
    assert.equal(new Set(checksums).size, 3);
    assert.deepEqual(inputs, {
      cluster: "orders",
      nodes: [8080, 8090, 8100].map((port, index) => ({
        id: `orders-${index + 1}`,
        address: `http://127.0.0.1:${port}`,
        checksum: checksums[index],
      })),
      readyTimeout: "60s",
    });
  });

  test("have outputs for clients", async () => {
    const cluster = new LocalCluster("orders", { ...args, api: { port: 9000 } });
    const addresses = [9000, 9010, 9020].map((port) => `http://127.0.0.1:${port}`);
    assert.deepEqual(await resolveOutput(cluster.addresses), addresses);
    assert.equal(await resolveOutput(cluster.address), addresses[0]);
    assert.deepEqual(
      await resolveOutput(cluster.statusPages),
      addresses.map((address) => `${address}/`),
    );
    assert.deepEqual(
      await resolveOutput(cluster.metricsAddresses),
      [9090, 9100, 9110].map((port) => `http://127.0.0.1:${port}/metrics`),
    );
    assert.equal(await resolveOutput(cluster.tryIt), "curl -sS http://127.0.0.1:9000/api/health");
    assert.deepEqual(await resolveOutput(cluster.nodeIds), ["orders-1", "orders-2", "orders-3"]);
    assert.equal(await pulumi.isSecret(cluster.addresses), false);
  });
});

test("adding two members changes only the peers in the other configs", async () => {
  await registered(new LocalCluster("orders", args));
  const before = [1, 2, 3].map(getConfig);
  await restartRecording();
  await registered(new LocalCluster("orders", { ...args, members: 5 }));
  for (const [index, { cluster: clusterBefore, ...rest }] of before.entries()) {
    const { cluster, ...now } = getConfig(index + 1);
    assert.deepEqual(now, rest);
    assert.deepEqual({ ...cluster, peers: [] }, { ...clusterBefore, peers: [] });
    assert.equal((cluster?.["peers"] as unknown[]).length, 4);
  }
});

test("each node runs its model server as a child process on its own port", async () => {
  const models = { ...args, system: "ollamamax", modelServers: { placement: "beside" } } as const;
  const children = await registered(new LocalCluster("orders", models));
  assert.equal(children.length, 14);
  assert.deepEqual(
    [1, 2, 3].map((number) => {
      const { inference } = getConfig(number);
      return [inference?.["model_server"], inference?.["backends"]];
    }),
    [11_434, 11_444, 11_454].map((port) => [
      { managed: true, port, start_timeout: "60s", environment: {} },
      [{ name: "local", url: `http://127.0.0.1:${port}`, weight: 1, max_concurrent: 2 }],
    ]),
  );
});

test("a single member uses SQLite and needs no join token", async () => {
  await registered(new LocalCluster("orders", { ...args, members: 1 }));
  assert.deepEqual((getInputs("orders-process-1")["files"] as { value: unknown }).value, {
    "admin-token": "the-token",
  });
  assert.equal(getConfig(1)["cluster"]?.["join_token_file"], undefined);
});

test("a single member on etcd is ready to scale to three", async () => {
  await registered(new LocalCluster("orders", { ...args, members: 1, consensus: { engine: "etcd" } }));
  assert.equal(getConfig(1)["cluster"]?.["join_token_file"], `${home}/orders-1/join-token`);
  assert.equal((getConfig(1)["p2p"]?.["tls"] as Record<string, unknown>)["enabled"], true);
});

test("stores data in the chosen location, with a directory per node", async () => {
  await registered(new LocalCluster("orders", { ...args, storage: { dataDir: "/srv/orders" } }));
  assert.equal(getConfig(3)["storage"]?.["data_dir"], "/srv/orders/orders-3");
});

test("uses user-provided certificates and issues none", async () => {
  const tls = { enabled: true, certFile: "/etc/a.crt", keyFile: "/etc/a.key", caFile: "/etc/ca.crt" };
  const cluster = new LocalCluster("orders", { ...args, p2p: { tls } });
  assert.equal((await registered(cluster)).length, 12);
  assert.equal(cluster.nodes.certificates, undefined);
  assert.deepEqual((getInputs("orders-process-1")["files"] as { value: unknown }).value, {
    "join-token": "the-token",
    "admin-token": "the-token",
  });
  assert.equal((getConfig(1)["p2p"]?.["tls"] as Record<string, unknown>)["cert_file"], "/etc/a.crt");
});

test("passes secrets separately from the plain config", async () => {
  await registered(new LocalCluster("orders", { ...args, security: { adminToken: pulumi.secret(adminToken) } }));
  const { config, secretConfig } = getInputs("orders-process-1");
  assert.ok(!isSecret(config));
  assert.ok(isSecret(secretConfig));
  assert.ok(!JSON.stringify(config).includes(adminToken));
});

test("overrides apply to every node", async () => {
  const overrides = { process: { merge: { startTimeout: "90s" } } };
  await registered(new LocalCluster("orders", { ...args, overrides }));
  for (const number of [1, 2, 3]) assert.equal(getInputs(`orders-process-${number}`)["startTimeout"], "90s");
});

test("encrypts backups with a generated password and stores them in one shared folder", async () => {
  const cluster = new LocalCluster("orders", { ...args, backup: { enabled: true } });
  await registered(cluster);
  for (const number of [1, 2, 3]) {
    const { files } = getInputs(`orders-process-${number}`);
    assert.ok(isSecret(files));
    assert.equal((files as { value: Record<string, string> }).value["backup-password"], "the-token");
    const { password_file, path } = getConfig(number)["backup"]?.["storage"] as Record<string, unknown>;
    assert.deepEqual([password_file, path], [`${home}/orders-${number}/backup-password`, `${home}/backups`]);
  }
  assert.equal(await resolveOutput(cluster.backupPassword), "the-token");
  await restartRecording();
  const storage = { passwordFile: "/etc/orders/password", path: "/mnt/backups" };
  const own = new LocalCluster("orders", { ...args, backup: { enabled: true, storage } });
  await registered(own);
  assert.equal(await resolveOutput(own.backupPassword), undefined);
  const { password_file, path } = getConfig(2)["backup"]?.["storage"] as Record<string, unknown>;
  assert.deepEqual([password_file, path], [storage.passwordFile, storage.path]);
});

describe("problems", () => {
  const assertRejected = (changes: Partial<LocalClusterArgs>, message: RegExp) => {
    assert.throws(
      () => new LocalCluster("orders", { ...args, ...changes }),
      (error) => {
        assert.ok(pulumi.InputPropertiesError.isInstance(error));
        assert.match(error.message, message);
        return true;
      },
    );
    assert.deepEqual(
      resources.filter(({ type }) => type !== "quorumkit:local-cluster:LocalCluster"),
      [],
    );
  };

  test("two members", () => {
    assertRejected({ members: 2 }, /members: 2 members tolerate no more failures than 1,/);
  });

  test("reports gateways and an external etcd together", () => {
    const consensus = { mode: "external" as const, endpoints: ["http://127.0.0.1:2379"] };
    assertRejected(
      { gateways: 1, consensus },
      /has 2 problems:\n {2}gateways: gateways must be 0 if target\.kind is local-cluster, got 1.*\n {2}consensus\.mode: consensus\.mode must be managed/,
    );
  });

  test("reports conflicting ports with both options and nodes", () => {
    assertRejected(
      { target: { kind: "local-cluster", localCluster: { portStep: 1 } } },
      /with a port_step of 1, consensus\.client_port of orders-2 is port 2380, which conflicts with consensus\.peer_port of orders-1; want a different port_step/,
    );
    assertRejected(
      { api: { port: 9080 } },
      /api\.port of orders-2 is port 9090, which conflicts with monitoring\.metrics_port of orders-1/,
    );
  });

  test("a model server port that conflicts with another port", () => {
    assertRejected(
      { system: "ollamamax", modelServers: { placement: "beside" }, inference: { modelServer: { port: 8090 } } },
      /inference\.model_server\.port of orders-1/,
    );
  });

  test("ports that are shifted out of range", () => {
    assertRejected(
      { api: { port: 65_530 } },
      /api\.port: port must be between 1 and 65535, got 65540 \(node orders-2\)/,
    );
  });

  test("one file for several nodes", () => {
    assertRejected(
      { p2p: { identityFile: "/etc/p2p.key" } },
      /p2p\.identityFile: p2p\.identity_file is a single path, which all 3 nodes on this host would share/,
    );
  });

  test("overrides of unknown children", () => {
    assertRejected({ overrides: { proces: {} } as LocalClusterArgs["overrides"] & object }, /did you mean process\?/);
  });
});

import assert from "node:assert/strict";
import { test } from "node:test";
import * as pulumi from "@pulumi/pulumi";
import { readClusterArgs } from "@quorumkit/schema";
import { recordResources } from "../test/engine/mocks.ts";
import * as aws from "./aws/index.ts";
import * as kit from "./index.ts";
import { getRejection } from "./aws/testing/pulumi-mocks.ts";
import { structuralArgs } from "./plan/args/plain.ts";

type Path = readonly string[];

/** Returns a copy with the value at a path changed. Creates missing parents. */
function updateAt(value: unknown, [key, ...rest]: Path, change: (old: unknown) => unknown): unknown {
  if (key === undefined) return change(value);
  const copy = (Array.isArray(value) ? [...(value as unknown[])] : { ...(value as object) }) as Record<string, unknown>;
  copy[key] = updateAt(copy[key], rest, change);
  return copy;
}

/** Returns the paths and all their ancestors, parents first. */
function withAncestors(paths: readonly string[]): Path[] {
  const ways = paths.flatMap((path) => path.split(".").map((_, end, keys) => keys.slice(0, end + 1).join(".")));
  return [[], ...[...new Set(ways)].map((path) => path.split("."))];
}

const later = { Output: (value: unknown) => pulumi.output(value), promise: (value: unknown) => Promise.resolve(value) };
const cluster = (kind: string, members = 3) => ({ name: "orders", system: "coordinator", members, target: { kind } });
const role = "arn:aws:iam::111122223333:role/deploy";
const everywhere = ["name", "system", "preset", "size", "members", "gateways", "target.kind"];

const components: Record<string, { make: (args: never) => unknown; args: object; child: string; plain: string[] }> = {
  SingleNode: {
    make: (args) => new kit.SingleNode("orders", args),
    args: cluster("single-node", 1),
    child: "process",
    plain: [...everywhere, "target.singleNode.runOn", "target.singleNode.keepData", ...structuralArgs["single-node"]],
  },
  LocalCluster: {
    make: (args) => new kit.LocalCluster("orders", args),
    args: cluster("local-cluster"),
    child: "process",
    plain: [...everywhere, ...structuralArgs["local-cluster"]],
  },
  ComposeCluster: {
    make: (args) => new kit.ComposeCluster("orders", args),
    args: cluster("compose"),
    child: "token",
    plain: [...everywhere, ...structuralArgs.compose],
  },
  KubernetesCluster: {
    make: (args) => new kit.KubernetesCluster("orders", args),
    args: cluster("kubernetes"),
    child: "nodes",
    plain: [...everywhere, ...structuralArgs.kubernetes, "target.kubernetes.namespace", "discovered.operator"],
  },
  joinRegions: {
    make: (args) => aws.joinRegions("orders", args),
    args: { ...cluster("kubernetes"), regions: { list: [{ name: "west" }] } },
    child: "zone",
    plain: [...structuralArgs.global, "regions.list.0.name"],
  },
  BackupBucket: {
    make: (args) => new aws.BackupBucket("orders", args),
    args: { bucket: "orders", region: "us-west-2", prefix: "a", writer: { namespace: "a", serviceAccount: "a" } },
    child: "bucket",
    plain: ["bucket", "region", "prefix", "lockDays", "copy.bucket", "copy.region", "writer"],
  },
  EksCluster: {
    make: (args) => new aws.EksCluster("orders", args),
    args: {
      name: "prod",
      region: "us-west-2",
      network: "10.1.0.0/16",
      publicAccessCidrs: ["192.0.2.0/24"],
      zones: ["us-west-2a", "us-west-2b", "us-west-2c"],
      access: { deployRoleArn: role, emergencyRoleArn: `${role}-2` },
    },
    child: "cluster",
    plain: ["name", "region", "zones.0", "network", "access", "publicAccessCidrs", "machinesPerZone"],
  },
  RegionRecords: {
    make: (args) => new aws.RegionRecords("orders", args),
    args: { host: "a.example.com", mode: "standby", regions: [{ name: "west" }] },
    child: "zone",
    plain: ["host", "mode", "ttl", "regions.0.name", "regions.0.endpoint", "regions.0.region"],
  },
};

for (const [title, { make, args, child, plain }] of Object.entries(components)) {
  test(`members-as-output: ${title} reports each arg that must be plain but is not, and creates no resources`, async () => {
    const given = { ...args, overrides: { [child]: { patch: [{ op: "add", path: "/a", value: 1 }] } } };
    const patch = `overrides.${child}.patch.0`;
    for (const path of withAncestors([...plain, `${patch}.op`, `${patch}.path`])) {
      for (const [form, delay] of Object.entries(later)) {
        const lines = await getRejection(() => make(updateAt(given, path, delay) as never));
        const name = path.join(".") || "args";
        assert.equal(lines.length, 1, `${form} for ${name}: ${lines.join("\n")}`);
        assert.ok(lines[0]?.startsWith(`${name}: `), `${form} for ${name}: ${lines[0]}`);
        assert.match(lines[0] ?? "", /must be a plain value/);
      }
    }
  });
}

test("members-as-output: reports all such args at once", async () => {
  const args = { ...cluster("local-cluster"), members: pulumi.output(3), name: Promise.resolve("orders") };
  const lines = await getRejection(() => new kit.LocalCluster("orders", args as never));
  assert.deepEqual(
    lines.map((line) => line.split(":")[0]),
    ["name", "members"],
  );
});

test("members-as-output: planning functions report an Output in their input", async () => {
  const spec = { ...readClusterArgs(cluster("compose")).value, members: pulumi.output(3) };
  const names = Object.keys(kit).filter((name) => /^(?:plan|discover)|(?:Service|Config)$/.test(name));
  assert.equal(names.length, 14);
  for (const name of names) {
    const lines = await getRejection(() => (kit[name as keyof typeof kit] as (given: unknown) => unknown)(spec));
    assert.match(lines.join("\n"), /^members: .*must be a plain value/, name);
  }
});

const own = { enabled: true, certFile: "/etc/a.crt", keyFile: "/etc/a.key", caFile: "/etc/ca.crt" };
const rich = {
  api: { port: 8081 },
  backup: { enabled: true, storage: { type: "s3", bucket: "backups" } },
  loadBalancer: { tls: { ...own, certFile: "/etc/b.crt" } },
  observability: { alertmanager: { watchdogUrl: "https://example.com/ping" } },
  p2p: { tls: own },
  security: { adminToken: "t".repeat(40) },
};

for (const title of ["LocalCluster", "ComposeCluster", "KubernetesCluster"]) {
  test(`${title} creates the same resources from non-structural Outputs as from their values`, async () => {
    const { make, args } = components[title] ?? assert.fail();
    const given = { ...args, ...rich, ...(title === "KubernetesCluster" ? { p2p: {}, loadBalancer: {} } : {}) };
    const getResourceNames = async (each: unknown) => {
      const resources = await recordResources();
      make(each as never);
      await pulumi.runtime.disconnect();
      return resources.map(({ name }) => name).toSorted();
    };
    const paths = [
      "api",
      "backup.storage.bucket",
      "loadBalancer.tls",
      "p2p.tls.caFile",
      "security.adminToken",
      "observability.alertmanager.watchdogUrl",
    ];
    const late = paths.reduce((all: unknown, path) => updateAt(all, path.split("."), later.Output), given);
    assert.deepEqual(await getResourceNames(late), await getResourceNames(given));
  });
}

test("members-as-output: KubernetesCluster reports an Output that has no placeholder, and does not report its value as missing", async () => {
  const consensus = { heartbeatInterval: "10s", electionTimeout: pulumi.output("50s") };
  const lines = await getRejection(
    () => new kit.KubernetesCluster("orders", { ...cluster("kubernetes"), consensus } as never),
  );
  assert.match(lines.join("\n"), /^consensus\.electionTimeout: .*must be a plain value/);
});

test("detects structural args under their snake_case names too", async () => {
  const createArgs = (runOn: unknown) =>
    ({ ...cluster("single-node", 1), target: { single_node: { run_on: runOn } } }) as never;
  const [line] = await getRejection(() => new kit.SingleNode("orders", createArgs(pulumi.output("container"))));
  assert.match(line ?? "", /^target\.singleNode\.runOn: /);
  await recordResources();
  assert.ok(new kit.SingleNode("orders", createArgs("container")).nodes.container);
  await pulumi.runtime.disconnect();
});

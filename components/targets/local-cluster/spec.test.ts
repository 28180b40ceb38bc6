import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { listChanges, nodeConfigSchema, readNodeConfig, strongestApply, toWire } from "@quorumkit/schema";
import fc from "fast-check";
import { targetOptions } from "../../plan/derive.ts";
import { joinSecrets } from "../../plan/secrets.ts";
import { planSingleNode } from "../single-node/spec.ts";
import { planLocalCluster, type LocalClusterPlan } from "./spec.ts";

function createPlan(args: Record<string, unknown>): LocalClusterPlan {
  const { value, errors } = planLocalCluster({ name: "orders", system: "coordinator", ...args }, "/state");
  assert.deepEqual(errors, []);
  assert.ok(value);
  return value;
}

/** Varies the options that planning reads. Ports leave space for the offsets. */
const specs = fc.record(
  {
    api: fc.record({ port: fc.integer({ min: 10_000, max: 14_999 }) }),
    monitoring: fc.record({
      metricsPort: fc.integer({ min: 30_000, max: 34_999 }),
      logLevel: fc.constantFrom("debug", "info", "warn", "error"),
    }),
    preset: fc.constantFrom("development", "staging", "production", "high-availability"),
    security: fc.record({ adminToken: fc.stringMatching(/^[A-Za-z0-9]{40}$/), auth: fc.constant({ enabled: true }) }),
  },
  { requiredKeys: ["api", "monitoring", "security"] },
);

const steps = fc.integer({ min: 2, max: 100 });

function tryPlan(spec: Record<string, unknown>, members: number, portStep: number): LocalClusterPlan | undefined {
  const target = { kind: "local-cluster", localCluster: { portStep } };
  return planLocalCluster({ name: "orders", system: "coordinator", ...spec, members, target }, "/state").value;
}

test("a single member has the same config as a SingleNode, except for the declared options", () => {
  fc.assert(
    fc.property(specs, (spec) => {
      const single = planSingleNode({ name: "orders", system: "coordinator", ...spec }, "/elsewhere").value?.node
        .config;
      const member = tryPlan(spec, 1, 10)?.plan.nodes[0]?.config;
      assert.ok(single && member);
      const changed = listChanges(nodeConfigSchema, single, member).map(({ path }) => path);
      const backups = single.backup.enabled ? ["backup.storage.password_file", "backup.storage.path"] : [];
      assert.deepEqual(changed.toSorted(), [...backups, "storage.data_dir"]);
      const declared = new Set<string>(targetOptions);
      assert.ok(changed.every((path) => declared.has(path)));
    }),
  );
});

describe("members of one cluster", () => {
  const identity = new Set(["node.id", "node.zone", "node.rack"]);
  const declared = (path: string) =>
    identity.has(path) ||
    targetOptions.some((option) => path === option || path.startsWith(`${option}.`) || path.startsWith(`${option}[`));

  test("differ only in the declared options and their identity, and every port differs by the step", () => {
    fc.assert(
      fc.property(specs, steps, fc.constantFrom(3, 5, 7), (spec, step, members) => {
        const nodes = tryPlan(spec, members, step)?.plan.nodes ?? [];
        const [first, ...others] = nodes;
        fc.pre(first !== undefined);
        for (const [index, other] of others.entries()) {
          const changed: string[] = listChanges(nodeConfigSchema, first.config, other.config).map(({ path }) => path);
          assert.deepEqual(
            changed.filter((path) => !declared(path)),
            [],
          );
          assert.deepEqual(
            other.endpoints.map(({ option, port }) => [option, port]),
            first.endpoints.map(({ option, port }) => [option, port + (index + 1) * step]),
          );
        }
      }),
    );
  });

  test("never share a port, and list each other's actual addresses as peers", () => {
    fc.assert(
      fc.property(specs, steps, fc.constantFrom(3, 5, 7), (spec, step, members) => {
        const nodes = tryPlan(spec, members, step)?.plan.nodes ?? [];
        const ports = nodes.flatMap(({ endpoints }) => endpoints.map(({ port }) => port));
        assert.equal(new Set(ports).size, ports.length);
        for (const { config } of nodes) {
          for (const peer of config.cluster.peers) {
            const there = nodes.find(({ id }) => id === peer.id)?.config;
            assert.ok(there);
            assert.deepEqual(
              [peer.host, peer.port, peer.clientPort, peer.peerPort],
              [
                there.node.address,
                there.api.port,
                there.consensus.clientPort ?? 2379,
                there.consensus.peerPort ?? 2380,
              ],
            );
          }
        }
      }),
    );
  });

  test("parse back the planned config", () => {
    fc.assert(
      fc.property(specs, steps, (spec, step) => {
        for (const { config, content } of tryPlan(spec, 3, step)?.plan.nodes ?? []) {
          const { value, errors } = readNodeConfig(joinSecrets(content));
          assert.deepEqual(errors, []);
          assert.deepEqual(toWire(nodeConfigSchema, value), toWire(nodeConfigSchema, config));
        }
      }),
    );
  });

  test("reload without restarting if members are added or removed", () => {
    fc.assert(
      fc.property(specs, fc.constantFrom([3, 5], [5, 3], [5, 7], [7, 3]), (spec, [from = 3, to = 3]) => {
        const before = tryPlan(spec, from, 10)?.plan.nodes ?? [];
        const after = tryPlan(spec, to, 10)?.plan.nodes ?? [];
        for (const node of before) {
          const same = after.find(({ id }) => id === node.id);
          if (same === undefined) continue;
          assert.equal(strongestApply(listChanges(nodeConfigSchema, node.config, same.config)), "hot");
          assert.equal(node.coldChecksum, same.coldChecksum);
        }
      }),
    );
  });
});

test("nodes on one host get their own directories below recovery.dir", () => {
  const args = { name: "orders", system: "coordinator", members: 3, target: { kind: "local-cluster" } };
  const { value } = planLocalCluster({ ...args, recovery: { dir: "/srv/recovery" } }, "/srv/orders");
  assert.deepEqual(
    value?.plan.nodes.map(({ config }) => config.recovery.dir),
    ["/srv/recovery/orders-1", "/srv/recovery/orders-2", "/srv/recovery/orders-3"],
  );
});

test("advertises a wildcard address to peers as loopback", () => {
  const security = { adminToken: "t".repeat(40), auth: { enabled: true } };
  const { plan } = createPlan({ members: 3, api: { host: "0.0.0.0" }, security });
  assert.deepEqual(
    plan.nodes.map(({ config }) => config.node.address),
    ["127.0.0.1", "127.0.0.1", "127.0.0.1"],
  );
});

test("ignores an optional directory that members would share, with a warning", () => {
  const args = { name: "files", system: "maif", members: 3, artifacts: { storage: { directory: "/srv/blocks" } } };
  const { value, warnings } = planLocalCluster(args, "/state");
  assert.ok(value?.plan.nodes.every(({ config }) => config.artifacts.storage.directory === undefined));
  assert.deepEqual(
    warnings.map(({ path, rule }) => `${path} ${rule}`),
    ["artifacts.storage.directory directory-is-usable"],
  );
});

import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { nodeConfigSchema, readClusterSpec, toWire } from "@quorumkit/schema";
import { commonLabels, type PodComponent } from "../../plan/kubernetes-names.ts";
import { splitSecrets, type WireMap } from "../../plan/secrets.ts";
import { listWritableDirectories } from "../../provider/unit/inputs.ts";
import { planCompose } from "../../targets/compose/spec.ts";
import { listFlows } from "../../targets/kubernetes/addons/flows.ts";
import { planPolicies } from "../../targets/kubernetes/addons/network-policies.ts";
import { type Endpoint, findDeniedSide, type Policy } from "../../targets/kubernetes/addons/policy-problems.ts";
import { createSpec, toLayout } from "../../targets/kubernetes/nodes/testing/layouts.ts";
import { planKubernetes } from "../../targets/kubernetes/plan.ts";
import { planSingleNode } from "../../targets/single-node/spec.ts";

const maif = { name: "orders", system: "maif" };

describe("network policies", () => {
  /** Returns which of these ports a pod reaches at another pod or an address. */
  function listOpenPorts(
    storage: object,
    from: PodComponent,
    to: PodComponent | { address: string },
    upstreams?: object[],
  ): number[] {
    const spec = createSpec({ ...maif, gateways: 1, artifacts: { storage, upstreams } });
    const policies = planPolicies(toLayout(spec)).map(({ manifest }) => manifest as unknown as Policy);
    const pod = (component: PodComponent): Endpoint => ({ namespace: "orders", labels: commonLabels(spec, component) });
    const connection = { from: pod(from), to: typeof to === "string" ? pod(to) : to };
    return [443, 4001, 8080, 9000].filter((port) => findDeniedSide(policies, { ...connection, port }) === undefined);
  }

  const nodes = ["node", "gateway"] as const;

  test("members and gateways reach each other's API and libp2p ports", () => {
    for (const from of nodes) for (const to of nodes) assert.deepEqual(listOpenPorts({}, from, to), [4001, 8080]);
  });

  test("members and gateways reach the bucket only with the backend s3", () => {
    const bucket = { address: "192.0.2.7" };
    const other = { address: "192.0.2.8" };
    const s3 = { bucket: "blocks", endpoint: "http://192.0.2.7:9000" };
    for (const from of nodes) {
      assert.deepEqual(listOpenPorts({ backend: "s3", s3 }, from, bucket), [9000]);
      assert.deepEqual(listOpenPorts({ backend: "s3", s3 }, from, other), []);
      assert.deepEqual(listOpenPorts({ backend: "s3", s3: { bucket: "blocks" } }, from, other), [443]);
      assert.deepEqual(listOpenPorts({ s3 }, from, bucket), []);
    }
    assert.deepEqual(listOpenPorts({ backend: "s3", s3 }, "load-balancer", bucket), []);
  });

  test("members and gateways reach the upstream registries", () => {
    const upstreams = [{ registry: "docker.io" }, { registry: "old.test", url: "http://192.0.2.7:9000" }];
    for (const from of nodes) {
      assert.deepEqual(listOpenPorts({}, from, { address: "192.0.2.7" }, upstreams), [443, 9000]);
      assert.deepEqual(listOpenPorts({}, from, { address: "192.0.2.8" }, upstreams), [443]);
    }
  });

  test("they reach an upstream's proxy in place of the upstream, and the ECR API", () => {
    const proxied = [{ registry: "docker.io", proxy_url: "http://192.0.2.7:8080" }];
    const ecr = [{ registry: "ecr.test", url: "http://192.0.2.7:9000", ecr_region: "us-east-1" }];
    for (const from of nodes) {
      assert.deepEqual(listOpenPorts({}, from, { address: "192.0.2.7" }, proxied), [8080]);
      assert.deepEqual(listOpenPorts({}, from, { address: "192.0.2.8" }, ecr), [443]);
    }
  });

  test("on EKS, they may get their role's credentials only if an upstream needs them", () => {
    const findSenders = (upstream: object) => {
      const target = { kind: "kubernetes", kubernetes: { cloud: "aws" } };
      const spec = createSpec({ ...maif, gateways: 1, target, artifacts: { upstreams: [upstream] } });
      return listFlows(toLayout(spec)).find(({ name }) => name === "pod-identity")?.from;
    };
    assert.equal(findSenders({ registry: "docker.io" }), undefined);
    assert.deepEqual(findSenders({ registry: "ecr.test", ecr_region: "us-east-1" }), [{ pods: nodes }]);
  });
});

test("the bucket's keys and an upstream's password are only in Secrets on Kubernetes, and only in the secret part of a node config", () => {
  const s3 = { bucket: "blocks", accessKeyId: "hidden-id", secretAccessKey: "hidden-key" };
  const upstreams = [{ registry: "docker.io" }, { registry: "ghcr.io", username: "acme", password: "hidden-password" }];
  const args = { ...maif, members: 3, artifacts: { storage: { backend: "s3", s3 }, upstreams } };
  const hasKey = (value: unknown): boolean => JSON.stringify(value).includes("hidden-");
  const objects = planKubernetes({ ...args, gateways: 1, target: { kind: "kubernetes" } }).value?.objects;
  assert.deepEqual(
    objects?.filter(hasKey).map(({ manifest, secret }) => [manifest.kind, secret]),
    // The password is a hot option, and the bucket's keys are not.
    [
      ["Secret", true],
      ["Secret", true],
    ],
  );
  const [node] = planCompose({ ...args, target: { kind: "compose" } }).value?.plan.nodes ?? [];
  assert.ok(node);
  const { config, secretConfig } = splitSecrets(toWire(nodeConfigSchema, node.config) as WireMap);
  assert.deepEqual([hasKey(config), hasKey(secretConfig)], [false, true]);
});

test("warns about a cache that can fill its volume on Kubernetes", () => {
  const listWarnings = (more: object, cacheSize: string): string[] =>
    readClusterSpec({
      ...maif,
      members: 3,
      target: { kind: "kubernetes" },
      resources: { requests: { storage: "10Gi" } },
      ...more,
      artifacts: { cache_size: cacheSize },
    }).warnings.flatMap(({ rule }) => (rule.startsWith("artifact") ? [rule] : []));
  assert.deepEqual(listWarnings({ gateways: 1 }, "10Gi"), ["artifact-cache-fits-volume"]);
  assert.deepEqual(listWarnings({ gateways: 1 }, "9Gi"), []);
  assert.deepEqual(listWarnings({}, "10Gi"), []);
  assert.deepEqual(listWarnings({ gateways: 1, target: { kind: "compose" }, resources: {} }, "1Ti"), []);
});

describe("artifacts.storage.directory", () => {
  const withDirectory = (directory: string, target: object) => ({
    ...maif,
    target,
    artifacts: { storage: { directory } },
  });
  const containers = {
    compose: (directory: string) => planCompose(withDirectory(directory, { kind: "compose" })),
    kubernetes: (directory: string) => planKubernetes(withDirectory(directory, { kind: "kubernetes" })),
    "single-node": (directory: string) =>
      planSingleNode(withDirectory(directory, { singleNode: { runOn: "container" } })),
  };

  for (const [target, plan] of Object.entries(containers)) {
    test(`must be on the volume of a container on ${target}, and is otherwise ignored with a warning`, () => {
      const summarize = (directory: string): unknown[] => {
        const { value, warnings } = plan(directory);
        assert.ok(value);
        const warned = warnings.some(({ rule }) => rule === "directory-is-usable");
        return [value.plan.nodes[0]?.config.artifacts.storage.directory, warned];
      };
      assert.deepEqual(summarize("/var/lib/quorumkit/blocks"), ["/var/lib/quorumkit/blocks", false]);
      assert.deepEqual(summarize("/srv/blocks"), [undefined, true]);
    });
  }

  test("is writable for a systemd unit", () => {
    const singleNode = { runOn: "systemd", systemd: { host: "maif.example.com" } };
    const { value } = planSingleNode(withDirectory("/srv/blocks", { singleNode }));
    assert.ok(value && listWritableDirectories(value.node.config).includes("/srv/blocks"));
  });
});

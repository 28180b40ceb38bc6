import {
  clusterSpecModel,
  layer,
  nodeConfigModel,
  nodeConfigSchema,
  readNodeConfig,
  snakeCase,
} from "@quorumkit/schema";
import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { stringify } from "yaml";
import { isPresetWarning } from "./configs/presets.ts";
import { policies } from "./policies.ts";
import { unknownValue } from "./resource.ts";
import { listEnforcedRules } from "./rules/node-rules.ts";
import {
  withOptions,
  getFindings,
  nodeProcess,
  objectResource,
  getRejectingPolicies,
  registerCluster,
  type Manifest,
} from "./testing/resources.ts";

const clusterResources = await registerCluster();
const smallestNode = { system: "coordinator", node: { id: "node-1" } };

describe("the policy list", () => {
  test("has every rule of a node config, with its severity", () => {
    for (const rule of nodeConfigModel.rules) {
      const policy = policies.find(({ name }) => name === rule.id);
      assert.ok(policy, rule.id);
      assert.equal(policy.severity, rule.severity, rule.id);
      assert.ok(policy.description.startsWith(rule.description));
    }
  });

  test("has the cluster rules that can be evaluated from resources", () => {
    const ids = listEnforcedRules().map(({ id }) => id);
    for (const id of ["members-odd", "embedded-engine-needs-a-lone-node", "vector-copies-within-members"]) {
      assert.ok(ids.includes(id), id);
    }
    assert.ok(!ids.includes("unique-regions"));
  });

  test("has unique names that Pulumi accepts", () => {
    const names = policies.map(({ name }) => name);
    assert.deepEqual(names, [...new Set(names)]);
    for (const name of names) assert.match(name, /^[a-z0-9-]{3,100}$/);
  });
});

describe("each rule of a node config", () => {
  const known = new Set(Object.keys(nodeConfigSchema.shape).map(snakeCase));
  const nodeRules = nodeConfigModel.rules.filter(({ counterexample }) =>
    Object.keys(counterexample).every((key) => known.has(key)),
  );

  for (const { id, counterexample } of nodeRules) {
    const broken = layer(smallestNode, counterexample);
    if (readNodeConfig(broken).warnings.some((warning) => warning.rule === id && isPresetWarning(warning))) continue;

    test(`${id} is enforced on a kit resource`, () => {
      assert.notDeepEqual(getFindings(id, [nodeProcess(broken)]), []);
      assert.deepEqual(getFindings(id, [nodeProcess(smallestNode)]), []);
    });
  }

  test("setting a retired option violates no policy", () => {
    assert.deepEqual(
      getFindings("options-in-range", [nodeProcess(layer(smallestNode, { gc: { max_pause: "1s" } }))]),
      [],
    );
  });

  test("these cases cover nearly all rules", () => {
    assert.ok(
      nodeRules.length > nodeConfigModel.rules.length * 0.8,
      `${nodeRules.length} of ${nodeConfigModel.rules.length}`,
    );
  });
});

describe("a cluster rule", () => {
  const members = (count: number) => ({ nodes: ({ spec }: Manifest) => void (spec["replicas"] = count) });

  test("is evaluated with the replicas of the members' StatefulSet", () => {
    assert.deepEqual(getFindings("members-odd", clusterResources()), []);
    const [finding, ...others] = getFindings("members-odd", clusterResources(members(4)));
    assert.deepEqual(others, []);
    assert.match(finding?.message ?? "", /4 members tolerate no more failures than 3.*want 1, 3, 5 or 7/);
    assert.match(finding?.urn ?? "", /StatefulSet::nodes$/);
  });

  test("takes the other fields from the nodes' configs", async () => {
    const grape = await registerCluster({ system: "grape", vectors: { replicationFactor: 2 } });
    assert.deepEqual(getFindings("vector-copies-within-members", grape()), []);
    const [finding] = getFindings("vector-copies-within-members", grape(members(1)));
    assert.match(finding?.message ?? "", /replication_factor exceeds the number of members.*want at most 1/);
  });

  test("counts the nodes of the kit's own resources", () => {
    const node = {
      system: "grape",
      node: { id: "grape-1" },
      cluster: { name: "grape" },
      vectors: { replication_factor: 3 },
    };
    assert.equal(getFindings("vector-copies-within-members", [nodeProcess(node)]).length, 1);
  });

  test("is skipped if the member count is unknown", () => {
    const change = ({ spec }: Manifest) => void (spec["replicas"] = unknownValue);
    assert.deepEqual(getFindings("members-odd", clusterResources({ nodes: change })), []);
  });

  const broken = clusterSpecModel.rules.find(({ id }) => id === "members-odd");
  test("uses the schema's description", () => {
    assert.ok(policies.find(({ name }) => name === "members-odd")?.description.startsWith(broken?.description ?? "?"));
  });
});

describe("a pod's config", () => {
  const id = "election-timeout-at-least-five-heartbeats";
  const bad = { consensus: { election_timeout: "1s", heartbeat_interval: "900ms" } };

  test("is validated as the merge of its files, whichever file has the mistake", () => {
    for (const [object, key] of [
      ["config-cold", "node.yaml"],
      ["config", "orders-2.yaml"],
    ] as const) {
      const [finding, ...others] = getFindings(id, clusterResources({ [object]: withOptions(key, bad) }));
      assert.deepEqual(others, []);
      assert.ok(finding);
      assert.ok(finding.urn.endsWith(`ConfigMap::${object}`), finding.urn);
      const nodes = object === "config" ? "node orders-2" : "nodes orders-1, orders-2, orders-3";
      assert.ok(finding.message.startsWith(`${nodes} (ConfigMap`), finding.message);
      assert.ok(
        finding.message.includes(`${key}): consensus.election_timeout 1s must be at least 5x`),
        finding.message,
      );
    }
  });

  test("lets later files override earlier ones", () => {
    const changes = {
      "config-cold": withOptions("node.yaml", bad),
      config: (manifest: Manifest) => {
        for (const key of Object.keys(manifest.data).filter((name) => name.endsWith(".yaml"))) {
          withOptions(key, { consensus: { election_timeout: "5s" } })(manifest);
        }
      },
    };
    assert.deepEqual(getFindings(id, clusterResources(changes)), []);
  });

  test("is also read for gateways that only autoscaling creates", async () => {
    const scaled = await registerCluster({
      gateways: 2,
      autoscaling: { enabled: true, minGateways: 2, maxGateways: 4 },
    });
    const resources = scaled({
      config: withOptions("orders-gateway-4.yaml", { storage: { max_size: "none" } }),
    });
    const [finding] = getFindings("options-in-range", resources);
    assert.match(
      finding?.message ?? "",
      /^node orders-gateway-4 \(ConfigMap orders-config, orders-gateway-4\.yaml\): .*max_size/,
    );
  });

  test("is rejected if a file is not a map, or an option is unknown or out of range", () => {
    const text = clusterResources({ "config-cold": ({ data }) => void (data["node.yaml"] = "- one\n- two\n") });
    assert.match(getFindings("options-in-range", text)[0]?.message ?? "", /node\.yaml is not a YAML map/);
    const range = clusterResources({ "config-cold": withOptions("node.yaml", { p2p: { max_peers: -1 } }) });
    assert.match(getFindings("options-in-range", range)[0]?.message ?? "", /max_peers/);
    const misspelled = nodeProcess({ ...smallestNode, storage: { max_siz: "1Gi" } });
    assert.match(getFindings("options-in-range", [misspelled])[0]?.message ?? "", /did you mean max_size/);
  });

  test("is validated in any ConfigMap, even if no pod of the stack reads it", () => {
    const written = objectResource({
      apiVersion: "v1",
      kind: "ConfigMap",
      metadata: { name: "by-hand", labels: {} },
      data: { "node.yaml": stringify({ ...smallestNode, ...bad }), other: "system: coordinator" },
    });
    assert.deepEqual(getRejectingPolicies([written]), [id]);
  });

  test("is skipped if one of its files belongs to another stack", () => {
    const resources = clusterResources({ config: withOptions("orders-1.yaml", bad) });
    assert.deepEqual(
      getFindings(
        id,
        resources.filter(({ name }) => name !== "config-cold"),
      ),
      [],
    );
  });
});

describe("unknown values", () => {
  test("suppress only the problems that they could cause", () => {
    const config = {
      ...smallestNode,
      consensus: { election_timeout: unknownValue, heartbeat_interval: "4s" },
      storage: { max_size: "none" },
    };
    assert.deepEqual(getRejectingPolicies([nodeProcess(config)]), ["options-in-range"]);
    assert.equal(getFindings("options-in-range", [nodeProcess(config)]).length, 1);
  });

  test("may stand for all secrets", () => {
    const config = { ...smallestNode, cluster: { join_address: "http://127.0.0.1:8090" } };
    const id = "managed-members-need-a-join-token";
    assert.equal(getFindings(id, [nodeProcess(config)]).length, 1);
    assert.deepEqual(getFindings(id, [nodeProcess(config, unknownValue)]), []);
  });
});

test("no finding contains a secret", () => {
  const secret = "short";
  const config = { ...smallestNode, security: { admin_token: secret, auth: { enabled: true } } };
  const messages = policies
    .flatMap(({ name }) => getFindings(name, [nodeProcess(config)]))
    .map(({ message }) => message);
  assert.ok(messages.some((message) => message.includes("admin_token")));
  for (const message of messages) assert.ok(!message.includes(secret), message);
});

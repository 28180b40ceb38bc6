import assert from "node:assert/strict";
import { test } from "node:test";
import { configChecksum, readClusterSpec, readNodeConfig, type ClusterSpec } from "@quorumkit/schema";
import { planCluster } from "../../plan/plan.ts";
import { joinSecrets } from "../../plan/secrets.ts";
import { kubernetesPlacement, splitConfigs } from "./placement.ts";

function parseSpec(more: Record<string, unknown> = {}): ClusterSpec {
  const smallest = { name: "orders", system: "coordinator", members: 3, target: { kind: "kubernetes" } };
  const { value, errors } = readClusterSpec({ ...smallest, ...more });
  assert.deepEqual(errors, []);
  assert.ok(value);
  return value;
}

const token = "T6b1uJ0aVq8Zc3XeLm5RfW7s";

test("merging a node's files yields its planned config", () => {
  for (const certificates of ["kit", "cert-manager"] as const) {
    const spec = parseSpec({
      security: { admin_token: token, auth: { enabled: true } },
      placement: { zones: ["a", "b"], labels: { disk: "nvme" } },
      load_balancer: { http_port: 8000 },
    });
    const { nodes } = planCluster(spec, kubernetesPlacement(spec, certificates));
    const files = splitConfigs(nodes);
    for (const { id, checksum } of nodes) {
      const hot = files.hot[id];
      assert.ok(hot);
      const merged = [files.secret, hot, files.credentials].reduce(
        (below, above) => joinSecrets({ config: below, secretConfig: above }),
        files.cold,
      );
      const { value, errors } = readNodeConfig(merged);
      assert.deepEqual(errors, []);
      assert.ok(value);
      assert.equal(configChecksum(value), checksum);
    }
    assert.deepEqual(files.credentials, { security: { admin_token: token } });
    assert.ok(!JSON.stringify([files.cold, files.hot]).includes(token));
  }
});

test("restart options are identical for all nodes, regardless of their number", () => {
  const getColdConfigs = (spec: ClusterSpec) =>
    planCluster(spec, kubernetesPlacement(spec, "kit")).nodes.map((node) => splitConfigs([node]).cold);
  const [first, ...others] = [
    ...getColdConfigs(parseSpec({ placement: { zones: ["a", "b"] } })),
    ...getColdConfigs(parseSpec({ members: 5 })),
  ];
  for (const other of others) assert.deepEqual(other, first);
});

test("without a load balancer, each member serves its own certificate", () => {
  const spec = parseSpec({ load_balancer: { enabled: false }, api: { tls: { enabled: true } } });
  const { nodes } = planCluster(spec, kubernetesPlacement(spec, "kit"));
  const files = splitConfigs(nodes);
  for (const { id } of nodes) {
    const { value } = readNodeConfig(joinSecrets({ config: files.cold, secretConfig: files.hot[id] }));
    assert.equal(value?.api.tls.certFile, `/etc/quorumkit/tls/${id}.crt`);
    assert.equal(value.api.tls.keyFile, `/etc/quorumkit/tls/${id}.key`);
  }
});

test("a hot-reloadable option changes no cold file", () => {
  const getFiles = (more: Record<string, unknown>) => {
    const spec = parseSpec(more);
    return splitConfigs(planCluster(spec, kubernetesPlacement(spec, "kit")).nodes);
  };
  const before = getFiles({});
  const after = getFiles({ monitoring: { log_level: "debug" } });
  assert.deepEqual(after.cold, before.cold);
  assert.notDeepEqual(after.hot, before.hot);
});

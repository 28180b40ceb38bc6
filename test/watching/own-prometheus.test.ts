/** Follows "Using your own Prometheus" in docs/monitoring.md. test/hosts/operations.test.ts runs the commands for hosts. */
import assert from "node:assert/strict";
import { readFile, symlink, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { layer, mapAt } from "@quorumkit/schema";
import { parse, stringify } from "yaml";
import { planCompose } from "../../components/targets/compose/spec.ts";
import { planKubernetes } from "../../components/targets/kubernetes/plan.ts";
import { run } from "../support/command.ts";
import { findCodeBlock, findCommands } from "../support/markdown.ts";
import { startPrometheus } from "../support/prometheus.ts";
import { RunningCluster } from "../support/running-cluster.ts";
import { folderFor } from "../support/temporary.ts";
import { root } from "../support/toolchain.ts";
import { until } from "../support/until.ts";

const cluster = { name: "orders", system: "coordinator", members: 3 };
const scrapeConfig = findCodeBlock("monitoring", "yaml", "scrape_configs");

function planObjects(more: unknown) {
  const { value, errors } = planKubernetes(layer(cluster, mapAt(more)));
  assert.ok(value, JSON.stringify(errors));
  return value.objects;
}

test("a plain Prometheus scrapes the nodes and evaluates the generated rules", async (t) => {
  const cwd = folderFor(t);
  await symlink(join(root, "node_modules"), join(cwd, "node_modules"));
  // The workspace packages are the sources of the package's entry points, and need no build.
  const script = findCodeBlock("monitoring", "ts", "rules.mts").replaceAll('"quorumkit/', '"@quorumkit/');
  await writeFile(join(cwd, "rules.mts"), script);
  await run("sh", ["-ec", findCommands("monitoring", "rules.mts")], { cwd });

  const running = await RunningCluster.start(t, 3);
  const config = parse(
    scrapeConfig.replaceAll(/orders-(\d):9090/g, (_, index) => new URL(running.setup(`node-${index}`).metricsUrl).host),
  ) as { scrape_configs: { job_name: string }[] };
  // No load balancer runs here, so its job must be the only one that the rules miss.
  config.scrape_configs = config.scrape_configs.filter(({ job_name: job }) => job !== "load-balancer");
  const prometheus = await startPrometheus(t, () => stringify({ global: { evaluation_interval: "5s" }, ...config }), {
    "orders.rules.yaml": await readFile(join(cwd, "orders.rules.yaml"), "utf8"),
  });
  await prometheus.until('up{cluster="orders"} == 1', (samples) => samples.length === 3);
  await until("every rule is healthy, and only the load balancer is absent", 180_000, async () => {
    const failing = (await prometheus.rules()).filter(({ health }) => health !== "ok");
    const absent = (await prometheus.alerts()).filter(({ labels }) => labels["alertname"] === "TargetAbsent");
    assert.deepEqual([failing, absent.map(({ labels }) => labels["job"])], [[], ["load-balancer"]]);
    return true;
  });
});

test("the documented addresses are those that the bundled Prometheus scrapes", async () => {
  const compose = JSON.stringify(planCompose(cluster).value?.services);
  for (const [address] of scrapeConfig.matchAll(/[\w-]+:9\d{3}/g)) assert.ok(compose.includes(address), address);

  const page = await readFile(join(root, "docs", "monitoring.md"), "utf8");
  const kubernetes = JSON.stringify(planObjects({}));
  const names = Array.from(page.matchAll(/[\w.-]+\.svc\b/g), ([name]) => name);
  assert.equal(names.length, 2);
  for (const name of names) assert.ok(kubernetes.includes(name), name);

  const keys = planObjects({ observability: { prometheus: { enabled: false } } }).map(({ key }) => key);
  assert.ok(keys.includes("policy-metrics-nodes") && !keys.includes("prometheus"), keys.join());
  assert.equal(findCommands("monitoring", "scrapeConfig"), findCommands("hosts", "scrapeConfig"));
});

test("without discovery, only the documented option selects the Prometheus Operator", () => {
  const listSelected = (objects: ReturnType<typeof planObjects>) =>
    objects
      .filter(({ manifest }) => manifest.metadata.labels["release"] === "kube-prometheus-stack")
      .map(({ manifest }) => manifest.kind);
  const operator = planObjects(parse(findCodeBlock("monitoring", "yaml", "by: operator")));
  assert.deepEqual(listSelected(operator).sort(), ["PodMonitor", "PrometheusRule", "ServiceMonitor"]);
  assert.ok(!operator.some(({ key }) => key === "prometheus"));
  assert.ok(planObjects({}).some(({ key }) => key === "prometheus"));
});

/** Tracing, adaptive balancing, a custom alert rule and a backup copy, in one deployment of the coordinator-compose stack. */
import assert from "node:assert/strict";
import { chmod, readdir } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { buildImages, provideDocker } from "../support/docker.ts";
import { provideImages } from "../support/images.ts";
import { freePorts } from "../support/ports.ts";
import { temporaryFolder } from "../support/temporary.ts";
import { until } from "../support/until.ts";
import { startWebhook } from "../support/webhook.ts";
import { clientContext, formatTree, startJaeger } from "../tracing/jaeger.ts";
import { ComposeStack, coordinators } from "./compose-stack.ts";

test("features that are off by default work on a deployed stack", async (t) => {
  await using resources = new AsyncDisposableStack();
  const docker = await provideDocker();
  resources.defer(() => docker.stop());
  await buildImages(docker);
  await provideImages(docker);
  const copy = resources.use(temporaryFolder());
  await chmod(copy.path, 0o777);
  const compose = await ComposeStack.open(docker);
  resources.defer(() => compose.remove());
  const [otlpPort = 0] = await freePorts(1);
  const changes = {
    monitoring: { tracing: { enabled: true, endpoint: `http://${coordinators.gateway}:${otlpPort}` } },
    load_balancer: { strategy: "adaptive", adaptive: { interval: "2s" } },
    backup: { copies: [{ name: "second", type: "filesystem", path: copy.path }] },
    observability: {
      alerts: {
        rules: [
          {
            alert: "NodesUp",
            expr: "count(coordinator_build_info) == 3",
            annotations: { summary: "{{ $value }} nodes" },
          },
        ],
      },
    },
  };
  await compose.up(changes);
  // The host has this address only once the stack's network exists.
  const jaeger = await startJaeger(t, otlpPort, coordinators.gateway);
  const webhook = await startWebhook(coordinators.gateway, compose.ports.webhook);
  resources.defer(() => webhook.stop());

  await t.test("a write is traced from the load balancer to etcd", async () => {
    const { traceId, spanId, headers } = clientContext();
    const response = await fetch(`${compose.balancer}/api/v1/kv/traced`, {
      method: "PUT",
      headers: { ...headers, "content-type": "application/json" },
      body: "1",
    });
    assert.ok(response.ok, await response.text());
    await jaeger.waitForTrace(traceId, (spans) => {
      const names = formatTree(spans, spanId).map((line) => line.replace(/\S+: /, ""));
      assert.deepEqual(names, ["PUT write", "  PUT /api/v1/kv/*", "    store txn", "      etcdserverpb.KV/Txn"]);
    });
  });

  await t.test("the custom alert reaches the receiver", async () => {
    const alert = await until("NodesUp fires", 720_000, () =>
      Promise.resolve(webhook.alerts.find(({ labels }) => labels["alertname"] === "NodesUp")),
    );
    assert.equal(alert.annotations["summary"], "3 nodes");
  });

  await t.test("the load balancer reports its adaptive strategy", async () => {
    const active = await compose.query('{__name__=~".*load_balancer_strategy"} == 1');
    assert.deepEqual(
      active.map(({ metric }) => metric["strategy"]),
      ["latency_aware"],
    );
  });

  await t.test("the host directory receives a copy of the first backup", async () => {
    await until("the copy has a full backup", 360_000, async () => {
      const files = await readdir(join(copy.path, "coordinator", "full"));
      return files.length >= 2 ? files : undefined;
    });
  });
});

/** Disaster recovery on Docker, using the commands in docs/restore.md. */
import { test } from "node:test";
import { DisasterRecovery } from "../support/disaster-recovery.ts";
import { buildNodeImage, provideDocker } from "../support/docker.ts";
import { freePortBlock } from "../support/ports.ts";

test("after losing everything but the bucket, four steps restore every key", async (t) => {
  await using resources = new AsyncDisposableStack();
  const engine = await provideDocker();
  resources.defer(() => engine.stop());
  await buildNodeImage(engine);
  // The bucket needs an address that containers reach and that outlives the cluster's network.
  const bucketHost = "10.213.91.1";
  await engine.docker("network", "create", "--subnet", "10.213.91.0/24", "--gateway", bucketHost, "restore-bucket");
  resources.defer(async () => {
    await engine.docker("network", "rm", "restore-bucket");
  });
  const loseHost = async () => {
    const members = [1, 2, 3].map((member) => `prod-orders-${member}`);
    await engine.docker("rm", "--force", ...members);
    await engine.docker("volume", "rm", ...members.map((member) => `${member}-data`));
    await engine.docker("network", "rm", "prod-orders");
  };
  resources.defer(() => loseHost().catch(() => undefined));

  const scenario = await DisasterRecovery.open(t, bucketHost);
  const nodePort = await freePortBlock(3, 1, 1);
  const addresses = [0, 1, 2].map((step) => `http://127.0.0.1:${nodePort + step}`);
  const off = { enabled: false };
  await scenario.deploy("Docker", {
    load_balancer: off,
    monitoring: { alerting_enabled: false },
    observability: { prometheus: off, alertmanager: off, grafana: off, node_exporter: off, nginx_exporter: off },
    target: { compose: { docker_host: engine.host, node_port: nodePort, start_timeout: "5m" } },
  });
  await scenario.fill(addresses[0] ?? "");
  await scenario.rotatePassword();

  await loseHost();
  await scenario.loseState();
  await scenario.recover();
  for (const address of addresses) await scenario.assertAllKeys(address);
  await scenario.assertNoChanges();
});

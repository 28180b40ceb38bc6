/** Disaster recovery of a systemd unit, using the commands in docs/restore.md. */
import { test } from "node:test";
import { DisasterRecovery } from "../support/disaster-recovery.ts";
import { startSystemdHost } from "./host.ts";

test("after losing everything but the bucket, four steps restore every key", async (t) => {
  await using resources = new AsyncDisposableStack();
  const host = await startSystemdHost();
  resources.defer(() => host.stop());
  const [ownAddress = ""] = (await host.run("echo $SSH_CLIENT")).split(" ");
  const scenario = await DisasterRecovery.open(t, ownAddress);
  const systemd = { host: host.address, identity_file: host.identityFile, known_hosts_file: host.knownHostsFile };
  await scenario.deploy("systemd", { api: { port: 8080 }, target: { single_node: { systemd } } });
  const tunnel = await host.forward(8080);
  resources.defer(() => tunnel.close());
  await scenario.fill(tunnel.address);
  await scenario.rotatePassword();

  const unit = "quorumkit-orders-1.service";
  const files = `/etc/systemd/system/${unit} /etc/quorumkit /opt/quorumkit /var/lib/quorumkit*`;
  await host.run(`systemctl disable --now ${unit} && rm -rf ${files} && systemctl daemon-reload`);
  await scenario.loseState();
  await scenario.recover();
  await scenario.assertAllKeys(tunnel.address);
  await scenario.assertNoChanges();
});

/** Disaster recovery on Kubernetes, using the commands in docs/restore.md. */
import { test } from "node:test";
import { DisasterRecovery } from "../support/disaster-recovery.ts";
import { provideKubernetes } from "../support/kubernetes/shared.ts";

test("after losing everything but the bucket, four steps restore every key", async (t) => {
  const kubernetes = await provideKubernetes();
  t.after(() => kubernetes.stop());
  const scenario = await DisasterRecovery.open(t, kubernetes.hostAddress);
  const off = { enabled: false };
  await scenario.deploy("Kubernetes", {
    load_balancer: { ...off, service_type: "LoadBalancer" },
    monitoring: { alerting_enabled: false },
    security: { auth: off },
    api: { tls: off },
    observability: { prometheus: off, alertmanager: off, grafana: off },
    resources: { requests: { cpu: "100m", memory: "256Mi", storage: "1Gi" } },
    target: { kubernetes: { kubeconfig: kubernetes.kubeconfig, scheduling: { spread: "preferred" } } },
  });
  await scenario.fill(await scenario.address());
  await scenario.rotatePassword();

  await kubernetes.kubectl("delete", "namespace", "orders");
  const policies = "validatingadmissionpolicies,validatingadmissionpolicybindings";
  await kubernetes.kubectl("delete", policies, "--selector", "app.kubernetes.io/instance=orders");
  await scenario.loseState();
  await scenario.recover();
  await scenario.assertAllKeys(await scenario.address());
  await scenario.assertNoChanges();
});

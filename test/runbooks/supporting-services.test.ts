/** Runbooks for alerts about the supporting services: load balancer, Prometheus and Alertmanager. */
import { readFile, writeFile } from "node:fs/promises";
import { createServer } from "node:http";
import { once } from "node:events";
import type { AddressInfo } from "node:net";
import { test } from "node:test";
import { issueCertificate } from "../../components/provider/security/ca.ts";
import type { RunningProgram } from "../support/prometheus.ts";
import { RunbookRunner } from "./runbook-runner.ts";

test("supporting services", async (t) => {
  let receiverStatus = 404;
  const receiver = createServer((_request, response) => response.writeHead(receiverStatus).end());
  receiver.listen(0, "127.0.0.1");
  await once(receiver, "listening");
  t.after(() => receiver.close());
  const url = `http://127.0.0.1:${(receiver.address() as AddressInfo).port}/`;
  const runner = await RunbookRunner.start(t, {
    spec: {
      observability: {
        alertmanager: { receivers: [{ name: "team", url }], group_wait: "1s", group_interval: "5s" },
        alerts: { thresholds: { certificate_expiry: "1h" } },
      },
    },
  });
  const { cluster, balancer, prometheus, alertmanager, spec, authority: ca } = runner.observed;

  /**
   * Changes a file and has its program reload it.
   * @returns a function that reverts the change
   */
  const edit = async (program: RunningProgram, file: string, change: (text: string) => string) => {
    const before = await readFile(file, "utf8");
    const write = async (text: string): Promise<void> => {
      await writeFile(file, text);
      program.signal("SIGHUP");
    };
    await write(change(before));
    return () => write(before);
  };
  let undo: () => unknown = () => undefined;

  await runner.follow({
    alert: "AlertmanagerNotificationsFailing",
    // The watchdog always fires.
    cause: () =>
      cluster.expectOk("node-1", "/api/v1/config/fault-tolerance/disable", { method: "POST", headers: runner.admin }),
    actions: {
      "Set a new URL or key": () => {
        receiverStatus = 200;
      },
    },
  });
  await cluster.expectOk("node-1", "/api/v1/config/fault-tolerance/enable", { method: "POST", headers: runner.admin });

  await runner.follow({
    alert: "TargetDown",
    labels: { job: "alertmanager" },
    cause: () => {
      alertmanager.signal("SIGSTOP");
    },
    stays: true,
  });
  await runner.follow({
    alert: "PrometheusNotificationsDropped",
    cause: () => undefined,
    actions: {
      "Bring Alertmanager back": () => {
        alertmanager.signal("SIGCONT");
      },
    },
  });

  const prometheusFile = `${prometheus.directory}/prometheus.yml`;
  await runner.follow({
    alert: "PrometheusConfigReloadRefused",
    names: { "/etc/prometheus/prometheus.yml": prometheusFile },
    cause: async () => {
      undo = await edit(prometheus, prometheusFile, (text) => `${text}\nscrape_configs: 1\n`);
    },
    actions: { "Correct the error in the spec and run `pulumi up`": () => undo() },
  });
  const alertmanagerFile = `${alertmanager.directory}/alertmanager.yml`;
  await runner.follow({
    alert: "AlertmanagerConfigReloadRefused",
    names: { "/etc/alertmanager/alertmanager.yml": alertmanagerFile },
    cause: async () => {
      undo = await edit(alertmanager, alertmanagerFile, (text) => text.replace("receiver:", "reciever:"));
    },
    // Its last command is for the corrected file.
    notHere: ["amtool config routes test"],
    actions: { "Correct `observability.alertmanager` in the spec and run `pulumi up`": () => undo() },
  });

  await runner.follow({
    alert: "LoadBalancerReloadRefused",
    cause: async () => {
      undo = await edit(balancer.program, balancer.files.nginx, (text) => text.replace("http {", "http { nonsense;"));
    },
    actions: { "Correct the spec or the file, and run `pulumi up`": () => undo() },
  });
  const { port } = new URL(cluster.setup("node-3").url);
  await runner.follow({
    alert: "LoadBalancerBackendOut",
    labels: { node_id: "node-3" },
    names: { "http://NODE:8080": cluster.setup("node-3").url },
    cause: async () => {
      undo = await edit(balancer.program, balancer.files.balancer, (text) => text.replace(port, "1"));
    },
    actions: { "reachable under the name in the load balancer's config": () => undo() },
  });

  const { certFile = "", keyFile = "" } = spec.loadBalancer.tls;
  const certify = async (milliseconds: number): Promise<void> => {
    const subject = { name: "load-balancer", hosts: ["127.0.0.1", "localhost"] };
    const now = Date.now();
    const { certificate, key } = await issueCertificate(ca, subject, now - 1_000, now + milliseconds);
    await writeFile(certFile, certificate);
    await writeFile(keyFile, key);
    balancer.program.signal("SIGHUP");
  };
  await runner.follow({
    alert: "LoadBalancerCertificateExpiry",
    names: { "LOAD_BALANCER:443": `127.0.0.1:${spec.loadBalancer.httpsPort}` },
    cause: () => certify(600_000),
    actions: { "Write the new certificate chain and key to the files": () => certify(86_400_000) },
  });

  await runner.follow({
    alert: "LoadBalancerDown",
    names: { LOAD_BALANCER: `127.0.0.1:${spec.loadBalancer.httpPort}` },
    cause: () => {
      balancer.program.signal("SIGSTOP");
    },
    actions: {
      "Restart the load balancer": () => {
        balancer.program.signal("SIGCONT");
      },
    },
  });

  const nodes = cluster.others();
  const signalNodes = (signal: NodeJS.Signals) => {
    for (const id of nodes) cluster.process(id).kill(signal);
  };
  const asking = setInterval(() => {
    fetch(`${balancer.url}/api/v1/kv/a`).then(
      (response) => response.arrayBuffer(),
      () => undefined,
    );
  }, 200);
  t.after(() => {
    clearInterval(asking);
  });
  for (const alert of ["LoadBalancerNoBackend", "BalancerAvailabilityBudgetBurn", "LoadBalancerNoLeader"]) {
    const isLast = alert === "LoadBalancerNoLeader";
    await runner.follow({
      alert,
      cause: () => {
        if (alert === "LoadBalancerNoBackend") signalNodes("SIGSTOP");
      },
      stays: !isLast,
      actions: isLast
        ? {
            "Transfer leadership to a node that the load balancer can reach": () => {
              signalNodes("SIGCONT");
            },
          }
        : {},
    });
  }
});

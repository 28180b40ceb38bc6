/** Runbooks for alerts about consensus: quota, members and quorum. */
import { readFile } from "node:fs/promises";
import { createServer } from "node:net";
import { once } from "node:events";
import { join } from "node:path";
import { test } from "node:test";
import { raiseAlarm } from "../../node-runtime/cluster/testing/raise-alarm.ts";
import { run } from "../support/command.ts";
import { nodeCommand, nodeEnvironment } from "../support/running-cluster.ts";
import { until } from "../support/until.ts";
import { RunbookRunner } from "./runbook-runner.ts";

test("consensus", async (t) => {
  const runner = await RunbookRunner.start(t, {
    nodes: { consensus: { quota: "64Mi" }, fault_tolerance: { self_healing: { enabled: false } } },
    // If etcd is down, a node takes a second to report that.
    spec: {
      monitoring: { scrape_interval: "3s" },
      observability: { alerts: { thresholds: { quota_usage: 0.3, certificate_expiry: "1h" } } },
    },
  });
  const { cluster } = runner.observed;
  const getEtcdPid = async (id: string): Promise<number> => {
    const { pid } = cluster.process(id);
    const children = (await readFile(`/proc/${String(pid)}/task/${String(pid)}/children`, "utf8")).split(" ");
    for (const child of children.filter(Boolean)) {
      if ((await readFile(`/proc/${child}/comm`, "utf8")).trim() === "etcd") return Number(child);
    }
    throw new Error(`${id} has no etcd`);
  };

  const large = "x".repeat(200_000);
  await runner.follow({
    alert: "QuotaUsage",
    labels: { severity: "warning" },
    cause: async () => {
      for (let count = 0; count < 120; count += 1) await cluster.put("node-1", `large-${count}`, large);
    },
    actions: {
      "Delete data that is not needed": async () => {
        for (let count = 0; count < 120; count += 1) {
          await cluster.expectOk("node-1", `/api/v1/kv/large-${count}`, { method: "DELETE" });
        }
      },
    },
  });

  await runner.follow({
    alert: "StateDiffers",
    cause: async () => {
      const { members } = (await cluster.expectOk("node-1", "/api/v1/cluster/members")) as {
        members: { member_id: string; node_id: string }[];
      };
      const id = members.find(({ node_id: node }) => node === "node-3")?.member_id ?? "";
      const folder = join(cluster.setup("node-1").directory, "node-1-tls");
      const [ca, key, cert] = await Promise.all(
        ["ca.crt", "node.key", "node.crt"].map((name) => readFile(join(folder, name))),
      );
      const url = cluster.setup("node-1").engineUrl;
      await raiseAlarm(url, BigInt(`0x${id}`).toString(), "CORRUPT", [ca, key, cert] as [Buffer, Buffer, Buffer]);
      await until("the comparison has it", 90_000, async () => {
        const { status } = await cluster.expectOk("node-1", "/api/v1/cluster/integrity");
        return status === "divergent" || undefined;
      });
    },
    actions: {
      "remove the divergent member, move its data aside, and let it rejoin with an empty data directory": async () => {
        const recover = ["recover", "corrupted", "--config", cluster.setup("node-3").file, "--node", "node-3", "--yes"];
        await run(nodeCommand, [...recover, "--no-start"], { env: nodeEnvironment() });
        await cluster.ended("node-3");
        cluster.launch("node-3");
        await cluster.ready();
        for (const id of cluster.others()) await cluster.expectOk(id, "/api/v1/cluster/integrity");
      },
    },
  });

  const taken = createServer();
  for (const alert of ["EngineDown", "HealingRepeating", "EngineRestarting", "NodeNotReady"]) {
    await runner.follow({
      alert,
      labels: { instance: "node-2" },
      at: "node-2",
      cause: async () => {
        if (taken.listening) return;
        // Its port is free only briefly, when its etcd exits.
        const engine = await getEtcdPid("node-2");
        process.kill(engine, "SIGKILL");
        await until("the port is taken", 60_000, async () => {
          taken.listen(cluster.setup("node-2").ports.client, "127.0.0.1");
          return Promise.race([once(taken, "listening").then(() => true), once(taken, "error").then(() => undefined)]);
        });
      },
      actions: alert === "NodeNotReady" ? { "[EngineDown](EngineDown.md)": () => taken.close() } : {},
      stays: alert !== "NodeNotReady",
    });
  }

  for (const alert of ["QuorumAtRisk", "ClusterSizeReduced"]) {
    await runner.follow({
      alert,
      cause: () => (alert === "QuorumAtRisk" ? cluster.stop("node-3") : undefined),
      notHere: ["replace-node"],
      stays: alert === "QuorumAtRisk",
      actions: alert === "QuorumAtRisk" ? {} : { "Start the nodes that are down": () => cluster.launch("node-3") },
    });
  }
  await cluster.ready();

  // Clients keep writing.
  const writing = setInterval(() => {
    void cluster.request("node-1", "/api/v1/kv/a", { method: "PUT", body: 1 }).catch(() => undefined);
  }, 200);
  t.after(() => {
    clearInterval(writing);
  });
  const last = "RecoveryConditionFound";
  for (const alert of ["QuorumLost", "NoLeader", "StoreUnhealthy", "AvailabilityBudgetBurn", last]) {
    await runner.follow({
      alert,
      cause: () =>
        alert === "QuorumLost" ? Promise.all(["node-2", "node-3"].map((id) => cluster.stop(id))) : undefined,
      stays: alert !== last,
      actions:
        alert === last
          ? { "bring back members before anything else": () => ["node-2", "node-3"].map((id) => cluster.launch(id)) }
          : {},
    });
  }
});

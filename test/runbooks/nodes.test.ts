/** Runbooks for alerts about nodes and their settings. */
import { cp, mkdir, readFile, rename, rm, statfs, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { issueCertificate } from "../../components/provider/security/ca.ts";
import { stepClock, type Undo } from "../faults/clock-step.ts";
import { mountDisk, unmountDisk } from "../support/disk.ts";
import { until } from "../support/until.ts";
import { RunbookRunner } from "./runbook-runner.ts";

test("nodes and their settings", async (t) => {
  const runner = await RunbookRunner.start(t, {
    nodes: { tasks: { key_value: { max_watchers: 5 } } },
    spec: { observability: { alerts: { thresholds: { certificate_expiry: "1h" } } } },
  });
  const { cluster } = runner.observed;
  const post = (path: string, body: unknown = {}) =>
    cluster.expectOk("node-1", path, { method: "POST", body, headers: runner.admin });

  await runner.follow({
    alert: "MaintenanceForgotten",
    cause: () => post("/api/v1/maintenance/enable", { reason: "a test" }),
  });
  await runner.follow({ alert: "FaultToleranceOff", cause: () => post("/api/v1/config/fault-tolerance/disable") });

  const { file } = cluster.setup("node-2");
  const before = await readFile(file, "utf8");
  const reload = async (text: string): Promise<void> => {
    await writeFile(file, text);
    cluster.process("node-2").kill("SIGHUP");
  };
  await runner.follow({
    alert: "ConfigReloadRefused",
    at: "node-2",
    cause: () => reload(before.replace("heartbeat_timeout: 1s", "heartbeat_timeout: soon")),
    actions: { "correct the stack file": () => reload(before) },
  });

  // Keep references, because an unreferenced response is closed.
  const watches: { abort: AbortController; response: Response }[] = [];
  await runner.follow({
    alert: "WatchesNearLimit",
    cause: async () => {
      for (let count = 0; count < 5; count += 1) {
        const abort = new AbortController();
        const headers = { ...runner.admin, accept: "text/event-stream" };
        const url = `${cluster.setup("node-1").url}/api/v1/kv-watch?prefix=a`;
        watches.push({ abort, response: await fetch(url, { signal: abort.signal, headers }) });
      }
    },
    actions: {
      "close watches that they no longer read": () => {
        for (const { abort } of watches) abort.abort();
      },
    },
  });

  await runner.follow({
    alert: "LeaderFlapping",
    cause: async () => {
      for (const node of ["node-1", "node-2", "node-3", "node-1", "node-2"]) {
        await post("/api/v1/cluster/transfer-leadership", { target_node: node });
        await delay(1_500);
      }
    },
  });

  let undo: Undo = () => Promise.resolve();
  await runner.follow({
    alert: "ClockSkew",
    at: "node-3",
    cause: async () => {
      undo = await stepClock(cluster.process("node-3").pid ?? 0, 45);
    },
    actions: { "Let the clock slew, or step it": () => undo() },
  });

  const folder = join(dirname(file), "node-2-tls");
  const certify = async (milliseconds: number): Promise<void> => {
    const subject = { name: "node-2", hosts: ["127.0.0.1", "localhost", "node-2"] };
    const now = Date.now();
    const { certificate, key } = await issueCertificate(
      runner.observed.authority,
      subject,
      now - 1_000,
      now + milliseconds,
    );
    await writeFile(join(folder, "node.crt"), certificate);
    await writeFile(join(folder, "node.key"), key);
  };
  await runner.follow({
    alert: "CertificateExpiry",
    at: "node-2",
    names: { "NODE:8443": `127.0.0.1:${cluster.setup("node-2").ports.peer}` },
    cause: () => certify(600_000),
    actions: { "write the new certificate and key to the same files": () => certify(86_400_000) },
  });

  await runner.follow({
    alert: "NodeDown",
    labels: { instance: "node-3" },
    cause: () => cluster.stop("node-3"),
    notHere: ["replace-node", "kubectl"],
    actions: { "Restart the node": () => cluster.launch("node-3") },
  });
  await cluster.ready();

  await runner.follow({
    alert: "NodeRestarting",
    labels: { instance: "node-3" },
    cause: async () => {
      for (let count = 0; count < 4; count += 1) {
        await cluster.kill("node-3");
        cluster.launch("node-3");
        await until("Prometheus has seen it", 90_000, async () => {
          const result = await fetch(`${cluster.setup("node-3").metricsUrl}/metrics`);
          return result.ok || undefined;
        });
        // One scrape per second.
        await delay(1_500);
      }
    },
  });
  await cluster.ready();

  const { dataDirectory } = cluster.setup("node-3");
  await cluster.stop("node-3");
  await rename(dataDirectory, `${dataDirectory}-before`);
  await mkdir(dataDirectory);
  await mountDisk(dataDirectory, "800m");
  cluster.atEnd(() => unmountDisk(dataDirectory));
  await cp(`${dataDirectory}-before`, dataDirectory, { recursive: true });
  cluster.launch("node-3");
  await cluster.ready();
  const stranger = join(dataDirectory, "stranger");
  await runner.follow({
    alert: "DiskSpace",
    labels: { instance: "node-3", severity: "critical" },
    at: "node-3",
    cause: async () => {
      const { bavail, bsize } = await statfs(dataDirectory);
      await writeFile(stranger, Buffer.alloc(bavail * bsize - 20_000_000));
    },
    actions: { "Delete unrelated files": () => rm(stranger) },
  });

  await runner.follow({
    alert: "LearnerStuck",
    cause: async () => {
      await runner.observed.join("node-1", runner.admin);
      await until("it is a learner", 90_000, async () => {
        const { members } = (await cluster.expectOk("node-1", "/api/v1/cluster/members")) as { members: unknown[] };
        return members.length === 4 || undefined;
      });
      await cluster.kill("node-4");
    },
  });
});

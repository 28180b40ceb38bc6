/**
 * Renders the dashboards with data from healthy clusters under load: `node test/dashboards/render.ts [folder] [system]`.
 * The pictures reflect the host, so use an idle one. If its disk is slow or almost full, set TMPDIR=/dev/shm.
 */
import { execFileSync } from "node:child_process";
import { writeFile } from "node:fs/promises";
import { networkInterfaces } from "node:os";
import { dirname, join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { dashboardsFor } from "@quorumkit/dashboards";
import { runbookBase } from "@quorumkit/alerts";
import { parseDuration, systemNames, systems, type SystemName } from "@quorumkit/schema";
import { createCa, issueCertificate } from "../../components/provider/security/ca.ts";
import { ensureNeeds } from "../../toolchain/testing/needs.mjs";
import { ownNetworkPrefix } from "../../toolchain/testing/node-tests.mjs";
import { parts } from "../../toolchain/testing/parts.mjs";
import { run } from "../support/command.ts";
import { MockOllama } from "../support/mock-ollama/server.ts";
import { type ObservedCluster, type ObservedOptions, startObservedCluster } from "../support/observed-cluster.ts";
import { nodeCommand, nodeEnvironment } from "../support/running-cluster.ts";
import { folderFor, toCleanupScope } from "../support/temporary.ts";
import { ensureDebianPackages } from "../support/toolchain.ts";
import { dimension } from "../vectors/grape-cluster.ts";
import type { TimeRange } from "./render/data.ts";
import { draw } from "./render/draw.ts";
import { models, startArtifactLoad, startInferenceLoad, startTaskLoad, startVectorLoad } from "./render/load.ts";

/** In seconds: the time under load before the pictures begin, and the time that they show. */
const warmUp = 35;
const duration = 150;

const loads = {
  coordinator: startTaskLoad,
  grape: startVectorLoad,
  maif: startArtifactLoad,
  ollamamax: startInferenceLoad,
} satisfies Record<SystemName, unknown>;

const [folder = join(import.meta.dirname, "../../docs/images/dashboards"), only] = process.argv.slice(2);
await ensureDebianPackages(parts["watching"]?.debian ?? []);
Object.assign(process.env, await ensureNeeds(["etcd", "weaviate"]));
const [unshare, ...unshareArgs] = ownNetworkPrefix;
if (unshare !== undefined && Object.keys(networkInterfaces()).length > 1) {
  // Two of Weaviate's ports listen on all addresses, so run again with only a loopback interface.
  execFileSync(unshare, [...unshareArgs, ...process.argv], { stdio: "inherit" });
} else {
  for (const system of systemNames) if ((only ?? system) === system) await render(system);
}

async function render(system: SystemName): Promise<void> {
  await using cleanup = new AsyncDisposableStack();
  const observed = await startObservedCluster(toCleanupScope(cleanup), {
    system,
    // Scrapes every second would be late on a busy host. The empty section restores the default alert thresholds.
    spec: { monitoring: { scrape_interval: "5s" }, observability: {} },
    load: false,
    ...(await prepareNodes(system, cleanup)),
  });
  const { cluster, prometheus, clusterName, spec } = observed;
  await renewCertificates(observed);
  if (system === "coordinator") {
    for (const command of ["backup-data", "drill"]) {
      await run(nodeCommand, [command, "--config", cluster.setup("node-1").file], { env: nodeEnvironment() });
    }
  }
  const shown = await observeUnderLoad(observed);
  const all = dashboardsFor({ system, alerts: spec.observability.alerts, runbooks: runbookBase });
  // The dashboards that all systems have are drawn once. Fault tolerance would be empty, because its features are off.
  const dashboards = all.filter(({ uid = "" }) =>
    system === "coordinator" ? !uid.endsWith("-fault-tolerance") : uid.endsWith(`-${systems[system].workload}`),
  );
  await draw({ dashboards, prometheus, cluster: clusterName, shown }, folder, (file, bytes) => {
    process.stdout.write(`${file}: ${Math.round(bytes / 1024)} KiB\n`);
  });
}

async function observeUnderLoad(observed: ObservedCluster): Promise<TimeRange> {
  using cleanup = new DisposableStack();
  cleanup.use(loads[observed.system](observed));
  await delay(warmUp * 1000);
  const start = new Date();
  await delay(duration * 1000);
  return { start, end: new Date(), step: 2.5 };
}

/** Returns the config of a system's nodes, and creates the backup folder or the mock model servers that it names. */
async function prepareNodes(system: SystemName, cleanup: AsyncDisposableStack): Promise<ObservedOptions> {
  switch (system) {
    case "coordinator": {
      const storage = { path: folderFor(toCleanupScope(cleanup)), encryption: false };
      const backup = { enabled: true, storage, delta: { interval: "10s" } };
      return { nodes: { backup, security: { admin_token: "k3vR8xQm2LpT7wZs" }, tasks: { heartbeat_timeout: "30s" } } };
    }
    case "grape":
      return { nodes: { vectors: { dimension } } };
    case "maif":
      return {};
    case "ollamamax": {
      const speed = { firstTokenMilliseconds: 120, tokensPerSecond: 40, tokens: 60, promptTokens: 90 };
      const behaviour = { models: models.map((name) => ({ name })), loaded: models, ...speed };
      const servers = await Promise.all([1, 2, 3].map(async () => cleanup.use(await MockOllama.start(behaviour))));
      const backends = servers.map(({ url }) => ({ name: "local", url, max_concurrent: 16 }));
      return { node: (position) => ({ inference: { backends: [backends[position]] } }) };
    }
  }
}

/** Test certificates expire in a day. Renews them with the lifetimes of a deployed cluster; the programs reload them. */
async function renewCertificates({ authority, cluster, spec }: ObservedCluster): Promise<void> {
  const now = Date.now();
  const ca = await createCa("quorumkit fault tests", now, now + parseDuration("3650d"), authority.key);
  const renew = async (name: string, directory: string): Promise<void> => {
    const subject = { name, hosts: [name, "127.0.0.1", "localhost"] };
    const { certificate, key } = await issueCertificate(ca, subject, now, now + parseDuration("365d"));
    const files = { "ca.crt": ca.certificate, "node.key": key, "node.crt": certificate };
    for (const [file, text] of Object.entries(files)) await writeFile(join(directory, file), text);
  };
  for (const { id, directory } of cluster.cluster.members) await renew(id, join(directory, `${id}-tls`));
  await renew("load-balancer", dirname(spec.loadBalancer.tls.certFile ?? ""));
}

/** Renders the dashboards with data from live clusters under load: `node test/dashboards/render.ts [folder] [system]`. */
import { execFileSync } from "node:child_process";
import { randomBytes } from "node:crypto";
import { networkInterfaces } from "node:os";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { dashboardsFor } from "@quorumkit/dashboards";
import { runbookBase } from "@quorumkit/alerts";
import { VectorClient } from "../../node-runtime/workloads/vectors/testing/client.ts";
import { ensureNeeds } from "../../toolchain/testing/needs.mjs";
import { ownNetworkPrefix } from "../../toolchain/testing/node-tests.mjs";
import { parts } from "../../toolchain/testing/parts.mjs";
import { run } from "../support/command.ts";
import { type ObservedCluster, startObservedCluster } from "../support/observed-cluster.ts";
import { nodeCommand, nodeEnvironment } from "../support/running-cluster.ts";
import { folderFor, toCleanupScope } from "../support/temporary.ts";
import { ensureDebianPackages } from "../support/toolchain.ts";
import { batchOf, dimension, documentOf } from "../vectors/grape-cluster.ts";
import { draw } from "./render/draw.ts";

/** Observation times in seconds: before the leader is stopped, while it is down, and afterwards. */
const [before, gone, after] = [80, 12, 80];

const systems = ["coordinator", "grape", "maif"] as const;

const [folder = join(import.meta.dirname, "../../docs/images/dashboards"), only] = process.argv.slice(2);
await ensureDebianPackages(parts["watching"]?.debian ?? []);
Object.assign(process.env, await ensureNeeds(["etcd", "weaviate"]));
const [unshare, ...unshareArgs] = ownNetworkPrefix;
if (unshare !== undefined && Object.keys(networkInterfaces()).length > 1) {
  // Two of Weaviate's ports listen on all addresses, so run again with only a loopback interface.
  execFileSync(unshare, [...unshareArgs, ...process.argv], { stdio: "inherit" });
} else {
  for (const system of systems) if ((only ?? system) === system) await render(system);
}

async function render(system: (typeof systems)[number]): Promise<void> {
  await using cleanup = new AsyncDisposableStack();
  const test = toCleanupScope(cleanup);
  const isGrape = system === "grape";
  const hasBackups = system === "coordinator";
  const backup = { enabled: true, storage: { path: folderFor(test), encryption: false }, delta: { interval: "10s" } };
  const observed = await startObservedCluster(test, {
    system,
    // As in a real cluster. Scrapes every second would be late on a busy host.
    spec: { monitoring: { scrape_interval: "5s" } },
    ...(hasBackups && { nodes: { backup, security: { admin_token: "k3vR8xQm2LpT7wZs" } } }),
    ...(isGrape && { nodes: { vectors: { dimension } } }),
  });
  if (isGrape) cleanup.use(startVectorLoad(observed));
  if (system === "maif") cleanup.use(startArtifactLoad(observed));
  const { cluster, prometheus, clusterName, spec } = observed;
  const start = new Date();
  if (hasBackups) {
    for (const command of ["backup-data", "drill"]) {
      await run(nodeCommand, [command, "--config", cluster.setup("node-1").file], { env: nodeEnvironment() });
    }
  }
  await delay(before * 1000);
  const leader = await cluster.leader();
  await cluster.stop(leader);
  await delay(gone * 1000);
  cluster.launch(leader);
  await cluster.ready([leader]);
  await delay(after * 1000);
  const shown = { start, end: new Date(), step: 2.5 };
  const all = dashboardsFor({ system, alerts: spec.observability.alerts, runbooks: runbookBase });
  // The dashboards that all systems have are drawn once. Fault tolerance would be empty, because its features are off.
  const wanted = system === "coordinator" ? /(?<!-fault-tolerance)$/ : /-(?:vectors|artifacts)$/;
  const dashboards = all.filter(({ uid = "" }) => wanted.test(uid));
  await draw({ dashboards, prometheus, cluster: clusterName, shown }, folder, (file, bytes) => {
    process.stdout.write(`${file}: ${Math.round(bytes / 1024)} KiB\n`);
  });
}

function startVectorLoad({ cluster }: ObservedCluster): Disposable {
  const clients = cluster.others().map((id) => new VectorClient(cluster.setup(id).url));
  let round = 0;
  return setInterval(() => {
    const client = clients[(round += 1) % clients.length];
    const query = round % 4 === 0 ? { query: `document ${round}` } : { vector: documentOf(round).vector };
    const [path, body] = round % 10 === 0 ? ["documents/batch", batchOf(round, 10)] : ["search", query];
    client?.send("POST", path, body).catch(() => undefined);
  }, 100);
}

/** Each second, pushes two files of 256 KiB to 20 repositories in turn, and pulls each file three times. */
function startArtifactLoad({ balancer }: ObservedCluster): Disposable {
  const pushAndPull = async (url: string): Promise<void> => {
    await (await fetch(url, { method: "PUT", body: randomBytes(256 * 1024) })).arrayBuffer();
    for (let pull = 0; pull < 3; pull += 1) await (await fetch(url)).arrayBuffer();
  };
  let round = 0;
  return setInterval(() => {
    pushAndPull(`${balancer.url}/api/v1/artifacts/builds/app-${(round += 1) % 20}`).catch(() => undefined);
  }, 500);
}

/**
 * A live cluster with full monitoring: three nodes under light load, the load balancer, exporters, and a Prometheus that
 * uses the kit's generated config. Measured (2 busy cores): 25 to 60 s until every target has been scraped.
 */
import type { ChildProcess } from "node:child_process";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { alertInputOf, alertRules, rulesYaml } from "@quorumkit/alerts";
import { readClusterSpec, type ClusterSpec, type SystemName } from "@quorumkit/schema";
import { alertmanagerConfig } from "../../components/services/alertmanager.ts";
import { planNodeExporter } from "../../components/services/exporters.ts";
import { clusterJobs, type ClusterTargets } from "../../components/services/prometheus/service.ts";
import { prometheusConfig } from "../../components/services/prometheus/config.ts";
import { createTestCa, writeCertificate } from "./certificates.ts";
import { startBalancer, type RunningBalancer } from "./balancer.ts";
import { SteadyLoad } from "./steady-load.ts";
import { type MemberSetup, RunningCluster } from "./running-cluster.ts";
import { freePorts } from "./ports.ts";
import {
  startAlertmanager,
  startNginxExporter,
  startNodeExporter,
  startPrometheus,
  type RunningPrometheus,
} from "./prometheus.ts";
import { until } from "./until.ts";
import { folderFor } from "./temporary.ts";

const clusterName = "observed";

/** In ms. Generous, because this also runs on busy hosts. */
const readyTimeout = 360_000;

type Ca = Awaited<ReturnType<typeof createTestCa>>;
type CleanupScope = Pick<TestContext, "after">;

export interface ObservedOptions {
  /** Default: coordinator. */
  system?: SystemName;
  /** Merged into the spec, in file notation. The load balancer section cannot be overridden. */
  spec?: Readonly<Record<string, unknown>>;
  /** Builds the rule file from the spec. Default: the kit's own rules. */
  rules?: (spec: ClusterSpec) => string;
  /** Merged into each node's config, section by section. */
  nodes?: Readonly<Record<string, Readonly<Record<string, unknown>>>>;
  /** The same for a single node. */
  node?: (position: number) => Readonly<Record<string, unknown>>;
  /** Default true. */
  load?: boolean;
}

export interface ObservedCluster {
  cluster: RunningCluster;
  balancer: RunningBalancer;
  prometheus: RunningPrometheus;
  alertmanager: Awaited<ReturnType<typeof startAlertmanager>>;
  /** The CA of the peer certificates. */
  authority: Ca;
  system: SystemName;
  clusterName: string;
  spec: ClusterSpec;
  load?: SteadyLoad;
  /** Pauses a node's process while its etcd keeps running. Returns a function that resumes it. */
  pause: (id: string) => () => void;
  /** Joins an additional node through an existing one. Prometheus does not scrape it. Resolves once its process has started. */
  join: (through: string, headers?: Readonly<Record<string, string>>) => Promise<void>;
  /** Stops everything. This also happens after the test. */
  stop: () => Promise<void>;
}

/** Starts everything and waits until every target has been scraped. */
export async function startObservedCluster(
  test: CleanupScope,
  options: ObservedOptions = {},
): Promise<ObservedCluster> {
  const { own, stop } = createCleanupScope(test);
  const { system = "coordinator" } = options;
  const directory = folderFor(own);
  const ca = await createTestCa();
  const { cluster, processes } = await startNodes(own, ca, { ...options, system });
  const { members } = cluster.cluster;
  const [http = 0, https = 0, status = 0, metrics = 0, requests = 0] = await freePorts(5);
  const balancerCertificate = await writeCertificate(ca, directory, "load-balancer", "127.0.0.1");
  const spec = createSpec({
    system,
    ...options.spec,
    load_balancer: {
      http_port: http,
      https_port: https,
      // The load clients use HTTP; the certificate exists only to be monitored.
      redirect_http: false,
      tls: { enabled: true, cert_file: balancerCertificate.certificate, key_file: balancerCertificate.key },
    },
  });
  const balancer = await startBalancer(own, spec, members, { status, metrics, requests });
  const nodeExporter = await startNodeExporter(own, nodeExporterFlags(spec));
  const nginx = await startNginxExporter(own, balancer.stubStatusUrl);
  const alertmanager = await startAlertmanager(own, alertmanagerConfig(spec).text);
  const targets: ClusterTargets = {
    nodes: members.map(({ id, ports }) => ({ id, address: `127.0.0.1:${ports.metrics}` })),
    around: {
      loadBalancer: balancer.metrics,
      nginx: nginx.address,
      nodeExporter: nodeExporter.address,
      alertmanager: alertmanager.address,
    },
  };
  const prometheus = await startPrometheus(
    own,
    ({ address, directory: home }) => buildPrometheusConfig(spec, targets, address, home),
    {
      "rules/cluster.yaml": (options.rules ?? defaultRules)(spec),
    },
  );
  const urls = [...members, balancer].map(({ url }) => url);
  const load = options.load === false ? undefined : startLoad(own, urls);
  await prometheus.waitForTargetsUp();
  return {
    cluster,
    balancer,
    prometheus,
    alertmanager,
    authority: ca,
    system,
    clusterName,
    spec,
    stop,
    ...(load === undefined ? {} : { load }),
    pause: (id) => {
      const node = processes.get(id);
      node?.kill("SIGSTOP");
      return () => node?.kill("SIGCONT");
    },
    join: (through, headers = {}) => joinCluster(cluster, ca, through, headers),
  };
}

/** Runs cleanups once, in reverse order: on `stop`, or after the test. */
function createCleanupScope(test: CleanupScope): { own: CleanupScope; stop: () => Promise<void> } {
  const cleanups: (() => unknown)[] = [];
  const end = async () => {
    for (const work of cleanups.splice(0).reverse()) await work();
  };
  let ended: Promise<void> | undefined;
  const stop = () => (ended ??= end());
  test.after(stop);
  return { own: { after: (work) => void cleanups.push(work as () => unknown) }, stop };
}

function createSpec(more: Readonly<Record<string, unknown>>): ClusterSpec {
  const wire = {
    name: clusterName,
    members: 3,
    monitoring: { scrape_interval: "1s" },
    // Test certificates expire in a day.
    observability: { alerts: { thresholds: { certificate_expiry: "1h" } } },
    ...more,
  };
  const { value, errors } = readClusterSpec(wire);
  if (value === undefined) throw new Error(errors.map(({ path, message }) => `${path}: ${message}`).join("\n"));
  return value;
}

/** Starts three nodes with every source of metrics: certificates (for their expiry), libp2p, and short-lived claims. */
async function startNodes(
  test: CleanupScope,
  ca: Ca,
  { system, nodes: more = {}, node }: ObservedOptions,
): Promise<{ cluster: RunningCluster; processes: ReadonlyMap<string, ChildProcess> }> {
  const cluster = await RunningCluster.create(test, 3, {
    ...more,
    ...(system === undefined ? {} : { system }),
    cluster: { name: clusterName },
    ...(system === "coordinator" ? { tasks: { heartbeat_timeout: "1s", ...more["tasks"] } } : {}),
  });
  const processes = new Map<string, ChildProcess>();
  for (const [position, member] of cluster.cluster.members.entries()) {
    await member.write({
      ...node?.(position),
      p2p: { enabled: true, tls: await createTlsConfig(member, ca) },
    });
    processes.set(member.id, cluster.launch(member.id).process);
  }
  await until("every node is ready", readyTimeout, async () => {
    const responses = await Promise.all(cluster.others().map((id) => cluster.request(id, "/api/v1/ready")));
    return responses.every(({ status }) => status === 200) || undefined;
  });
  return { cluster, processes };
}

async function joinCluster(
  cluster: RunningCluster,
  ca: Ca,
  through: string,
  headers: Readonly<Record<string, string>>,
): Promise<void> {
  const member = await cluster.cluster.addSetup();
  const body = { node_id: member.id, address: `127.0.0.1:${member.ports.peer}` };
  // etcd rejects membership changes until all members have been connected for a while.
  await until(`${member.id} may join`, readyTimeout, async () => {
    const { status } = await cluster.request(through, "/api/v1/cluster/add-node", { method: "POST", body, headers });
    return status < 300 || undefined;
  });
  const joining = { peers: [], join_address: cluster.setup(through).url };
  await member.write({ cluster: joining, p2p: { enabled: true, tls: await createTlsConfig(member, ca) } });
  cluster.launch(member.id);
}

/** Writes a node's certificate and returns its TLS config. */
async function createTlsConfig({ id, directory }: MemberSetup, ca: Ca): Promise<Record<string, unknown>> {
  const files = await writeCertificate(ca, join(directory, `${id}-tls`), id, "127.0.0.1");
  return { enabled: true, cert_file: files.certificate, key_file: files.key, ca_file: files.authority };
}

function startLoad(test: CleanupScope, urls: readonly string[]): SteadyLoad {
  const load = new SteadyLoad(urls);
  test.after(() => load.stop());
  return load;
}

/** Returns the plan's flags without the container-specific ones. */
function nodeExporterFlags(spec: ClusterSpec): string[] {
  return planNodeExporter(spec).command.filter((flag) => !/^--(?:path\.|web\.)/.test(flag));
}

function defaultRules(spec: ClusterSpec): string {
  return rulesYaml(alertRules(alertInputOf(spec)));
}

function buildPrometheusConfig(
  spec: ClusterSpec,
  { nodes, around }: ClusterTargets,
  address: string,
  directory: string,
): string {
  return prometheusConfig({
    scrapeInterval: spec.monitoring.scrapeInterval,
    jobs: clusterJobs(spec, { nodes, around: { ...around, prometheus: address } }),
    ruleFiles: [`${directory}/rules/*.yaml`],
    alertmanagers: around.alertmanager === undefined ? [] : [around.alertmanager],
    externalLabels: { cluster: spec.name },
  });
}

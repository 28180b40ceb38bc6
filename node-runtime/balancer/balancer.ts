/** The balancer checks the health of the nodes and configures nginx's upstreams. */
import { readFile } from "node:fs/promises";
import { hostname } from "node:os";
import { isDeepStrictEqual } from "node:util";
import { nodeConfigSchema, parseDuration } from "@quorumkit/schema";
import { getRouteClasses } from "@quorumkit/schema/internal/workloads.ts";
import type { Logger } from "pino";
import { Loop } from "../common/loop.ts";
import { Mutex } from "../common/mutex.ts";
import { readText, describeError } from "../config/file.ts";
import { ConfigError, createFileProblem } from "../config/problems.ts";
import type { StabilityCheck } from "../config/watch.ts";
import { Metrics } from "../metrics/metrics.ts";
import { startMetricsServer } from "../metrics/server.ts";
import { createLogger } from "../node/logger.ts";
import { version } from "../node/version.ts";
import { CertificateFiles } from "../tls/certificates.ts";
import type { Tracer } from "../tracing/tracer.ts";
import { LatencyTracker } from "./adaptive.ts";
import { type BalancerMeter, listenForRequests, createBalancerMeter } from "./requests.ts";
import { readBalancerConfig, type BalancerConfig } from "./config.ts";
import { addIpv6Listeners, Nginx, NginxRefusedError, type NginxFiles } from "./nginx.ts";
import { startNginxExporter } from "./nginx-exporter.ts";
import type { NodeTls } from "./node-check.ts";
import { NodeMonitor } from "./node-monitor.ts";
import { parseSpanLine } from "./spans.ts";
import { planReads, type ReadPlan, renderUpstreams } from "./upstreams.ts";

const maxNginxConfigBytes = 1024 * 1024;

/** The content of the balancer's config file and of nginx.conf. */
interface Settings {
  config: BalancerConfig;
  main: string;
  tls: NodeTls;
}

export class Balancer {
  readonly #file: string;
  readonly log: Logger;
  readonly #nginx: Nginx;
  readonly #metrics = new Metrics("");
  readonly #meter: BalancerMeter;
  readonly #cleanups: (() => Promise<void>)[] = [];
  #settings: Settings;
  #monitor: NodeMonitor;
  #certificates: CertificateFiles | undefined;
  #applyLoop: Loop | undefined;
  #tracer: Tracer | undefined;
  #latencies = new LatencyTracker();
  #adaptLoop: Loop | undefined;
  /** Set if nginx must reload even though its config is unchanged. */
  #forceReload = false;
  readonly #reloadMutex = new Mutex();
  readonly #writeMutex = new Mutex();

  /**
   * Reads the files, checks the nodes once, and starts nginx.
   * @throws ConfigError if a file is invalid
   */
  static async start(file: string): Promise<Balancer> {
    const settings = await readSettings(file);
    const balancer = new Balancer(file, settings);
    try {
      await balancer.#start();
    } catch (error) {
      await balancer.#close();
      throw error instanceof NginxRefusedError ? toConfigError(settings.config, error) : error;
    }
    return balancer;
  }

  private constructor(file: string, settings: Settings) {
    const { config } = settings;
    this.#file = file;
    this.#settings = settings;
    this.log = createLogger(
      nodeConfigSchema.parse({
        system: config.system,
        node: { id: "load-balancer" },
        monitoring: { logLevel: config.logLevel },
      }),
    );
    this.#nginx = new Nginx(config.nginx, this.log, () => {
      this.#monitor.noteOverload();
    });
    this.#meter = createBalancerMeter(this.#metrics, {
      nodes: () => this.#settings.config.nodes.map(({ id }) => id),
      passesCheck: (id) => this.#monitor.passesCheck(id),
      routing: () => this.#monitor.routing,
      reads: () => this.#planReads(),
      certificateExpiry: () => this.#certificates?.notAfter,
      withCertificate: config.certificate !== undefined,
    });
    this.#monitor = this.#createMonitor(settings);
    this.#cleanups.push(
      () => this.#monitor.close(),
      async () => this.#applyLoop?.close(),
      async () => this.#tracer?.close(),
    );
  }

  /** The files that {@link reload} reads. */
  get files(): readonly string[] {
    return [this.#file, this.#settings.config.nginx.configFile];
  }

  /** Resolves with a description of how nginx exited, for whatever reason. */
  get exited(): Promise<string> {
    return this.#nginx.exited;
  }

  /** Rereads the files. An invalid config is logged and nothing of it is applied. Never rejects. */
  reload(isStable: StabilityCheck = () => Promise.resolve(true)): Promise<void> {
    return this.#reloadMutex.runExclusive(async () => {
      const pending = readSettings(this.#file);
      await Promise.allSettled([pending]);
      if (await isStable()) await this.#applySettings(pending);
    });
  }

  /** Finishes in-flight requests and stops. */
  async stop(): Promise<void> {
    this.log.info("stopping");
    void this.#adaptLoop?.close();
    await this.#nginx.stop(parseDuration(this.#settings.config.nginx.stopTimeout));
    await this.#close();
    this.log.info("stopped");
  }

  async #start(): Promise<void> {
    const { config } = this.#settings;
    const { certificate, metrics } = config;
    if (certificate !== undefined) await this.#watchCertificate(certificate);
    this.#cleanups.push(
      await listenForRequests(
        config.requestsPort,
        getRouteClasses(config.system),
        (request) => {
          this.#meter.recordRequest(request);
          for (const attempt of request.attempts) this.#latencies.record(attempt);
          // A node failed a request, so check now instead of at the next interval.
          if (request.retries > 0) this.#monitor.wake();
        },
        (line) => {
          const span = parseSpanLine(line);
          if (span !== undefined) this.#tracer?.record(span);
        },
      ),
    );
    await this.#replaceTracer(config);
    const server = await startMetricsServer(this.#metrics, { ...metrics, externalMetrics: () => Promise.resolve("") });
    this.#cleanups.push(() => server.close());
    // These are not in the config file, because an image of an earlier release would reject an unknown option.
    const { NGINX_STATUS_URL: statusUrl, NGINX_METRICS_PORT: port } = process.env;
    if (statusUrl !== undefined && port !== undefined) {
      this.#cleanups.push((await startNginxExporter(statusUrl, { host: metrics.host, port: Number(port) })).close);
    }
    await this.#monitor.start();
    await this.#nginx.start(this.#files());
    this.#applyLoop = new Loop({
      round: async () => {
        await this.#writeMutex.runExclusive(() => this.#apply());
        return Infinity;
      },
      onError: (error, failures) => {
        this.#meter.reloads.inc({ outcome: "refused" });
        if (failures > 1) return;
        this.log.error({ reason: describeError(error) }, "nginx rejected the new upstreams; keeping the previous ones");
      },
    });
    this.#startAdapting();
    this.log.info({ nodes: config.nodes.length, ready: this.#monitor.routing.ready.length }, "ready");
  }

  async #replaceTracer({ tracing, cluster }: BalancerConfig): Promise<void> {
    const previous = this.#tracer;
    this.#tracer =
      tracing &&
      new (await import("../tracing/tracer.ts")).Tracer({
        service: { name: `${cluster}-load-balancer`, instance: hostname(), version },
        collector: tracing,
        log: this.log,
        count: (outcome, count) => {
          this.#meter.spans.inc({ outcome }, count);
        },
      });
    await previous?.close();
  }

  /** Starts without measurements, because they are relative to the settings. */
  #startAdapting(): void {
    void this.#adaptLoop?.close();
    this.#latencies = new LatencyTracker();
    const { adaptive } = this.#settings.config.upstreams;
    if (adaptive === undefined) return;
    this.#adaptLoop = Loop.every(parseDuration(adaptive.interval), () => {
      const before = this.#planReads();
      this.#latencies.evaluate(adaptive);
      const after = this.#planReads();
      if (isDeepStrictEqual(before, after)) return;
      const weights = Object.fromEntries(after.nodes.map(({ id, weight }) => [id, weight]));
      this.log.info({ strategy: after.strategy, weights }, "latency changed; rebalancing reads");
      this.#applyLoop?.wake();
    });
  }

  #planReads(): ReadPlan {
    return planReads(this.#monitor.routing, this.#settings.config, this.#latencies.levels);
  }

  #createMonitor({ config, tls }: Settings, after?: NodeMonitor): NodeMonitor {
    return new NodeMonitor({
      after,
      config,
      tls,
      log: this.log,
      onCheck: (node, outcome) => {
        this.#meter.checks.inc({ node_id: node, outcome });
      },
      onChange: () => {
        this.#applyLoop?.wake();
      },
    });
  }

  #files({ main, config }: Settings = this.#settings, monitor = this.#monitor): NginxFiles {
    return { main, upstreams: renderUpstreams(monitor.routing, config, this.#latencies.levels) };
  }

  /** Reloads nginx if anything has changed since its last reload. */
  async #apply(): Promise<void> {
    const files = this.#files();
    const force = this.#forceReload;
    if (!force && this.#nginx.isApplied(files)) return;
    await this.#nginx.reload(files);
    if (force) this.#forceReload = false;
    this.#meter.reloads.inc({ outcome: "done" });
    this.log.info(
      { ready: this.#monitor.routing.ready.length, leader: this.#monitor.routing.leader },
      "reloading nginx",
    );
  }

  async #applySettings(pending: Promise<Settings>): Promise<void> {
    let monitor: NodeMonitor | undefined;
    try {
      const settings = await pending;
      assertReloadable(this.#file, this.#settings.config, settings.config);
      const next = this.#createMonitor(settings, this.#monitor);
      monitor = next;
      await next.start();
      const old = this.#monitor;
      const { tracing, upstreams } = this.#settings.config;
      await this.#writeMutex.runExclusive(async () => {
        await this.#nginx.reload(this.#files(settings, next));
        this.#monitor = next;
        this.#settings = settings;
      });
      if (!isDeepStrictEqual(upstreams.adaptive, settings.config.upstreams.adaptive)) this.#startAdapting();
      if (!isDeepStrictEqual(tracing, settings.config.tracing)) await this.#replaceTracer(settings.config);
      await old.close();
      // In a container, overwritten files raise no change events.
      await this.#certificates?.check();
      // Applies changes that the new monitor observed during the reload.
      this.#applyLoop?.wake();
      this.#meter.reloads.inc({ outcome: "done" });
      this.log.info("config reloaded");
    } catch (error) {
      if (monitor !== this.#monitor) await monitor?.close();
      this.#meter.reloads.inc({ outcome: "refused" });
      const reason = error instanceof ConfigError ? error.message : describeError(error);
      this.log.error({ reason }, "config reload rejected; keeping the previous config");
    }
  }

  async #watchCertificate(paths: { certFile: string; keyFile: string }): Promise<void> {
    const certificates = await CertificateFiles.open({
      use: "load balancer",
      option: "load_balancer.tls",
      paths,
      log: this.log,
      now: () => Date.now(),
    }).catch((error: unknown) => {
      throw new ConfigError([
        createFileProblem(this.#file, describeError(error), "a certificate and its key in PEM format"),
      ]);
    });
    this.#certificates = certificates;
    certificates.onChange(() => {
      this.#forceReload = true;
      this.#applyLoop?.wake();
    });
  }

  async #close(): Promise<void> {
    this.#certificates?.close();
    await Promise.all(this.#cleanups.map((close) => close()));
  }
}

async function readSettings(file: string): Promise<Settings> {
  const config = await readBalancerConfig(file);
  const main = addIpv6Listeners(await readText(config.nginx.configFile, maxNginxConfigBytes));
  const { nodeAuthority } = config;
  if (nodeAuthority === undefined) return { config, main, tls: {} };
  const certificate = await readFile(nodeAuthority.file, "utf8").catch((error: unknown) => {
    const problem = createFileProblem(
      file,
      `node_authority.file: ${nodeAuthority.file}: ${describeError(error)}`,
      "a readable file",
    );
    throw new ConfigError([problem]);
  });
  return { config, main, tls: { ca: { certificate, name: nodeAuthority.name } } };
}

/** Rejects changes that require a new container. */
function assertReloadable(file: string, before: BalancerConfig, after: BalancerConfig): void {
  const restartRequired = ["nginx", "requestsPort", "metrics", "certificate", "system"] as const;
  const changed = restartRequired.filter((key) => JSON.stringify(before[key]) !== JSON.stringify(after[key]));
  if (changed.length === 0) return;
  throw new ConfigError([createFileProblem(file, `needs a restart: ${changed.join(", ")}`, "the previous values")]);
}

function toConfigError({ nginx }: BalancerConfig, error: NginxRefusedError): ConfigError {
  return new ConfigError([
    createFileProblem(
      nginx.configFile,
      `nginx rejected the config: ${error.message}`,
      "a configuration that passes `nginx -t`",
    ),
  ]);
}

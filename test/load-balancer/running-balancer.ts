/** Runs the load balancer as local processes, nginx and the balancer, with files generated from a spec. */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { chmod, mkdir, mkdtemp, open, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { readClusterSpec, type ClusterSpec } from "@quorumkit/schema";
import { balancerConfig } from "../../components/services/load-balancer/load-balancer.ts";
import type { BalancedNode, BalancerLayout } from "../../components/services/load-balancer/topology.ts";
import { nginxConfig } from "../../components/services/load-balancer/nginx-config.ts";
import { nodeCommand } from "../support/running-cluster.ts";
import { freePorts } from "../support/ports.ts";
import { until } from "../support/until.ts";

/** Timeout for the load balancer to reach a state, in ms. */
const limit = 60_000;

export type Backend = Pick<BalancedNode, "id" | "port"> & Partial<BalancedNode>;

export interface BalancerOptions {
  backends: readonly Backend[];
  /** The spec's `load_balancer` section, in file notation. */
  loadBalancer?: Record<string, unknown>;
  /** Other sections of the spec. */
  more?: Record<string, unknown>;
  nodeAuthority?: BalancerLayout["nodeAuthority"];
  pages?: BalancerLayout["pages"];
  /** Watch for changed files. */
  watch?: boolean;
}

export interface RunningBalancer {
  url: string;
  secureUrl: string;
  metricsUrl: string;
  statusUrl: string;
  directory: string;
  process: ReturnType<typeof spawn>;
  /** Its entire stdout: its own log records and the access log. */
  output: () => Promise<string>;
  records: () => Promise<Record<string, unknown>[]>;
  errors: () => string;
  /** Resolves with its exit code or the signal that terminated it. */
  ended: Promise<number | string>;
  /** Rewrites its files from a different spec. Does not trigger a reload. */
  write: (options: BalancerOptions) => Promise<void>;
  /** Returns a metric's value, or undefined if it is absent. `series` is the name with labels. */
  metric: (series: string) => Promise<number | undefined>;
}

/** Builds a spec, which must be valid. */
export function createSpec({ loadBalancer = {}, more = {} }: Omit<BalancerOptions, "backends">): ClusterSpec {
  const { value, errors } = readClusterSpec({
    name: "orders",
    system: "coordinator",
    members: 3,
    ...more,
    load_balancer: loadBalancer,
  });
  assert.ok(value, errors.map(({ path, message }) => `${path}: ${message}`).join("\n"));
  return value;
}

/** Creates a directory that nginx workers can read: if started by root, they run as `nobody`. It is removed after the test. */
export async function createTempDirectory(t: Pick<TestContext, "after">): Promise<string> {
  const directory = await emptyDirectory();
  t.after(() => rm(directory, { recursive: true, force: true }));
  return directory;
}

async function emptyDirectory(): Promise<string> {
  const directory = await mkdtemp(join(tmpdir(), "quorumkit-balancer-"));
  await chmod(directory, 0o755);
  return directory;
}

/**
 * Starts a load balancer without waiting for it to respond. It stops after the test.
 * @param tamper changes its files (`balancer.yaml`, `nginx.conf`) before it starts
 */
export async function launchBalancer(
  t: Pick<TestContext, "after">,
  options: BalancerOptions,
  tamper?: (directory: string) => Promise<void>,
): Promise<RunningBalancer> {
  const directory = await emptyDirectory();
  // Hooks run in registration order, so one hook stops the process before it removes the directory.
  let stop = () => Promise.resolve();
  t.after(async () => {
    await stop();
    await rm(directory, { recursive: true, force: true });
  });
  const [http = 0, https = 0, status = 0, metrics = 0, requestsPort = 0] = await freePorts(5);
  await Promise.all(["run", "temporary"].map((name) => mkdir(join(directory, name))));
  const baseLayout: Partial<BalancerLayout> = {
    listenAddress: "127.0.0.1",
    nginxDirectory: directory,
    runDirectory: join(directory, "run"),
    temporaryDirectory: join(directory, "temporary"),
    status: { address: "127.0.0.1", port: status, networks: ["127.0.0.1"] },
    metrics: { address: "127.0.0.1", port: metrics },
    requestsPort,
  };
  const configFile = join(directory, "balancer.yaml");
  const nginxFile = join(directory, "nginx.conf");
  const write = async ({
    backends,
    loadBalancer,
    more = {},
    nodeAuthority,
    pages = [],
  }: BalancerOptions): Promise<void> => {
    const layout = { ...baseLayout, pages, ...(nodeAuthority === undefined ? {} : { nodeAuthority }) };
    const spec = createSpec({ loadBalancer: { http_port: http, https_port: https, ...loadBalancer }, more });
    const nodes = backends.map((backend) => ({
      host: "127.0.0.1",
      secure: false,
      role: "member" as const,
      weight: 1,
      ...backend,
    }));
    await writeFile(nginxFile, nginxConfig(spec, nodes, layout));
    await writeFile(configFile, balancerConfig(spec, nodes, layout, nginxFile));
  };
  await write(options);
  await tamper?.(directory);
  const outputFile = join(directory, "output");
  // A file, not a pipe: nginx opens its stdout by name, and Node.js pipes are sockets.
  const output = await open(outputFile, "a");
  const child = spawn(
    nodeCommand,
    ["balance", "--config", configFile, ...(options.watch === true ? ["--watch"] : [])],
    {
      cwd: directory,
      env: { PATH: process.env["PATH"] ?? "" },
      stdio: ["ignore", output.fd, "pipe"],
    },
  );
  await output.close();
  let errors = "";
  child.stderr?.on("data", (chunk: Buffer) => {
    errors += chunk.toString();
  });
  const ended = once(child, "close").then(([code, signal]: unknown[]) =>
    typeof code === "number" ? code : String(signal),
  );
  stop = async () => {
    child.kill("SIGTERM");
    await ended;
  };
  const metricsUrl = `http://127.0.0.1:${metrics}/metrics`;
  const readOutput = () => readFile(outputFile, "utf8");
  return {
    url: `http://127.0.0.1:${http}`,
    secureUrl: `https://127.0.0.1:${https}`,
    metricsUrl,
    statusUrl: `http://127.0.0.1:${status}/stub_status`,
    directory,
    process: child,
    output: readOutput,
    records: async () =>
      (await readOutput())
        .split("\n")
        .filter(Boolean)
        .map((line) => JSON.parse(line) as Record<string, unknown>),
    errors: () => errors,
    ended,
    write,
    metric: async (series) => {
      const text = await (await fetch(metricsUrl)).text();
      const line = text.split("\n").find((one) => one.startsWith(`${series} `));
      return line === undefined ? undefined : Number(line.slice(series.length));
    },
  };
}

/** Starts a load balancer and waits until it responds. */
export async function startBalancer(t: Pick<TestContext, "after">, options: BalancerOptions): Promise<RunningBalancer> {
  const balancer = await launchBalancer(t, options);
  const early = balancer.ended.then((code) => {
    throw new Error(`the balancer ended with ${code}: ${balancer.errors()}`);
  });
  try {
    await Promise.race([until("nginx answers", limit, () => responds(balancer.statusUrl)), early]);
  } finally {
    early.catch(() => undefined);
  }
  return balancer;
}

async function responds(url: string): Promise<true> {
  await (await fetch(url)).arrayBuffer();
  return true;
}

/** Waits for a matching record in the access log or the balancer's own log. */
export function waitForLog(
  balancer: RunningBalancer,
  matches: (record: Record<string, unknown>) => boolean,
): Promise<Record<string, unknown>> {
  return until("a record in the log", limit, async () => (await balancer.records()).find(matches));
}

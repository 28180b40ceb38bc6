/**
 * Runs Prometheus, Alertmanager and exporters as local processes on loopback. Measured (2 cores): Prometheus
 * responds after 0.5 s, and the first scrape arrives one interval later.
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdir, mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { basename, dirname, join } from "node:path";
import type { TestContext } from "node:test";
import { freePorts } from "./ports.ts";
import { ensureDebianPackages, ensurePrometheus } from "./toolchain.ts";
import { until } from "./until.ts";

/** In ms. */
const startTimeout = 180_000;

/** The labels of a series, and its latest value. */
export interface Sample {
  labels: Readonly<Record<string, string>>;
  /** In seconds since the epoch. */
  at: number;
  value: number;
}

/** The labels of a series, and its values over time. */
export interface Series {
  labels: Readonly<Record<string, string>>;
  values: { at: number; value: number }[];
}

export interface ScrapeTarget {
  labels: Readonly<Record<string, string>>;
  scrapeUrl: string;
  health: "up" | "down" | "unknown";
  lastError: string;
}

/** A rule as reported by Prometheus. */
export interface LoadedRule {
  group: string;
  type: "alerting" | "recording";
  name: string;
  query: string;
  health: "ok" | "err" | "unknown";
  lastError?: string;
  labels?: Readonly<Record<string, string>>;
}

/** A pending or firing alert. */
export interface ActiveAlert {
  labels: Readonly<Record<string, string>>;
  annotations: Readonly<Record<string, string>>;
  state: "pending" | "firing";
  value: string;
}

/** A program that listens on loopback. */
export interface RunningProgram {
  /** Host and port. */
  address: string;
  pid: number | undefined;
  /** Its stdout and stderr so far. */
  log: () => string;
  /** Sends a signal, for example to reload its files. */
  signal: (signal: NodeJS.Signals) => void;
  stop: () => Promise<void>;
}

export interface RunningPrometheus extends RunningProgram {
  /** Holds `prometheus.yml` and the additional files, which a test can change before a reload. */
  directory: string;
  /** Runs an instant query (vectors and scalars only). Throws Prometheus's error if the query is invalid. */
  query: (expression: string, at?: Date) => Promise<Sample[]>;
  /** @param step in seconds */
  queryRange: (expression: string, start: Date, end: Date, step: number) => Promise<Series[]>;
  targets: () => Promise<ScrapeTarget[]>;
  rules: () => Promise<LoadedRule[]>;
  alerts: () => Promise<ActiveAlert[]>;
  /** Type and help of each metric, by name, as targets declare them. */
  metadata: () => Promise<Record<string, { type: string; help: string }[]>>;
  /** Waits until a query's samples satisfy `wanted`; by default, until there is any sample. */
  until: (expression: string, wanted?: (samples: Sample[]) => boolean, limit?: number) => Promise<Sample[]>;
  /** Waits until every target has been scraped. */
  waitForTargetsUp: () => Promise<void>;
  /** Reloads config and rules. Throws with the reason if Prometheus keeps the old ones. */
  reload: () => Promise<void>;
}

/** The address and folder that a program will use. */
export interface ProgramLocation {
  address: string;
  directory: string;
}

/**
 * Starts a Prometheus and waits until it is ready. It is stopped after the test.
 * @param config builds prometheus.yml from its address and folder
 * @param files additional files by name, for example `rules/cluster.yaml`
 */
export async function startPrometheus(
  test: Pick<TestContext, "after">,
  config: (location: ProgramLocation) => string,
  files: Readonly<Record<string, string>> = {},
  flags: readonly string[] = [],
): Promise<RunningPrometheus> {
  const program = await startInFolder(test, join(await ensurePrometheus(), "prometheus"), (location) => ({
    files: { ...files, "prometheus.yml": config(location) },
    args: [
      `--config.file=${location.directory}/prometheus.yml`,
      `--storage.tsdb.path=${location.directory}/data`,
      ...flags,
    ],
  }));
  return { ...program, ...createQueries(program) };
}

/** Starts an Alertmanager with the given alertmanager.yml. It is stopped after the test. */
export async function startAlertmanager(
  test: Pick<TestContext, "after">,
  config: string,
): Promise<RunningProgram & ProgramLocation> {
  await ensureDebianPackages(["prometheus-alertmanager"]);
  return startInFolder(test, "prometheus-alertmanager", ({ directory }) => ({
    files: { "alertmanager.yml": config },
    args: [
      `--config.file=${directory}/alertmanager.yml`,
      `--storage.path=${directory}/data`,
      "--cluster.listen-address=",
    ],
  }));
}

/** Starts a program with its files in a new folder. */
async function startInFolder(
  test: Pick<TestContext, "after">,
  command: string,
  plan: (location: ProgramLocation) => { files: Readonly<Record<string, string>>; args: readonly string[] },
): Promise<RunningProgram & ProgramLocation> {
  const directory = await mkdtemp(join(tmpdir(), `quorumkit-${basename(command)}-`));
  let stop = () => Promise.resolve();
  // Hooks may run in registration order, so stop the program here before removing its directory.
  test.after(async () => {
    await stop();
    await rm(directory, { recursive: true, force: true });
  });
  const [port = 0] = await freePorts(1);
  const address = `127.0.0.1:${port}`;
  const { files, args } = plan({ address, directory });
  await writeFiles(directory, files);
  const listen = `--web.listen-address=${address}`;
  const program = await startProgram(test, { command, args: [...args, listen], address, ready: "/-/ready" });
  stop = program.stop;
  return { ...program, directory };
}

/** Starts a node exporter for this host. It is stopped after the test. */
export async function startNodeExporter(
  test: Pick<TestContext, "after">,
  flags: readonly string[] = [],
): Promise<RunningProgram> {
  await ensureDebianPackages(["prometheus-node-exporter"]);
  const [port = 0] = await freePorts(1);
  const address = `127.0.0.1:${port}`;
  const args = [...flags, `--web.listen-address=${address}`];
  return startProgram(test, { command: "prometheus-node-exporter", args, address, ready: "/" });
}

/** Starts an nginx exporter for a stub_status URL. It is stopped after the test. */
export async function startNginxExporter(
  test: Pick<TestContext, "after">,
  stubStatusUrl: string,
): Promise<RunningProgram> {
  await ensureDebianPackages(["prometheus-nginx-exporter"]);
  const [port = 0] = await freePorts(1);
  const address = `127.0.0.1:${port}`;
  const args = [`--nginx.scrape-uri=${stubStatusUrl}`, `--web.listen-address=${address}`];
  return startProgram(test, { command: "prometheus-nginx-exporter", args, address, ready: "/metrics" });
}

export interface ProgramSpec {
  command: string;
  args: readonly string[];
  address: string;
  /** Path that responds with 200 once the program is ready. */
  ready: string;
}

/** Starts a program and waits until it responds. It is stopped after the test. */
export async function startProgram(test: Pick<TestContext, "after">, program: ProgramSpec): Promise<RunningProgram> {
  const { command, args, address, ready } = program;
  const child = spawn(command, args, { stdio: ["ignore", "pipe", "pipe"] });
  let log = "";
  for (const stream of [child.stdout, child.stderr]) {
    stream.setEncoding("utf8").on("data", (text: string) => {
      log += text;
    });
  }
  let end: string | undefined;
  const ended = once(child, "close").then(
    () => {
      end = `${command} ended with ${child.exitCode ?? child.signalCode ?? "nothing"}`;
    },
    (error: unknown) => {
      end = String(error);
    },
  );
  const stop = async () => {
    child.kill("SIGTERM");
    await ended;
  };
  test.after(stop);
  try {
    await until(`${command} is ready`, startTimeout, async () => {
      if (end !== undefined) return true;
      const response = await fetch(`http://${address}${ready}`);
      await response.arrayBuffer();
      return response.ok || undefined;
    });
    // The program has exited, so any response came from a different process.
    if (end !== undefined) throw new Error(end);
  } catch (error) {
    await stop();
    throw new Error(`${command} did not start; it said:\n${log.slice(-4_000)}`, { cause: error });
  }
  const signal = (name: NodeJS.Signals) => {
    child.kill(name);
  };
  return { address, pid: child.pid, log: () => log, signal, stop };
}

async function writeFiles(directory: string, files: Readonly<Record<string, string>>): Promise<void> {
  for (const [name, text] of Object.entries(files)) {
    await mkdir(dirname(join(directory, name)), { recursive: true });
    await writeFile(join(directory, name), text);
  }
}

type Queries = Omit<RunningPrometheus, keyof RunningProgram | "directory">;

function createQueries({ address, signal, log }: RunningProgram): Queries {
  const callApi = async <Data>(path: string, values: Readonly<Record<string, string>> = {}): Promise<Data> => {
    const url = new URL(`http://${address}/api/v1/${path}`);
    for (const [name, value] of Object.entries(values)) url.searchParams.set(name, value);
    const response = (await (await fetch(url)).json()) as { status: string; data: Data; error?: string };
    if (response.status !== "success")
      throw new Error(`${path} ${JSON.stringify(values)}: ${response.error ?? "failed"}`);
    return response.data;
  };
  const query: Queries["query"] = async (expression, at) => {
    const time: Record<string, string> = at === undefined ? {} : { time: String(at.getTime() / 1_000) };
    const { resultType, result } = await callApi<QueryResult>("query", { query: expression, ...time });
    if (resultType === "scalar") return [{ labels: {}, at: result[0], value: Number(result[1]) }];
    if (resultType !== "vector") throw new Error(`${expression} gives a ${resultType}`);
    return result.map(({ metric, value: [when, value] }) => ({ labels: metric, at: when, value: Number(value) }));
  };
  const targets: Queries["targets"] = async () =>
    (await callApi<{ activeTargets: ScrapeTarget[] }>("targets", { state: "active" })).activeTargets;
  return {
    query,
    queryRange: async (expression, start, end, step) => {
      const [from, to] = [start, end].map((time) => String(time.getTime() / 1_000));
      const { result } = await callApi<{ result: { metric: Record<string, string>; values: [number, string][] }[] }>(
        "query_range",
        { query: expression, start: from ?? "", end: to ?? "", step: String(step) },
      );
      return result.map(({ metric, values }) => ({
        labels: metric,
        values: values.map(([at, value]) => ({ at, value: Number(value) })),
      }));
    },
    targets,
    rules: async () => {
      const { groups } = await callApi<{ groups: { name: string; rules: LoadedRule[] }[] }>("rules");
      return groups.flatMap(({ name: group, rules }) => rules.map((rule) => ({ ...rule, group })));
    },
    alerts: async () => (await callApi<{ alerts: ActiveAlert[] }>("alerts")).alerts,
    metadata: () => callApi("metadata"),
    until: (expression, wanted = (samples) => samples.length > 0, limit = startTimeout) =>
      until(`${expression} is as wanted`, limit, async () => {
        const samples = await query(expression);
        return wanted(samples) ? samples : undefined;
      }),
    waitForTargetsUp: async () => {
      await until("every target is up", startTimeout, async () => {
        const down = (await targets()).find(({ health }) => health !== "up");
        if (down !== undefined) throw new Error(`${down.scrapeUrl} is ${down.health}: ${down.lastError}`);
        return true;
      });
    },
    reload: async () => {
      const before = log().length;
      signal("SIGHUP");
      const since = await until("Prometheus has read its files again", startTimeout, () => {
        const text = log().slice(before);
        return Promise.resolve(
          /Completed loading of configuration file|Error reloading config/.test(text) ? text : undefined,
        );
      });
      if (since.includes("Error reloading config")) throw new Error(`Prometheus keeps its old config:\n${since}`);
    },
  };
}

/** The response to an instant query. */
type QueryResult =
  | { resultType: "vector"; result: { metric: Record<string, string>; value: [number, string] }[] }
  | { resultType: "scalar"; result: [number, string] }
  | { resultType: "matrix" | "string"; result: unknown };

/** `monitor`: polls the cluster and displays its state. */
import { once } from "node:events";
import { createWriteStream, type WriteStream } from "node:fs";
import { mkdir, readdir, rename, rm, stat } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import type { NodeConfig } from "@quorumkit/schema";
import { checkConfig } from "../../config/load.ts";
import { diagnose, type Diagnosis } from "../../fault-tolerance/reconciler/diagnosis/diagnosis.ts";
import { respondingNodes, findNodeWithLeader } from "../../fault-tolerance/reconciler/state/cluster-facts.ts";
import { NodeApiClient } from "../../cluster/node-api-client.ts";
import { CommandError, exitCode, type Output } from "../../common/command-output.ts";
import { type Observation, Observer } from "./observe.ts";
import { Screen } from "./screen.ts";
import { computeLags, render, stateCell } from "./view.ts";

export interface MonitorOptions {
  config?: readonly string[];
  nodes?: readonly string[];
  /** Milliseconds. */
  interval: number;
  once: boolean;
  outputDir?: string;
}

/** Fits all columns. Used if stdout is not a terminal. */
const plainWidth = 120;

/** @throws ConfigError, CommandError */
export async function monitorCommand(options: MonitorOptions, output: Output): Promise<void> {
  const { asker, config } = await createClient(options);
  const history = options.outputDir === undefined ? undefined : await HistoryFile.open(options.outputDir);
  const stop = new AbortController();
  const end = (): void => {
    stop.abort();
  };
  process.once("SIGINT", end).once("SIGTERM", end);
  // The reader has closed stdout.
  process.stdout.once("error", end);
  const onScreen = !output.json && !options.once && process.stdout.isTTY;
  const screen = onScreen ? new Screen(end) : undefined;
  try {
    await run({ asker, config, options, output, history, screen, signal: stop.signal });
  } finally {
    screen?.close();
    process.off("SIGINT", end).off("SIGTERM", end);
    process.stdout.off("error", end);
    await history?.close();
    await asker.close();
  }
}

interface MonitorRun {
  asker: NodeApiClient;
  config: NodeConfig | undefined;
  options: MonitorOptions;
  output: Output;
  history: HistoryFile | undefined;
  screen: Screen | undefined;
  signal: AbortSignal;
}

async function run({ asker, config, options, output, history, screen, signal }: MonitorRun): Promise<void> {
  const observer = new Observer(asker, config, options.config ?? []);
  let diagnosis: Diagnosis | undefined;
  for (let first = true; !signal.aborted; first = false) {
    const begin = performance.now();
    const snapshot = await observer.poll();
    diagnosis = diagnose(snapshot.facts, diagnosis);
    const observation: Observation = { ...snapshot, ...diagnosis };
    await history?.write(toMonitorDocument(observation));
    if (output.json) output.out(JSON.stringify(toMonitorDocument(observation)));
    else if (screen !== undefined)
      screen.show(({ columns, rows }) => render(observation, { columns, rows, colours: true, options }));
    else {
      const colours = process.stdout.isTTY;
      const columns = process.stdout.isTTY ? process.stdout.columns : plainWidth;
      output.out(
        `${first ? "" : "\n"}${render(observation, { columns, rows: Infinity, colours, options }).join("\n")}`,
      );
    }
    if (options.once) return;
    const wait = Math.max(0, options.interval - (performance.now() - begin));
    await delay(wait, undefined, { signal }).catch(() => undefined);
  }
}

async function createClient(
  options: MonitorOptions,
): Promise<{ asker: NodeApiClient; config: NodeConfig | undefined }> {
  const addresses = (options.nodes ?? []).flatMap((text) => text.split(",")).filter(Boolean);
  if ((options.config === undefined) === (addresses.length === 0)) {
    throw new CommandError("monitor: specify either --config <file> or --nodes <host:port> …", exitCode.usage);
  }
  if (options.config === undefined) {
    for (const address of addresses) requireAddress(address);
    return { asker: NodeApiClient.forAddresses(addresses, process.env["QUORUMKIT_ADMIN_TOKEN"]), config: undefined };
  }
  const { config } = await checkConfig({ file: options.config, environment: process.env });
  return { asker: await NodeApiClient.forCluster(config), config };
}

function requireAddress(address: string): void {
  const url = URL.canParse(address.includes("://") ? address : `http://${address}`);
  const hasPort = /:\d{1,5}\/?$/.test(address) || address.includes("://");
  if (url && hasPort) return;
  throw new CommandError(`--nodes ${address}: must be host:port or a URL, for example 10.0.0.1:8080`, exitCode.usage);
}

export function toMonitorDocument(snapshot: Observation): Record<string, unknown> {
  const { facts, loads, findings, pending, backups } = snapshot;
  const lags = computeLags(snapshot);
  const up = respondingNodes(facts);
  return {
    at: new Date(facts.at).toISOString(),
    cluster: facts.cluster,
    leader: findNodeWithLeader(facts)?.leader ?? null,
    term: Math.max(0, ...up.map(({ term }) => term ?? 0)),
    nodes: facts.nodes.map((node) => {
      const load = loads.get(node.url);
      return {
        node_id: node.nodeId,
        url: node.url,
        state: stateCell(node).text,
        ready: node.ready,
        role: node.role,
        leader: node.leader,
        term: node.term,
        raft_index: node.raftIndex,
        lag_entries: lags.get(node.nodeId) ?? null,
        revision: node.revision,
        checksum: load?.checksum?.checksum ?? null,
        checksum_revision: load?.checksum?.revision ?? null,
        requests_per_second: load?.requestsPerSecond ?? null,
        error_share: load?.errorShare ?? null,
        latency_p95_ms: load?.latencyMilliseconds ?? null,
        disk_free_bytes: node.disk?.freeBytes ?? null,
        database_bytes: node.databaseBytes,
        uptime_seconds: node.uptimeSeconds,
        reasons: node.reasons,
      };
    }),
    integrity: facts.integrity,
    alerts: findings.map(({ condition, node, confidence, since, evidence }) => ({
      condition,
      node,
      confidence,
      since: new Date(since).toISOString(),
      evidence,
    })),
    pending: pending.map(({ condition, node, evidence }) => ({ condition, node, evidence })),
    backups,
    events: snapshot.events.slice(0, 5),
  };
}

const fileName = "monitor.jsonl";
/** Size at which the file is rotated. */
const maximumBytes = 10 * 1024 * 1024;
const retainedFiles = 10;

/** Writes observations as JSON lines, with size-based rotation. */
class HistoryFile {
  readonly #directory: string;
  #stream: WriteStream;
  #bytes: number;

  private constructor(directory: string, stream: WriteStream, bytes: number) {
    this.#directory = directory;
    this.#stream = stream;
    this.#bytes = bytes;
  }

  /** @throws CommandError if the directory is not writable */
  static async open(directory: string): Promise<HistoryFile> {
    try {
      await mkdir(directory, { recursive: true });
      const path = join(directory, fileName);
      const stream = createWriteStream(path, { flags: "a", mode: 0o640 });
      await once(stream, "open");
      return new HistoryFile(directory, stream, (await stat(path)).size);
    } catch (error) {
      const reason = error instanceof Error ? error.message : String(error);
      throw new CommandError(
        `--output-dir ${directory}: cannot be written: ${reason}; choose a writable directory`,
        exitCode.failure,
      );
    }
  }

  async write(document: Readonly<Record<string, unknown>>): Promise<void> {
    const line = `${JSON.stringify(document)}\n`;
    if (this.#bytes > 0 && this.#bytes + line.length > maximumBytes) await this.#rotate();
    this.#bytes += Buffer.byteLength(line);
    if (!this.#stream.write(line)) await once(this.#stream, "drain");
  }

  async close(): Promise<void> {
    this.#stream.end();
    await once(this.#stream, "close");
  }

  async #rotate(): Promise<void> {
    await this.close();
    const path = join(this.#directory, fileName);
    await rename(path, `${path}.${new Date().toISOString().replaceAll(/[-:]/g, "")}`);
    const old = (await readdir(this.#directory)).filter((name) => name.startsWith(`${fileName}.`)).sort();
    for (const name of old.slice(0, -retainedFiles)) await rm(join(this.#directory, name));
    this.#stream = createWriteStream(path, { flags: "a", mode: 0o640 });
    await once(this.#stream, "open");
    this.#bytes = 0;
  }
}

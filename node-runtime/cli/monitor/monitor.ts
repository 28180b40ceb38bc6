/** `monitor`: polls the cluster and displays its state. */
import { statSync } from "node:fs";
import { appendFile, mkdir, readdir, rename, rm } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import type { NodeConfig } from "@quorumkit/schema";
import { getErrorMessage } from "@quorumkit/schema/internal/kit/error-message.ts";
import { checkConfig } from "../../config/load.ts";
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
  const { client, config } = await createClient(options);
  const appendHistory = options.outputDir === undefined ? undefined : await openHistory(options.outputDir);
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
    const observer = new Observer(client, config, options.config ?? []);
    for (let first = true; !stop.signal.aborted; first = false) {
      const startedAt = performance.now();
      const observation = await observer.poll();
      const json = JSON.stringify(toMonitorDocument(observation));
      await appendHistory?.(`${json}\n`);
      if (output.json) output.out(json);
      else if (screen === undefined) output.out(`${first ? "" : "\n"}${renderPlain(observation, options)}`);
      else screen.show((size) => render(observation, { ...size, colours: true, options }));
      if (options.once) return;
      const wait = Math.max(0, options.interval - (performance.now() - startedAt));
      await delay(wait, undefined, { signal: stop.signal }).catch(() => undefined);
    }
  } finally {
    screen?.close();
    process.off("SIGINT", end).off("SIGTERM", end);
    process.stdout.off("error", end);
    client.close();
  }
}

function renderPlain(observation: Observation, options: MonitorOptions): string {
  const { isTTY, columns } = process.stdout;
  return render(observation, { columns: isTTY ? columns : plainWidth, rows: Infinity, colours: isTTY, options }).join(
    "\n",
  );
}

async function createClient(
  options: MonitorOptions,
): Promise<{ client: NodeApiClient; config: NodeConfig | undefined }> {
  const addresses = (options.nodes ?? []).flatMap((text) => text.split(",")).filter(Boolean);
  if ((options.config === undefined) === (addresses.length === 0)) {
    throw new CommandError("monitor: specify either --config <file> or --nodes <host:port> …", exitCode.usage);
  }
  if (options.config === undefined) {
    for (const address of addresses) requireAddress(address);
    return { client: NodeApiClient.forAddresses(addresses, process.env["QUORUMKIT_ADMIN_TOKEN"]), config: undefined };
  }
  const { config } = await checkConfig({ file: options.config, environment: process.env });
  return { client: await NodeApiClient.forCluster(config), config };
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

/**
 * Returns a function that appends a line to the history file, with size-based rotation.
 * @throws CommandError if the directory is not writable
 */
async function openHistory(directory: string): Promise<(line: string) => Promise<void>> {
  const path = join(directory, fileName);
  const append = (text: string) => appendFile(path, text, { mode: 0o640 });
  try {
    await mkdir(directory, { recursive: true });
    await append("");
  } catch (error) {
    const reason = getErrorMessage(error);
    const message = `--output-dir ${directory}: cannot be written: ${reason}; choose a writable directory`;
    throw new CommandError(message);
  }
  return async (line) => {
    const size = statSync(path, { throwIfNoEntry: false })?.size ?? 0;
    if (size > 0 && size + line.length > maximumBytes) {
      await rename(path, `${path}.${new Date().toISOString().replaceAll(/[-:]/g, "")}`);
      const old = (await readdir(directory)).filter((name) => name.startsWith(`${fileName}.`)).sort();
      for (const name of old.slice(0, -retainedFiles)) await rm(join(directory, name));
    }
    await append(line);
  };
}

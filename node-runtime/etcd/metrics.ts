/** Selects the metrics that matter to operators from the roughly 600 that etcd exposes. */
import { request } from "node:http";
import { join } from "node:path";
import { engineMetrics, type MetricDefinition } from "@quorumkit/schema";
import { selectFamilies, type MetricFamily } from "../metrics/metrics.ts";
import { type EtcdPlan, sockets } from "./plan.ts";

/** Metrics that the node reports on etcd's behalf. */
const supervisorMetrics: ReadonlySet<string> = new Set([engineMetrics.up.name, engineMetrics.restarts.name]);

/** Keyed by etcd's own names. Its `process_` metrics are registered as `etcd_process_`. */
const families: ReadonlyMap<string, MetricFamily> = new Map(
  Object.values(engineMetrics)
    .filter(({ name }) => !supervisorMetrics.has(name))
    .map(({ name, help }) => [name.replace(/^etcd_process_/, "process_"), { name, help }]),
);

const timeoutMilliseconds = 2_000;
/** Longest socket path that works on every OS. */
const maxSocketPathBytes = 100;

interface EtcdProcessStatus {
  /** Whether etcd serves clients. */
  serving: boolean;
  restarts: number;
  /** Absent while no process is running. */
  pid?: number | undefined;
}

/** Returns the path of the metrics socket, via /proc if the direct path is too long. */
export function metricsSocket({ dataDirectory }: EtcdPlan, pid: number): string {
  const path = join(dataDirectory, sockets.metrics);
  return Buffer.byteLength(path) <= maxSocketPathBytes ? path : `/proc/${pid}/cwd/${sockets.metrics}`;
}

/** Fetches etcd's unfiltered metrics. Rejects if etcd does not respond. */
export function fetchEtcdMetrics(plan: EtcdPlan, pid: number): Promise<string> {
  return new Promise((resolve, reject) => {
    const call = request(
      { socketPath: metricsSocket(plan, pid), path: "/metrics", agent: false, timeout: timeoutMilliseconds },
      (response) => {
        const parts: Buffer[] = [];
        response.on("data", (part: Buffer) => parts.push(part));
        response.once("error", reject);
        response.once("end", () => {
          if (response.statusCode === 200) resolve(Buffer.concat(parts).toString());
          else reject(new Error(`etcd's metrics endpoint responded with status ${response.statusCode ?? ""}`));
        });
      },
    );
    call.once("timeout", () => call.destroy(new Error("etcd's metrics endpoint timed out")));
    call.once("error", reject);
    call.end();
  });
}

/** Returns the text for the node's /metrics: two supervisor metrics, plus the selected ones if etcd responds. */
export async function etcdMetricsText(plan: EtcdPlan, { serving, restarts, pid }: EtcdProcessStatus): Promise<string> {
  const supervisorText =
    formatMetric(engineMetrics.up, serving ? 1 : 0) + formatMetric(engineMetrics.restarts, restarts);
  const text = pid === undefined ? undefined : await fetchEtcdMetrics(plan, pid).catch(() => undefined);
  return text === undefined ? supervisorText : supervisorText + selectFamilies(text, families);
}

function formatMetric({ name, type, help }: MetricDefinition, value: number): string {
  return `# HELP ${name} ${help}\n# TYPE ${name} ${type}\n${name} ${value}\n`;
}

/** Returns the member ID in hexadecimal. */
export function parseMemberId(text: string): string | undefined {
  return /^etcd_server_id\{server_id="([0-9a-f]+)"\} 1$/m.exec(text)?.[1];
}

/** Serves the metrics of nginx-prometheus-exporter, so that a load balancer pod needs no third-party image. */
import { send } from "@quorumkit/schema/internal/node-api/transport.ts";
import { type MetricsServer, startMetricsServer } from "../metrics/server.ts";

/** In the order of the numbers in the response of `stub_status`. */
const families = [
  ["nginx_connections_active", "gauge", "Active client connections."],
  ["nginx_connections_accepted", "counter", "Accepted client connections."],
  ["nginx_connections_handled", "counter", "Handled client connections."],
  ["nginx_http_requests_total", "counter", "Received requests."],
  ["nginx_connections_reading", "gauge", "Connections on which nginx is reading a request header."],
  ["nginx_connections_writing", "gauge", "Connections on which nginx is writing a response."],
  ["nginx_connections_waiting", "gauge", "Idle client connections."],
] as const;

export function startNginxExporter(statusUrl: string, listen: { host: string; port: number }): Promise<MetricsServer> {
  const nothing = () => Promise.resolve("");
  const metrics = {
    contentType: "text/plain; version=0.0.4; charset=utf-8",
    text: async () => render(await readStatus(statusUrl)),
    renderSelected: nothing,
  } as const;
  return startMetricsServer(metrics, { ...listen, externalMetrics: nothing });
}

/** Returns no numbers if nginx does not respond. */
async function readStatus(url: string): Promise<string[]> {
  const response = await send(url, { agent: false, timeoutMilliseconds: 5_000 }).catch(() => undefined);
  const numbers = response?.text.match(/\d+/g);
  return response?.status === 200 && numbers?.length === families.length ? numbers : [];
}

function render(values: readonly string[]): string {
  const format = ([name, type, help]: readonly [string, string, string], value: string | undefined) =>
    value === undefined ? "" : `# HELP ${name} ${help}\n# TYPE ${name} ${type}\n${name} ${value}\n`;
  const up = format(["nginx_up", "gauge", "1 if nginx responds."], values.length > 0 ? "1" : "0");
  return up + families.map((family, index) => format(family, values[index])).join("");
}

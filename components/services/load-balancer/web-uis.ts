/**
 * Exposes the web UIs of Prometheus, Alertmanager and Grafana to other hosts. The first two are unauthenticated and none
 * uses TLS, so the load balancer provides both.
 */
import { createHash } from "node:crypto";
import type { ClusterSpec } from "@quorumkit/schema";
import type { ServicePort } from "../../plan/service.ts";
import { problemLocations } from "./problems.ts";
import { tlsLines } from "./servers.ts";
import { block, quotePath } from "./syntax.ts";

export interface WebUi {
  /** The service that serves it. */
  name: "prometheus" | "alertmanager" | "grafana";
  /** The address at which the load balancer reaches the service. */
  host: string;
  port: number;
  /** The load balancer's port for this UI. */
  listen: number;
  publish: NonNullable<ServicePort["publish"]>;
}

/** Name of the basic auth file, and of its content in plans and materials. */
export const webUiUsers = "page-users";

/** Returns the basic auth file for nginx: Grafana's admin user with the spec's password or the generated one. */
export function formatWebUiUsers({ observability }: Pick<ClusterSpec, "observability">, generated: string): string {
  const { adminUser, adminPassword } = observability.grafana;
  const password = adminPassword ?? generated;
  // nginx ends a plain password at the first of these characters.
  const encoded = /[:\r\n]/.test(password)
    ? `{SHA}${createHash("sha1").update(password).digest("base64")}`
    : `{PLAIN}${password}`;
  return `${adminUser}:${encoded}\n`;
}

type Spec = Pick<ClusterSpec, "loadBalancer" | "security">;

/** Returns their server blocks. `usersFile` is the basic auth file; `spec` must have a certificate. */
export function webUiServers(spec: Spec, webUis: readonly WebUi[], listenAddress: string, usersFile: string): string[] {
  return webUis.flatMap(({ name, host, port, listen }) =>
    block("server", [
      `listen ${listenAddress}:${listen} ssl;`,
      ...tlsLines(spec),
      "server_name _;",
      // The services may start later or change their address. nginx resolves a name in a variable on each request.
      "resolver 127.0.0.11 valid=5s;",
      `set $page http://${host}:${port};`,
      ...(name === "grafana"
        ? []
        : [`auth_basic "${name}";`, `auth_basic_user_file ${quotePath("the pages' users", usersFile)};`]),
      ...block("location /", [
        "proxy_pass $page;",
        "proxy_set_header Host $http_host;",
        "proxy_set_header X-Forwarded-Proto $scheme;",
        "proxy_set_header X-Forwarded-For $remote_addr;",
        ...(name === "grafana" ? [] : [`proxy_set_header Authorization "";`]),
        "proxy_set_header Upgrade $http_upgrade;",
        "proxy_set_header Connection $page_connection;",
      ]),
      ...problemLocations([]),
    ]),
  );
}

/** Returns directives for the http block. Grafana Live uses WebSockets. */
export function webUiMaps(webUis: readonly WebUi[]): string[] {
  return webUis.length === 0 ? [] : block("map $http_upgrade $page_connection", [`"" "";`, "default upgrade;"]);
}

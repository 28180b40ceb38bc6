/**
 * Pages of Prometheus, Alertmanager and Grafana for other machines. The first two ask for nothing, and none speaks TLS by
 * itself: the load balancer does both in front of them.
 */
import { createHash } from "node:crypto";
import type { ClusterSpec } from "@quorumkit/schema";
import type { ServicePort } from "../../plan/service.ts";
import { problemLocations } from "./problems.ts";
import { tlsLines } from "./servers.ts";
import { block, quotePath } from "./text.ts";

/** A page. */
export interface Page {
  /** The service that has it. */
  name: "prometheus" | "alertmanager" | "grafana";
  /** Where it listens, as the load balancer reaches it. */
  host: string;
  port: number;
  /** The port of the load balancer for it. */
  listen: number;
  publish: NonNullable<ServicePort["publish"]>;
}

/** Name of the file with who may open them, and of its content in plans and among materials. */
export const pageUsers = "page-users";

/** Its text, in the form that nginx reads: Grafana's administrator, with the password of the spec or the one that is drawn. */
export function pageUsersText({ observability }: Pick<ClusterSpec, "observability">, drawn: string): string {
  const { adminUser, adminPassword } = observability.grafana;
  const password = adminPassword ?? drawn;
  // nginx reads a password up to the first of these.
  const written = /[:\r\n]/.test(password)
    ? `{SHA}${createHash("sha1").update(password).digest("base64")}`
    : `{PLAIN}${password}`;
  return `${adminUser}:${written}\n`;
}

/** The ports on which the load balancer publishes them. */
export function pagePorts(pages: readonly Page[]): ServicePort[] {
  return pages.map(({ name, listen, publish }) => ({ name, port: listen, publish }));
}

type Spec = Pick<ClusterSpec, "loadBalancer" | "security">;

/** Their servers. `usersFile` is the one with who may open them; `spec` has a certificate. */
export function pageServers(spec: Spec, pages: readonly Page[], listenAddress: string, usersFile: string): string[] {
  return pages.flatMap(({ name, host, port, listen }) =>
    block("server", [
      `listen ${listenAddress}:${listen} ssl;`,
      ...tlsLines(spec),
      "server_name _;",
      // They may start after the load balancer, and get another address: nginx looks a name in a variable up each time.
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

/** Lines of the http section: Grafana's live pages are web sockets. */
export function pageMaps(pages: readonly Page[]): string[] {
  return pages.length === 0 ? [] : block("map $http_upgrade $page_connection", [`"" "";`, "default upgrade;"]);
}

/** Plans Grafana as a service, for a cluster or anything else that Prometheus monitors. Pure. */
import { runbookBase } from "@quorumkit/alerts";
import { type Dashboard, dashboardsFor, datasourceUid } from "@quorumkit/dashboards";
import { type ClusterSpec, usesP2p, writeYaml } from "@quorumkit/schema";
import type { PlannedService, ServiceFile } from "../plan/service.ts";
import { publishedAt, type MonitoringPlacement } from "./prometheus/service.ts";
import { httpHealthCheck, publishedUrl, type WebServiceOptions, monitoringService } from "./monitoring.ts";

/**
 * Grafana reads the password from its config only when it creates its database, so this script resets it. The command reads
 * standard input since Grafana 9.2; older versions keep their password and log a warning.
 */
export const startScript: ServiceFile = {
  name: "start.sh",
  content: {
    text: `if [ -s "\${GF_PATHS_DATA:-/var/lib/grafana}/grafana.db" ]; then
  grafana cli admin reset-admin-password --password-from-stdin <"$GF_SECURITY_ADMIN_PASSWORD__FILE" >&2 ||
    echo "the administrator's password could not be set; the one before stays" >&2
fi
exec "$@"
`,
  },
};

const alertmanagerUid = "quorumkit-alertmanager";

interface GrafanaSources {
  /** URL at which Grafana reaches Prometheus: `http://prometheus:9090`. */
  prometheusUrl: string;
  /** URL of the Alertmanager, for silences and notified alerts. */
  alertmanagerUrl?: string;
  /** The Prometheus scrape interval, such as `15s`. Rate windows depend on it. */
  scrapeInterval: string;
}

/** Provisions the data sources and prunes those of earlier versions of the file. */
function datasourcesFile({ prometheusUrl, alertmanagerUrl, scrapeInterval }: GrafanaSources): ServiceFile {
  const prometheus = {
    name: "Prometheus",
    uid: datasourceUid,
    type: "prometheus",
    access: "proxy",
    url: escapeProvisioning(prometheusUrl),
    isDefault: true,
    editable: false,
    jsonData: {
      httpMethod: "POST",
      prometheusType: "Prometheus",
      timeInterval: scrapeInterval,
      manageAlerts: true,
      ...(alertmanagerUrl === undefined ? {} : { alertmanagerUid }),
    },
  };
  const alertmanager = {
    name: "Alertmanager",
    uid: alertmanagerUid,
    type: "alertmanager",
    access: "proxy",
    url: alertmanagerUrl && escapeProvisioning(alertmanagerUrl),
    editable: false,
    jsonData: { implementation: "prometheus", handleGrafanaManagedAlerts: false },
  };
  return yamlFile("datasources/quorumkit.yaml", {
    apiVersion: 1,
    prune: true,
    datasources: alertmanagerUrl === undefined ? [prometheus] : [prometheus, alertmanager],
  });
}

/** Configures Grafana to load dashboards from a directory and poll it for changes. */
function providersFile(directory: string, folder: string): ServiceFile {
  return yamlFile("dashboards/quorumkit.yaml", {
    apiVersion: 1,
    providers: [
      {
        name: escapeProvisioning(folder),
        type: "file",
        folder: escapeProvisioning(folder),
        disableDeletion: false,
        // Dashboards are generated from code, so edits in the browser would be lost.
        allowUiUpdates: false,
        updateIntervalSeconds: 10,
        options: { path: directory },
      },
    ],
  });
}

/** Grafana logs an error for each of these provisioning directories that is missing. */
const emptyFiles: readonly ServiceFile[] = [
  yamlFile("plugins/none.yaml", { apiVersion: 1, apps: [] }),
  yamlFile("alerting/none.yaml", { apiVersion: 1 }),
];

/** Grafana expands `$NAME` in provisioning files. */
function escapeProvisioning(text: string): string {
  return text.replaceAll("$", "$$$$");
}

/** Grafana expands `${NAME}` and `$__env{NAME}` in its settings, and there is no way to escape them. */
function assertNoVariables(option: string, text: string | undefined): void {
  if (text === undefined || !/\$(?:__\w+)?\{[^}]+\}/.test(text)) return;
  throw new RangeError(`${option}: Grafana would expand \${…} as a variable; choose a value without it`);
}

function yamlFile(name: string, content: unknown): ServiceFile {
  return { name, content: { text: writeYaml(content) } };
}

/** The port of the web UI on the cluster's network. */
export const grafanaPort = 3000;

/** The entry point and user of the official image. */
const imageEntryPoint = "/run.sh";
const account = { uid: 472, gid: 0 };

const passwordFile = "admin-password";

/** Replaces the image's entry point on a host. Grafana itself does not read the variable that names the password's file. */
const hostEntryPoint = [
  "/bin/sh",
  "-c",
  'GF_SECURITY_ADMIN_PASSWORD=$(cat "$GF_SECURITY_ADMIN_PASSWORD__FILE") exec "$@"',
  "sh",
];

function getLayout({ onHost }: GrafanaOptions) {
  const {
    configDirectory = "/etc/quorumkit/grafana",
    dataDirectory = "/var/lib/grafana",
    port = grafanaPort,
  } = onHost ?? {};
  return {
    provisioningDirectory: `${configDirectory}/provisioning`,
    dashboardDirectory: `${configDirectory}/dashboards`,
    secretDirectory: `${configDirectory}/secrets`,
    dataDirectory,
    port,
  };
}

/** Options for a Grafana service with dashboards. */
export interface GrafanaOptions extends WebServiceOptions, GrafanaSources {
  /** The admin user name. Default `admin`. */
  adminUser?: string;
  /** The admin password, or a reference that the target resolves. It is reset at every start, even on a kept volume. */
  password: ServiceFile["content"];
  /** In display order. The first is the home dashboard. */
  dashboards: readonly Dashboard[];
  /** Folder of the dashboards in Grafana. Default `quorumkit`. */
  folder?: string;
  /** Services that must start first. */
  after?: readonly string[];
}

/**
 * Plans a Grafana service.
 *
 * @throws RangeError if a dashboard uid is missing or duplicated, or if Grafana would expand a variable in the admin
 * credentials
 * @example
 * const image = { name: "grafana/grafana:12.4.9", option: "grafana.image" };
 * const sources = { prometheusUrl: "http://prometheus:9090", scrapeInterval: "15s" };
 * const password = { from: "grafana-password" };
 * grafanaService({ ...sources, image, password, dashboards: [myDashboard], keepData: true });
 */
export function grafanaService(options: GrafanaOptions): PlannedService {
  const { name = "grafana", image, password, folder = "quorumkit", publish, keepData, after = [] } = options;
  assertNoVariables("observability.grafana.admin_user", options.adminUser);
  assertNoVariables("observability.grafana.admin_password", "text" in password ? password.text : undefined);
  const dashboards = dashboardFiles(options.dashboards);
  const { provisioningDirectory, dashboardDirectory, secretDirectory, dataDirectory, port } = getLayout(options);
  const isOnHost = options.onHost !== undefined;
  return monitoringService({
    name,
    kind: "grafana",
    image,
    entryPoint: [
      "/bin/sh",
      `${provisioningDirectory}/${startScript.name}`,
      ...(isOnHost ? hostEntryPoint : [imageEntryPoint]),
    ],
    command: isOnHost ? ["server"] : [],
    environment: buildEnvironment(options, dashboards[0]),
    user: account,
    files: [
      {
        directory: provisioningDirectory,
        files: [datasourcesFile(options), providersFile(dashboardDirectory, folder), ...emptyFiles, startScript],
      },
      { directory: dashboardDirectory, files: dashboards, reload: { kind: "watches" } },
      { directory: secretDirectory, files: [{ name: passwordFile, content: password }] },
    ],
    volumes: [{ name: `${name}-data`, path: dataDirectory, keep: keepData }],
    temporary: [{ path: "/tmp", size: "64m" }],
    ports: [{ name: "ui", port, ...(publish === undefined ? {} : { publish }) }],
    // The first start creates the database.
    healthCheck: httpHealthCheck(port, "/api/health", "60s"),
    limits: options.limits ?? { cpu: "500m", memory: "512Mi" },
    after: [...after],
  });
}

/** Returns the password from the spec, or a reference to the one that the target generates. */
export function grafanaPassword({ observability }: Pick<ClusterSpec, "observability">): ServiceFile["content"] {
  const { adminPassword } = observability.grafana;
  return adminPassword === undefined ? { from: "grafana-password" } : { text: adminPassword, secret: true };
}

type GrafanaSpec = Pick<ClusterSpec, "system" | "observability" | "monitoring" | "loadBalancer"> &
  Partial<Pick<ClusterSpec, "p2p" | "regions">>;

/** Plans a cluster's Grafana with its system's dashboards and their runbook links. */
export function planGrafana(
  spec: GrafanaSpec,
  sources: Omit<GrafanaSources, "scrapeInterval"> & { after?: readonly string[]; runbooks?: string },
  password: ServiceFile["content"],
  placement: MonitoringPlacement,
): PlannedService {
  const { system, observability, monitoring, loadBalancer, p2p } = spec;
  const { image, port, adminUser, hostName } = observability.grafana;
  const { runbooks = observability.alerts.runbookBaseUrl ?? runbookBase } = sources;
  const dashboards = dashboardsFor({
    system,
    alerts: observability.alerts,
    runbooks,
    standbys: spec.regions?.mode === "standby",
    parts: {
      loadBalancer: loadBalancer.enabled,
      nginxExporter: loadBalancer.enabled && observability.nginxExporter.enabled,
      nodeExporter: observability.nodeExporter.enabled,
      peerToPeer: p2p === undefined || usesP2p({ system, p2p }),
    },
  });
  return grafanaService({
    ...sources,
    ...(hostName === undefined ? {} : { externalUrl: `http://${hostName}:${port}/` }),
    ...placement,
    image: { name: image, option: "observability.grafana.image" },
    adminUser,
    password,
    scrapeInterval: monitoring.scrapeInterval,
    dashboards,
    ...publishedAt(placement, port, "observability.grafana.port"),
  });
}

function buildEnvironment(options: GrafanaOptions, first: ServiceFile | undefined): PlannedService["environment"] {
  const { adminUser = "admin", publish } = options;
  const { externalUrl = publish === undefined ? undefined : publishedUrl(publish) } = options;
  const { provisioningDirectory, dashboardDirectory, secretDirectory, dataDirectory, port } = getLayout(options);
  const onHost = {
    GF_SERVER_HTTP_ADDR: "127.0.0.1",
    GF_PATHS_DATA: dataDirectory,
    GF_PATHS_LOGS: `${dataDirectory}/log`,
    GF_PATHS_PLUGINS: `${dataDirectory}/plugins`,
  };
  const values: Record<string, string> = {
    GF_SECURITY_ADMIN_USER: adminUser,
    GF_SECURITY_ADMIN_PASSWORD__FILE: `${secretDirectory}/${passwordFile}`,
    GF_SECURITY_COOKIE_SAMESITE: "strict",
    GF_SECURITY_COOKIE_SECURE: String(externalUrl?.startsWith("https:") === true),
    GF_SECURITY_DISABLE_GRAVATAR: "true",
    GF_SECURITY_CONTENT_SECURITY_POLICY: "true",
    GF_USERS_ALLOW_SIGN_UP: "false",
    GF_USERS_ALLOW_ORG_CREATE: "false",
    GF_AUTH_ANONYMOUS_ENABLED: "false",
    // Disables all outbound calls.
    GF_ANALYTICS_REPORTING_ENABLED: "false",
    GF_ANALYTICS_CHECK_FOR_UPDATES: "false",
    GF_ANALYTICS_CHECK_FOR_PLUGIN_UPDATES: "false",
    GF_ANALYTICS_FEEDBACK_LINKS_ENABLED: "false",
    GF_NEWS_NEWS_FEED_ENABLED: "false",
    GF_PLUGINS_PREINSTALL_DISABLED: "true",
    GF_SNAPSHOTS_EXTERNAL_ENABLED: "false",
    GF_LOG_MODE: "console",
    GF_LOG_CONSOLE_FORMAT: "json",
    GF_PATHS_PROVISIONING: provisioningDirectory,
    GF_SERVER_HTTP_PORT: String(port),
    ...(options.onHost === undefined ? {} : onHost),
    ...(externalUrl === undefined ? {} : { GF_SERVER_ROOT_URL: externalUrl }),
    ...(first === undefined
      ? {}
      : { GF_DASHBOARDS_DEFAULT_HOME_DASHBOARD_PATH: `${dashboardDirectory}/${first.name}` }),
  };
  return Object.fromEntries(Object.entries(values).map(([name, text]) => [name, { text }]));
}

function dashboardFiles(dashboards: readonly Dashboard[]): ServiceFile[] {
  const seen = new Set<string>();
  return dashboards.map((dashboard) => {
    const { uid = "", title = "" } = dashboard;
    if (!/^[\w-]{1,40}$/.test(uid) || seen.has(uid)) {
      const problem = seen.has(uid)
        ? "another dashboard has the same uid"
        : "it must be 1 to 40 letters, digits, - or _";
      throw new RangeError(`dashboard ${JSON.stringify(title)}: uid ${JSON.stringify(uid)}: ${problem}`);
    }
    seen.add(uid);
    return { name: `${uid}.json`, content: { text: `${JSON.stringify(dashboard, null, 2)}\n` } };
  });
}

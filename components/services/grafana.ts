/** Grafana as a service, for a cluster or for anything else that a Prometheus watches. Pure. */
import { runbookBase } from "@quorumkit/alerts";
import { type Dashboard, dashboardsFor, datasourceUid } from "@quorumkit/dashboards";
import { type ClusterSpec, usesP2p, writeYaml } from "@quorumkit/schema";
import { fixedChecksum, type PlannedService, type ServiceFile } from "../plan/service.ts";
import { publishedAt, type WatcherPlace } from "./prometheus/service.ts";
import { httpHealthCheck, type Published, publishedUrl } from "./watcher.ts";

/**
 * Grafana takes the password from its config when it makes its database, and never again. The command that sets it reads it
 * from standard input since Grafana 9.2; an older one starts with the password that it has, and says so.
 */
export const startFile: ServiceFile = {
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

/** Uid of the Alertmanager in Grafana. */
const alertmanagerUid = "quorumkit-alertmanager";

/** Where the data comes from. */
interface GrafanaSources {
  /** Address of the Prometheus, as the Grafana reaches it: `http://prometheus:9090`. */
  prometheusUrl: string;
  /** Address of its Alertmanager, for silences and what was told of. */
  alertmanagerUrl?: string;
  /** How often Prometheus collects the metrics, as `15s`: windows of rates depend on it. */
  scrapeInterval: string;
}

/** The sources. Those that an earlier version of the files had are removed. */
function datasourcesFile({ prometheusUrl, alertmanagerUrl, scrapeInterval }: GrafanaSources): ServiceFile {
  const prometheus = {
    name: "Prometheus",
    uid: datasourceUid,
    type: "prometheus",
    access: "proxy",
    url: provisioned(prometheusUrl),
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
    url: alertmanagerUrl && provisioned(alertmanagerUrl),
    editable: false,
    jsonData: { implementation: "prometheus", handleGrafanaManagedAlerts: false },
  };
  return yamlFile("datasources/quorumkit.yaml", {
    apiVersion: 1,
    prune: true,
    datasources: alertmanagerUrl === undefined ? [prometheus] : [prometheus, alertmanager],
  });
}

/** Has Grafana read dashboards from a directory, and look again whether they have changed. */
function providersFile(directory: string, folder: string): ServiceFile {
  return yamlFile("dashboards/quorumkit.yaml", {
    apiVersion: 1,
    providers: [
      {
        name: provisioned(folder),
        type: "file",
        folder: provisioned(folder),
        disableDeletion: false,
        // They come from code: what people would change in the browser would be lost.
        allowUiUpdates: false,
        updateIntervalSeconds: 10,
        options: { path: directory },
      },
    ],
  });
}

/** Grafana looks for these as well, and logs an error for each that is not there. */
const emptyFiles: readonly ServiceFile[] = [
  yamlFile("plugins/none.yaml", { apiVersion: 1, apps: [] }),
  yamlFile("alerting/none.yaml", { apiVersion: 1 }),
];

/** In these files Grafana puts variables in the place of `$NAME`. */
function provisioned(text: string): string {
  return text.replaceAll("$", "$$$$");
}

/** In its settings it does so with `${NAME}` and `$__env{NAME}`, and nothing keeps it from that. */
function requireSetting(option: string, text: string | undefined): void {
  if (text === undefined || !/\$(?:__\w+)?\{[^}]+\}/.test(text)) return;
  throw new RangeError(`${option}: Grafana would take its \${…} for a variable; choose one without that`);
}

function yamlFile(name: string, content: unknown): ServiceFile {
  return { name, content: { text: writeYaml(content) } };
}

/** The port of its pages within the cluster's network. */
export const grafanaPort = 3000;

/** The program that the official image starts, and its account. */
const imageEntryPoint = "/run.sh";
const account = { uid: 472, gid: 0 };

const provisioningDirectory = "/etc/quorumkit/grafana/provisioning";
const dashboardDirectory = "/etc/quorumkit/grafana/dashboards";
const secretDirectory = "/etc/quorumkit/grafana/secrets";
const passwordFile = "admin-password";

/** A Grafana with dashboards. */
export interface GrafanaOptions extends GrafanaSources {
  /** Name of the service. Default `grafana`. */
  name?: string;
  image: PlannedService["image"];
  /** Account of the administrator. Default `admin`. */
  adminUser?: string;
  /** Its password, or where the target finds it. It is set at each start, also where a volume was kept. */
  password: ServiceFile["content"];
  /** In the order in which people shall see them; the first is shown first. */
  dashboards: readonly Dashboard[];
  /** Folder of the dashboards in Grafana. Default `quorumkit`. */
  folder?: string;
  publish?: Published;
  /** Where people open its pages, for links. Default: the published address. */
  externalUrl?: string;
  /** Keeps accounts and preferences when the service is destroyed. */
  keepData: boolean;
  /** Services that have to be there before it starts. */
  after?: readonly string[];
  limits?: PlannedService["limits"];
}

/**
 * Plans a Grafana.
 *
 * @throws RangeError for dashboards without a uid, or with the same; for an account that Grafana would read as another
 * @example
 * grafanaService({
 *   image: { name: "grafana/grafana:12.0.2", option: "grafana.image" },
 *   prometheusUrl: "http://prometheus:9090",
 *   scrapeInterval: "15s",
 *   password: { from: "grafana-password" },
 *   dashboards: [myDashboard],
 *   keepData: true,
 * });
 */
export function grafanaService(options: GrafanaOptions): PlannedService {
  const { name = "grafana", image, password, folder = "quorumkit", publish, keepData, after = [] } = options;
  requireSetting("observability.grafana.admin_user", options.adminUser);
  requireSetting("observability.grafana.admin_password", "text" in password ? password.text : undefined);
  const dashboards = dashboardFiles(options.dashboards);
  const service: Omit<PlannedService, "checksum"> = {
    name,
    kind: "grafana",
    image,
    entryPoint: ["/bin/sh", `${provisioningDirectory}/${startFile.name}`, imageEntryPoint],
    command: [],
    environment: environmentOf(options, dashboards[0]),
    user: account,
    files: [
      {
        directory: provisioningDirectory,
        files: [datasourcesFile(options), providersFile(dashboardDirectory, folder), ...emptyFiles, startFile],
      },
      { directory: dashboardDirectory, files: dashboards, reload: { kind: "watches" } },
      { directory: secretDirectory, files: [{ name: passwordFile, content: password }] },
    ],
    hostPaths: [],
    volumes: [{ name: `${name}-data`, path: "/var/lib/grafana", keep: keepData }],
    temporary: [{ path: "/tmp", size: "64m" }],
    ports: [{ name: "ui", port: grafanaPort, ...(publish === undefined ? {} : { publish }) }],
    // Its first start makes its database.
    healthCheck: httpHealthCheck(grafanaPort, "/api/health", "60s"),
    limits: options.limits ?? { cpu: "500m", memory: "512Mi" },
    stopTimeout: "30s",
    after: [...after],
    aliases: [],
    labels: {},
  };
  return { ...service, checksum: fixedChecksum(service) };
}

/** The password of a spec, or the name of the one that the target makes. */
export function grafanaPassword({ observability }: Pick<ClusterSpec, "observability">): ServiceFile["content"] {
  const { adminPassword } = observability.grafana;
  return adminPassword === undefined ? { from: "grafana-password" } : { text: adminPassword, secret: true };
}

/** What of a spec decides about its Grafana. */
type GrafanaSpec = Pick<ClusterSpec, "system" | "observability" | "monitoring" | "loadBalancer"> &
  Partial<Pick<ClusterSpec, "p2p" | "regions">>;

/** A cluster's Grafana: the dashboards of its system, and their links to the runbooks. */
export function planGrafana(
  spec: GrafanaSpec,
  sources: Omit<GrafanaSources, "scrapeInterval"> & { after?: readonly string[]; runbooks?: string },
  password: ServiceFile["content"],
  place: WatcherPlace,
): PlannedService {
  const { system, observability, monitoring, loadBalancer, p2p } = spec;
  const { image, port, adminUser, hostName } = observability.grafana;
  const { runbooks = runbookBase } = sources;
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
    ...place,
    image: { name: image, option: "observability.grafana.image" },
    adminUser,
    password,
    scrapeInterval: monitoring.scrapeInterval,
    dashboards,
    ...publishedAt(place, port, "observability.grafana.port"),
  });
}

function environmentOf(options: GrafanaOptions, first: ServiceFile | undefined): PlannedService["environment"] {
  const { adminUser = "admin", publish } = options;
  const { externalUrl = publish === undefined ? undefined : publishedUrl(publish) } = options;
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
    // Nothing leaves the network, and nothing is fetched from outside of it.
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
    GF_SERVER_HTTP_PORT: String(grafanaPort),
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
      const wrong = seen.has(uid) ? "another dashboard has it" : "it must be 1 to 40 letters, digits, - or _";
      throw new RangeError(`dashboard ${JSON.stringify(title)}: uid ${JSON.stringify(uid)}: ${wrong}`);
    }
    seen.add(uid);
    return { name: `${uid}.json`, content: { text: `${JSON.stringify(dashboard, null, 2)}\n` } };
  });
}

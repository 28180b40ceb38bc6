/** Generates a Prometheus config for any service: scrape jobs, rule files and Alertmanagers. Pure. */
import { parseDuration, show, writeYaml } from "@quorumkit/schema";
import { durationPattern } from "@quorumkit/schema/internal/kit/duration.ts";

/** Host and port, without a scheme and a path. */
const addressPattern = /^(?:[A-Za-z0-9](?:[A-Za-z0-9._-]*[A-Za-z0-9])?|\[[0-9A-Fa-f:.]+\]):\d{1,5}$/;
const labelPattern = /^[A-Za-z_][A-Za-z0-9_]*$/;
/** Only the file name may contain a `*`. */
const ruleFilePattern = /^[^*\n]+(?:\*[^/\n]*)?$/;

/** @throws RangeError that lists all problems, one per line */
function checkConfig(config: PrometheusConfig): void {
  const problems = [
    ...durationProblems("scrapeInterval", config.scrapeInterval),
    ...durationProblems("evaluationInterval", config.evaluationInterval),
    ...(config.alertmanagers ?? []).flatMap((address, index) => addressProblems(`alertmanagers[${index}]`, address)),
    ...(config.ruleFiles ?? []).flatMap((path, index) => {
      const expected = "a path with * only in its last segment, for example /etc/prometheus/rules/*.yaml";
      return ruleFilePattern.test(path) ? [] : [problem(`ruleFiles[${index}]`, expected, path)];
    }),
    ...labelProblems("externalLabels", config.externalLabels),
    // Prometheus 3 expands environment variables in external labels.
    ...Object.entries(config.externalLabels ?? {}).flatMap(([name, value]) =>
      value.includes("$") ? [problem(`externalLabels.${name}`, "a string without $", value)] : [],
    ),
    ...config.jobs.flatMap((job, index) => jobProblems(config, job, index)),
  ];
  if (problems.length > 0) throw new RangeError(`the Prometheus config is invalid:\n  ${problems.join("\n  ")}`);
}

function jobProblems(config: PrometheusConfig, job: ScrapeJob, index: number): string[] {
  const at = `jobs[${index}]`;
  const first = config.jobs.findIndex(({ name }) => name === job.name);
  return [
    ...(job.name === "" ? [problem(`${at}.name`, "a non-empty name", job.name)] : []),
    ...(first < index ? [problem(`${at}.name`, `different from the name of jobs[${first}]`, job.name)] : []),
    ...durationProblems(`${at}.interval`, job.interval),
    ...durationProblems(`${at}.timeout`, job.timeout),
    ...timeoutProblems(`${at}.timeout`, job.timeout, job.interval ?? config.scrapeInterval),
    ...(job.path === undefined || job.path.startsWith("/")
      ? []
      : [problem(`${at}.path`, "a path that begins with /", job.path)]),
    ...tlsProblems(at, job),
    ...job.targets.flatMap((target, position) => targetProblems(`${at}.targets[${position}]`, target)),
  ];
}

function targetProblems(at: string, { address, labels }: ScrapeTarget): string[] {
  return [...addressProblems(`${at}.address`, address), ...labelProblems(`${at}.labels`, labels)];
}

function tlsProblems(at: string, { scheme, tls }: ScrapeJob): string[] {
  if (tls === undefined) return [];
  return [
    ...(scheme === "https" ? [] : [problem(`${at}.scheme`, "https if tls is set", scheme)]),
    ...((tls.certFile === undefined) === (tls.keyFile === undefined)
      ? []
      : [`${at}.tls must set both certFile and keyFile, or neither`]),
  ];
}

function addressProblems(at: string, address: string): string[] {
  const port = Number(address.slice(address.lastIndexOf(":") + 1));
  if (addressPattern.test(address) && port >= 1 && port <= 65_535) return [];
  return [problem(at, "a host and a port, for example node-1:9090", address)];
}

function labelProblems(at: string, labels: Readonly<Record<string, string>> = {}): string[] {
  return Object.keys(labels).flatMap((name) =>
    labelPattern.test(name) && !name.startsWith("__")
      ? []
      : [
          `${at} must have label names of letters, digits and _ that do not begin with a digit or __, got ${show(name)}`,
        ],
  );
}

function durationProblems(at: string, text: string | undefined): string[] {
  if (text === undefined || (milliseconds(text) ?? 0) >= 1) return [];
  return [problem(at, "a duration of at least 1ms, for example 15s", text)];
}

function timeoutProblems(at: string, timeout: string | undefined, interval: string): string[] {
  const max = milliseconds(interval);
  const requested = timeout === undefined ? undefined : milliseconds(timeout);
  if (max === undefined || requested === undefined || requested <= max) return [];
  return [problem(at, `at most the scrape interval (${interval})`, timeout)];
}

function milliseconds(text: string): number | undefined {
  return durationPattern.test(text) ? parseDuration(text) : undefined;
}

function problem(at: string, expected: string, actual: unknown): string {
  return `${at} must be ${expected}, got ${show(actual)}`;
}

const units = [
  ["h", 3_600_000],
  ["m", 60_000],
  ["s", 1_000],
  ["ms", 1],
] as const;

/**
 * Formats a duration as Prometheus requires: integers, largest unit first (`1.5s` becomes `1s500ms`). The result is rounded
 * to milliseconds and is at least 1ms.
 */
export function prometheusDuration(text: string): string {
  let rest = Math.max(1, Math.round(parseDuration(text)));
  return units
    .map(([unit, milliseconds]) => {
      const amount = Math.floor(rest / milliseconds);
      rest -= amount * milliseconds;
      return amount === 0 ? "" : `${amount}${unit}`;
    })
    .join("");
}

/** TLS settings of a job. Paths are as seen by Prometheus. */
interface ScrapeTls {
  /** CA certificates in PEM format. Defaults to the system CAs. */
  caFile?: string;
  /** The name in the certificate, if it differs from the address. */
  serverName?: string;
  certFile?: string;
  keyFile?: string;
}

interface ScrapeTarget {
  /** Host and port, for example `node-1:9090`. */
  address: string;
  /** Labels for all its series. `instance` defaults to the address. */
  labels?: Readonly<Record<string, string>>;
}

/** Discovers targets from DNS SRV records, such as those of a headless Kubernetes Service. */
export interface ScrapeDiscovery {
  /** Name of the records, for example `_metrics._tcp.shop.default.svc.cluster.local`. */
  name: string;
  /** A regular expression (RE2) that the host's entire first DNS label must match. Default: every host. */
  hosts?: string;
  /** Labels for all their series. `instance` is the host's first DNS label. */
  labels?: Readonly<Record<string, string>>;
  /** Prefix for `instance`. Default: none. */
  instancePrefix?: string;
}

/** A set of targets that are scraped the same way. */
export interface ScrapeJob {
  /** The `job` label. Must be unique. */
  name: string;
  targets: readonly ScrapeTarget[];
  /** Additional targets that are discovered at runtime. */
  discovery?: ScrapeDiscovery;
  /** Default `/metrics`. */
  path?: string;
  /** Default http. */
  scheme?: "http" | "https";
  tls?: ScrapeTls;
  /** Scrape interval, such as `15s`. Defaults to the global interval. */
  interval?: string;
  /** Scrape timeout. Default: the interval, but at most 10 s. */
  timeout?: string;
}

/** The configuration of a Prometheus server. */
export interface PrometheusConfig {
  /** The global scrape interval, such as `15s`. */
  scrapeInterval: string;
  /** How often rules are evaluated. Defaults to the scrape interval. */
  evaluationInterval?: string;
  jobs: readonly ScrapeJob[];
  /** Paths of rule files. The file name may contain a `*`. */
  ruleFiles?: readonly string[];
  /** Host and port of each Alertmanager. */
  alertmanagers?: readonly string[];
  /** Labels added to outgoing alerts and series that lack them. */
  externalLabels?: Readonly<Record<string, string>>;
}

/** In milliseconds. The same as the default of Prometheus. */
const maxDefaultTimeout = 10_000;

/**
 * Returns the content of prometheus.yml.
 * @throws RangeError that names every field that Prometheus would reject
 */
export function prometheusConfig(config: PrometheusConfig): string {
  checkConfig(config);
  const { scrapeInterval, evaluationInterval = scrapeInterval, jobs } = config;
  const { ruleFiles = [], alertmanagers = [], externalLabels = {} } = config;
  const document = {
    global: {
      scrape_interval: prometheusDuration(scrapeInterval),
      scrape_timeout: defaultTimeout(scrapeInterval),
      evaluation_interval: prometheusDuration(evaluationInterval),
      ...(Object.keys(externalLabels).length === 0 ? {} : { external_labels: externalLabels }),
    },
    ...(ruleFiles.length === 0 ? {} : { rule_files: ruleFiles }),
    ...(alertmanagers.length === 0
      ? {}
      : { alerting: { alertmanagers: [{ static_configs: [{ targets: alertmanagers }] }] } }),
    scrape_configs: jobs.map(scrapeConfig),
  };
  return writeYaml(document, { lineWidth: 0 });
}

function scrapeConfig(job: ScrapeJob): Record<string, unknown> {
  const { name, targets, discovery, path, scheme, tls, interval, timeout } = job;
  const staticConfigs = targets.map(({ address, labels }) => ({ targets: [address], labels }));
  // The YAML writer omits undefined values.
  return {
    job_name: name,
    scrape_interval: interval && prometheusDuration(interval),
    scrape_timeout: timeout === undefined ? interval && defaultTimeout(interval) : prometheusDuration(timeout),
    metrics_path: path,
    scheme,
    tls_config: tls && {
      ca_file: tls.caFile,
      server_name: tls.serverName,
      cert_file: tls.certFile,
      key_file: tls.keyFile,
    },
    static_configs: discovery !== undefined && targets.length === 0 ? undefined : staticConfigs,
    ...(discovery === undefined ? {} : discoveryConfig(discovery)),
  };
}

/** The relabeling applies only to discovered targets, because static ones have no `__meta_dns_name`. */
function discoveryConfig({ name, hosts, labels = {}, instancePrefix = "" }: ScrapeDiscovery): Record<string, unknown> {
  const host = ["__meta_dns_name", "__address__"];
  return {
    dns_sd_configs: [{ names: [name], type: "SRV" }],
    relabel_configs: [
      ...(hosts === undefined ? [] : [{ source_labels: host, regex: `;.*|.+;(?:${hosts})\\..*`, action: "keep" }]),
      {
        source_labels: host,
        regex: ".+;([^.]+)\\..*",
        target_label: "instance",
        replacement: `${escapeReplacement(instancePrefix)}\${1}`,
      },
      ...Object.entries(labels).map(([label, value]) => ({
        source_labels: ["__meta_dns_name"],
        regex: ".+",
        target_label: label,
        replacement: escapeReplacement(value),
      })),
    ],
  };
}

/** Prometheus expands `$1` to a capture group. */
function escapeReplacement(text: string): string {
  return text.replaceAll("$", "$$$$");
}

function defaultTimeout(interval: string): string {
  return prometheusDuration(`${Math.min(parseDuration(interval), maxDefaultTimeout)}ms`);
}

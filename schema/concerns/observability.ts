/** Options for Prometheus, alerts, Alertmanager, Grafana and the exporters. None of them is part of a node config. */
import * as z from "zod";
import { host, httpUrl, imageName } from "../kit/address.ts";
import { duration } from "../kit/duration.ts";
import { option, section, serviceTargets, type TargetKind } from "../kit/option.ts";
import { dnsLabel, port } from "../kit/string-formats.ts";
import { matching } from "../kit/matching.ts";
import { nginxExporterImage } from "./default-images.ts";
import { type ImpactDeclaration, warns, weakens } from "../kit/impact.ts";
import { disabled, enabled as switchedOn, entryRemoved, reduced, removed } from "../kit/triggers.ts";

const enabled = (
  defaultValue: boolean,
  description: string,
  impact: ImpactDeclaration,
  decides: readonly TargetKind[] = serviceTargets,
) => option(z.boolean().default(defaultValue), { description, apply: "hot", impact, decides });
const image = (defaultValue: string, service: string) =>
  option(imageName().default(defaultValue), {
    description: `Container image of ${service}. It must be on the host or in a registry that the host can reach.`,
    apply: "rolling",
    impact: "none",
  });
const uiPort = (defaultValue: number, service: string) =>
  option(port().default(defaultValue), {
    description: `Port on which ${service} is published: on the host with Compose, and on its Service on Kubernetes.`,
    apply: "rolling",
    impact: "none",
  });
const fraction = (defaultValue: number, description: string) =>
  option(z.number().min(0.01).max(1).default(defaultValue), { description, apply: "hot", impact: "none" });
const limit = (defaultValue: string, description: string) =>
  option(duration({ min: "1ms", max: "365d" }).default(defaultValue), { description, apply: "hot", impact: "none" });

const prometheus = section(
  {
    title: "Prometheus",
    description: "The bundled Prometheus. See also monitoring.scrape_interval and monitoring.metrics_retention.",
  },
  {
    enabled: enabled(true, "Deploys Prometheus with the cluster.", [
      weakens(disabled, "alerting"),
      warns(switchedOn, "applies `monitoring.metrics_retention` to any earlier metrics"),
    ]),
    image: image("prom/prometheus:v3.13.5", "Prometheus"),
    port: uiPort(9090, "the web UI"),
  },
);

/** Thresholds are named after their alerts. */
const thresholds = section(
  { title: "Thresholds", description: "Thresholds at which alerts fire." },
  {
    requestLatency: limit("5s", "Alert threshold for the p95 request latency."),
    searchLatency: limit("500ms", "Alert threshold for the p95 search latency."),
    queueWait: limit("1m", "Alert threshold for how long the oldest pending task of a type has waited."),
    fsync: limit("10ms", "Alert threshold for the p99 latency of etcd's WAL fsync."),
    commit: limit("25ms", "Alert threshold for the p99 latency of etcd's backend commits."),
    clockSkew: limit("500ms", "Alert threshold for the clock skew between two nodes."),
    diskUsage: fraction(
      0.8,
      "Alert threshold for the used fraction of the data disk, and with Compose also of the host's disks.",
    ),
    memoryUsage: fraction(
      0.9,
      "Alert threshold for the used fraction of a node's memory limit, and with Compose also of the host's memory.",
    ),
    cpuUsage: fraction(
      0.9,
      "Alert threshold for the CPU utilization of a host, as a fraction. Only Compose has this alert.",
    ),
    quotaUsage: fraction(0.8, "Alert threshold for the used fraction of the store's quota."),
    healingSuccess: fraction(0.8, "Success rate of self-healing attempts below which an alert fires."),
    certificateExpiry: limit(
      "21d",
      "Remaining certificate lifetime at which an alert fires. The alert becomes critical at a third of this value.",
    ),
    backupAge: limit(
      "26h",
      "Age of the latest backup at which an alert fires. The default allows a daily backup to take two hours.",
    ),
    verificationAge: limit("8d", "Time since a backup was last verified by a restore, after which an alert fires."),
    leaderChanges: option(z.int().min(1).max(1_000).default(3), {
      description: "Number of leader changes in one hour at which the leadership counts as flapping.",
      unit: "changes",
      apply: "hot",
      impact: "none",
    }),
  },
);

const objectives = section(
  {
    title: "SLOs",
    description:
      "Service level objectives (SLOs). Multi-window burn rate alerts fire if the error budget is consumed too fast.",
  },
  {
    availability: option(z.number().min(0.5).max(0.99999).default(0.999), {
      description: "Availability SLO: the fraction of requests over 30 days that must not fail with a 5xx status.",
      apply: "hot",
      impact: "none",
    }),
    latency: option(duration({ min: "1ms", max: "10s" }).default("250ms"), {
      description:
        "Latency within which a request meets the latency SLO. It is rounded to a bucket boundary of the histogram.",
      apply: "hot",
      impact: "none",
    }),
    fast: option(z.number().min(0.5).max(0.99999).default(0.99), {
      description: "Latency SLO: the fraction of requests over 30 days that must complete within objectives.latency.",
      apply: "hot",
      impact: "none",
    }),
  },
);

const severity = () => z.enum(["critical", "warning", "info"]);
const identifier = (what: string) =>
  matching(/^[a-zA-Z_][a-zA-Z0-9_]*$/, `${what}: letters, digits and underscores, not starting with a digit`);
const labelName = () => identifier("a Prometheus label name");
const templates = () => z.record(labelName(), z.string().max(4_096)).default({});

const customRule = section(
  { title: "Custom rules", description: "A Prometheus alerting rule that is loaded with the built-in rules." },
  {
    alert: option(identifier("an alert name"), {
      description: "Name of the alert. It must differ from the names of the built-in alerts.",
      apply: "hot",
      impact: "none",
      example: "TooFewWorkers",
    }),
    expr: option(z.string().min(1).max(4_096), {
      description: "PromQL expression. The alert is active for each series that it returns.",
      apply: "hot",
      impact: "none",
      example: 'up{cluster="orders"} == 0',
    }),
    for: option(duration({ min: "0s", max: "365d" }).optional(), {
      description: "How long the alert must be active before it fires. If unset, it fires immediately.",
      apply: "hot",
      impact: "none",
      example: "5m",
    }),
    keepFiringFor: option(duration({ min: "0s", max: "365d" }).optional(), {
      description: "How long the alert keeps firing after the expression has stopped returning its series.",
      apply: "hot",
      impact: "none",
      example: "10m",
    }),
    severity: option(severity().default("warning"), {
      description: "The `severity` label, which selects the receivers.",
      apply: "hot",
      impact: "none",
    }),
    labels: option(templates(), {
      description: "Labels in addition to `severity`, `system` and `cluster`. Values may contain Prometheus templates.",
      apply: "hot",
      impact: "none",
      example: { team: "orders" },
    }),
    annotations: option(templates(), {
      description:
        "Annotations of the alert. Slack and PagerDuty show `summary` and `description`. Values may contain Prometheus templates.",
      apply: "hot",
      impact: "none",
      example: { summary: "{{ $labels.instance }} is down" },
    }),
    runbookUrl: option(httpUrl({ query: true }).optional(), {
      description: "Sets the `runbook_url` annotation, to which notifications link.",
      apply: "hot",
      impact: "none",
      example: "https://wiki.example.com/runbooks/workers",
    }),
  },
);

const alerts = section(
  {
    title: "Alerts",
    description: "Settings of the alert rules. The rules are loaded if monitoring.alerting_enabled is true.",
  },
  {
    thresholds: thresholds.prefault({}),
    objectives: objectives.prefault({}),
    rules: option(z.array(customRule).max(256).default([]), {
      description: "Custom alert rules. They are validated in the preview, and routed like the built-in alerts.",
      apply: "hot",
      impact: weakens(entryRemoved(), "alerting"),
      entries: { noun: "alert rule", field: "alert" },
      decides: ["kubernetes"],
    }),
    runbookBaseUrl: option(httpUrl().optional(), {
      description:
        "URL of your copy of docs/runbooks, in a Git host or on the docs site. The runbook_url of each alert and the links in " +
        "dashboards append the name of the alert and .md to it. Defaults to the runbooks in quorumkit's repository.",
      apply: "hot",
      impact: "none",
      example: "https://docs.example.com/quorumkit/runbooks",
    }),
  },
);

const receiver = section(
  {
    title: "Receivers",
    description: "A destination for alert notifications. It receives the alerts of the severities that it lists.",
  },
  {
    name: option(dnsLabel(), {
      description: "Name of the receiver.",
      apply: "hot",
      impact: "none",
      example: "on-call",
    }),
    severities: option(z.array(severity()).min(1).default(["critical", "warning"]), {
      description: "Severities of the alerts that are sent to this receiver.",
      apply: "hot",
      impact: weakens(reduced(), "alerting"),
    }),
    type: option(z.enum(["webhook", "slack", "pagerduty"]).default("webhook"), {
      description: "Type of the receiver. `webhook` and `slack` require url, and `pagerduty` requires key.",
      apply: "hot",
      impact: "none",
    }),
    url: option(httpUrl({ query: true, password: true }).optional(), {
      description: "Webhook URL that notifications are posted to. Anyone who knows the URL can post to it.",
      apply: "hot",
      impact: "none",
      secret: true,
    }),
    key: option(z.string().min(1).optional(), {
      description: "PagerDuty routing key.",
      apply: "hot",
      impact: "none",
      secret: true,
    }),
    channel: option(z.string().min(1).optional(), {
      description: "Slack channel. Defaults to the channel of the webhook URL.",
      apply: "hot",
      impact: "none",
      example: "#operations",
    }),
    sendResolved: option(z.boolean().default(true), {
      description: "Also sends a notification when an alert is resolved.",
      apply: "hot",
      impact: "none",
    }),
  },
);

const alertmanager = section(
  { title: "Alertmanager", description: "The bundled Alertmanager, which groups alerts and sends notifications." },
  {
    enabled: enabled(
      true,
      "Deploys Alertmanager if Prometheus and alerting are enabled.",
      weakens(disabled, "alerting"),
    ),
    image: image("prom/alertmanager:v0.35.0", "Alertmanager"),
    port: uiPort(9093, "the web UI"),
    groupBy: option(z.array(labelName()).max(16).default(["cluster", "alertname"]), {
      description: "Labels by which alerts are grouped into one notification, in addition to their severity.",
      apply: "hot",
      impact: "none",
    }),
    groupWait: option(duration({ min: "0s", max: "1h" }).default("30s"), {
      description:
        "How long to wait before the first notification for a new group, so that related alerts are sent together.",
      apply: "hot",
      impact: "none",
    }),
    groupInterval: option(duration({ min: "1s", max: "24h" }).default("5m"), {
      description: "How long to wait before notifying about changes to a group of alerts.",
      apply: "hot",
      impact: "none",
    }),
    repeatInterval: option(duration({ min: "1m", max: "30d" }).default("4h"), {
      description: "How long to wait before repeating the notification for alerts that are still firing.",
      apply: "hot",
      impact: "none",
    }),
    inhibition: option(z.boolean().default(true), {
      description:
        "Enables inhibition rules: a critical alert suppresses related warnings, and a lost quorum suppresses the alerts of the cluster's nodes.",
      apply: "hot",
      impact: "none",
    }),
    receivers: option(z.array(receiver).max(32).default([]), {
      description: "Destinations for alert notifications. If empty, alerts are visible only in Alertmanager.",
      apply: "hot",
      impact: weakens(entryRemoved(), "alerting"),
      entries: { noun: "receiver", field: "name" },
    }),
    watchdogUrl: option(httpUrl({ query: true, password: true }).optional(), {
      description:
        "URL of a dead man's switch. Alertmanager calls it continually, and the service behind it must alert you if the calls stop.",
      apply: "hot",
      impact: weakens(removed, "alerting"),
      secret: true,
    }),
  },
);

const grafana = section(
  { title: "Grafana", description: "The bundled Grafana, with dashboards that query the bundled Prometheus." },
  {
    enabled: enabled(true, "Deploys Grafana if Prometheus is enabled.", "none"),
    image: image("grafana/grafana:12.4.9", "Grafana"),
    port: uiPort(3000, "the web UI"),
    adminUser: option(z.string().min(1).max(64).default("admin"), {
      description: "User name of the Grafana administrator. The account is created on the first start.",
      apply: "rolling",
      impact: "none",
    }),
    adminPassword: option(z.string().min(8).optional(), {
      description:
        "Password of the Grafana administrator. If unset, a random password is generated and exposed as a stack output.",
      apply: "rolling",
      impact: "none",
      secret: true,
    }),
    hostName: option(host().optional(), {
      description: "Host name at which users open Grafana. It sets Grafana's root URL.",
      apply: "rolling",
      impact: "none",
      example: "grafana.example.com",
    }),
  },
);

const exporter = (title: string, description: string, defaultImage: string) =>
  section(
    { title, description },
    {
      enabled: enabled(true, "Deploys the exporter.", "none", ["compose", "hosts"]),
      image: image(defaultImage, "the exporter"),
    },
  );

export const observability = section(
  {
    title: "Observability",
    description: "The monitoring services: Prometheus, Alertmanager, Grafana and exporters.",
    onlyOn: serviceTargets,
  },
  {
    prometheus: prometheus.prefault({}),
    alerts: alerts.prefault({}),
    alertmanager: alertmanager.prefault({}),
    grafana: grafana.prefault({}),
    nodeExporter: exporter(
      "Node exporter",
      "Exports host metrics. Kubernetes does not deploy it.",
      "prom/node-exporter:v1.13.1",
    ).prefault({}),
    nginxExporter: exporter(
      "nginx exporter",
      "Exports metrics of the load balancer's nginx. On hosts the load balancer exports them itself, and on Kubernetes too unless you set a different image.",
      nginxExporterImage,
    ).prefault({}),
  },
);

/** Options for Prometheus, alerts, Alertmanager, Grafana and the exporters. None of them is part of a node config. */
import { z } from "zod";
import { host, httpUrl, imageName } from "../kit/address.ts";
import { duration } from "../kit/duration.ts";
import { option, section, serviceTargets, type TargetKind } from "../kit/option.ts";
import { dnsLabel, port } from "../kit/string-formats.ts";

const enabled = (defaultValue: boolean, description: string, decides: readonly TargetKind[] = serviceTargets) =>
  option(z.boolean().default(defaultValue), { description, apply: "hot", decides });
const image = (defaultValue: string, service: string) =>
  option(imageName().default(defaultValue), {
    description: `Image of ${service}; it has to be on the host or in a registry that the host can reach.`,
    apply: "rolling",
  });
const uiPort = (defaultValue: number, service: string) =>
  option(port().default(defaultValue), { description: `Port of the host for ${service}.`, apply: "rolling" });
const fraction = (defaultValue: number, description: string) =>
  option(z.number().min(0.01).max(1).default(defaultValue), { description, apply: "hot" });
const limit = (defaultValue: string, description: string) =>
  option(duration({ min: "1ms", max: "365d" }).default(defaultValue), { description, apply: "hot" });

const prometheus = section(
  {
    title: "Prometheus",
    description: "Collects the metrics; monitoring.scrape_interval and metrics_retention say how.",
  },
  {
    enabled: enabled(true, "Runs a Prometheus beside the nodes, on targets that have more than one."),
    image: image("prom/prometheus:v2.53.5", "Prometheus"),
    port: uiPort(9090, "its pages"),
  },
);

/** Thresholds are named after their alerts. */
const thresholds = section(
  { title: "Thresholds", description: "From which value on alerts fire." },
  {
    requestLatency: limit("5s", "The 95th percentile of the time of a request."),
    searchLatency: limit("500ms", "The 95th percentile of the time of a search."),
    queueWait: limit("1m", "The 95th percentile of the time that a task waits to be claimed."),
    fsync: limit("10ms", "The 99th percentile of the time that the consensus log needs to reach the disk."),
    commit: limit("25ms", "The 99th percentile of the time of a commit of the consensus database."),
    clockSkew: limit("500ms", "Difference between the clocks of two nodes."),
    diskUsage: fraction(0.8, "Used share of the disk of the data."),
    memoryUsage: fraction(0.9, "Used share of the memory that a node may have."),
    cpuUsage: fraction(0.9, "Used share of the processor of a machine."),
    quotaUsage: fraction(0.8, "Used share of the quota of the consensus database."),
    healingSuccess: fraction(0.8, "Share of healing attempts that must succeed."),
    certificateExpiry: limit("21d", "Time before the end of a certificate; at a third of it the alert is critical."),
    backupAge: limit("26h", "Age of the latest backup; a daily one may take two hours."),
    verificationAge: limit("8d", "Age of the latest backup that was restored to check it."),
    leaderChanges: option(z.int().min(1).max(1_000).default(3), {
      description: "Changes of the leader within an hour from which it is flapping.",
      unit: "changes",
      apply: "hot",
    }),
  },
);

const objectives = section(
  {
    title: "Objectives",
    description:
      "What the service promises (SLO). Alerts tell of an error budget that is used up too fast, over several windows.",
  },
  {
    availability: option(z.number().min(0.5).max(0.99999).default(0.999), {
      description: "Share of requests that must not fail (5xx), over 30 days.",
      apply: "hot",
    }),
    latency: option(duration({ min: "1ms", max: "10s" }).default("250ms"), {
      description: "Time within which a request counts as fast; one of the histogram's bounds is taken.",
      apply: "hot",
    }),
    fast: option(z.number().min(0.5).max(0.99999).default(0.99), {
      description: "Share of requests that must be fast, over 30 days.",
      apply: "hot",
    }),
  },
);

const alerts = section(
  { title: "Alerts", description: "The alert rules; monitoring.alerting_enabled loads them." },
  { thresholds: thresholds.prefault({}), objectives: objectives.prefault({}) },
);

const receiver = section(
  { title: "Receivers", description: "Where alerts are sent. Each gets those of the severities that it names." },
  {
    name: option(dnsLabel(), {
      description: "Name of the receiver.",
      apply: "hot",
      example: "on-call",
    }),
    severities: option(
      z
        .array(z.enum(["critical", "warning", "info"]))
        .min(1)
        .default(["critical", "warning"]),
      {
        description: "Which alerts it gets.",
        apply: "hot",
      },
    ),
    type: option(z.enum(["webhook", "slack", "pagerduty"]).default("webhook"), {
      description: "How it is told: webhook and slack need url, pagerduty needs key.",
      apply: "hot",
    }),
    url: option(httpUrl({ query: true, password: true }).optional(), {
      description: "Where alerts are posted; whoever knows it can post there.",
      apply: "hot",
      secret: true,
    }),
    key: option(z.string().min(1).optional(), {
      description: "Routing key of PagerDuty.",
      apply: "hot",
      secret: true,
    }),
    channel: option(z.string().min(1).optional(), {
      description: "Channel of Slack; the one of the url where none is given.",
      apply: "hot",
      example: "#operations",
    }),
    sendResolved: option(z.boolean().default(true), {
      description: "Also tells when an alert is over.",
      apply: "hot",
    }),
  },
);

const alertmanager = section(
  { title: "Alertmanager", description: "Groups alerts and sends them on." },
  {
    enabled: enabled(true, "Runs an Alertmanager, where there is a Prometheus and alerting is on."),
    image: image("prom/alertmanager:v0.28.1", "Alertmanager"),
    port: uiPort(9093, "its pages"),
    groupBy: option(
      z
        .array(
          z
            .string()
            .regex(
              /^[a-zA-Z_][a-zA-Z0-9_]*$/,
              "a label name of Prometheus: letters, digits and underscores, no digit first",
            ),
        )
        .max(16)
        .default(["cluster", "alertname"]),
      {
        description: "Alerts that have these labels and their severity in common are told of together.",
        apply: "hot",
      },
    ),
    groupWait: option(duration({ min: "0s", max: "1h" }).default("30s"), {
      description: "How long a new group is held, so that what fires together is told together.",
      apply: "hot",
    }),
    groupInterval: option(duration({ min: "1s", max: "24h" }).default("5m"), {
      description: "How long until a group that has changed is told of again.",
      apply: "hot",
    }),
    repeatInterval: option(duration({ min: "1m", max: "30d" }).default("4h"), {
      description: "How long until a group that goes on is told of again.",
      apply: "hot",
    }),
    inhibition: option(z.boolean().default(true), {
      description:
        "A critical alert keeps warnings about the same thing back, a cluster without quorum those of its nodes.",
      apply: "hot",
    }),
    receivers: option(z.array(receiver).max(32).default([]), {
      description: "Where alerts are sent. Without any they are only seen in Alertmanager.",
      apply: "hot",
    }),
    watchdogUrl: option(httpUrl({ query: true, password: true }).optional(), {
      description: "A dead man's switch: it is called all the time, and has to raise the alarm when it is not.",
      apply: "hot",
      secret: true,
    }),
  },
);

const grafana = section(
  { title: "Grafana", description: "Dashboards, with the Prometheus above as their source." },
  {
    enabled: enabled(true, "Runs a Grafana, where there is a Prometheus."),
    image: image("grafana/grafana:12.0.2", "Grafana"),
    port: uiPort(3000, "its pages"),
    adminUser: option(z.string().min(1).max(64).default("admin"), {
      description: "Account of the administrator, made at the first start.",
      apply: "rolling",
    }),
    adminPassword: option(z.string().min(8).optional(), {
      description: "Its password. A random one, an output of the stack, where none is given.",
      apply: "rolling",
      secret: true,
    }),
    hostName: option(host().optional(), {
      description: "Host name under which people open it, for links in alerts.",
      apply: "rolling",
      example: "grafana.example.com",
    }),
  },
);

const exporter = (title: string, description: string, defaultImage: string) =>
  section(
    { title, description },
    {
      enabled: enabled(true, "Runs it.", ["compose"]),
      image: image(defaultImage, "the exporter"),
    },
  );

export const observability = section(
  {
    title: "Observability",
    description: "What watches a cluster.",
    onlyOn: serviceTargets,
  },
  {
    prometheus: prometheus.prefault({}),
    alerts: alerts.prefault({}),
    alertmanager: alertmanager.prefault({}),
    grafana: grafana.prefault({}),
    nodeExporter: exporter("Node exporter", "Metrics of the machine.", "prom/node-exporter:v1.9.1").prefault({}),
    nginxExporter: exporter(
      "nginx exporter",
      "Metrics of the load balancer's nginx.",
      "nginx/nginx-prometheus-exporter:1.4.2",
    ).prefault({}),
  },
);

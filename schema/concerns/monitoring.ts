/** Options for a node's metrics, logs and traces, and for their collection. */
import * as z from "zod";
import { host } from "../kit/address.ts";
import { duration } from "../kit/duration.ts";
import { option, section, serviceTargets } from "../kit/option.ts";
import { size } from "../kit/size.ts";
import { absolutePath, port } from "../kit/string-formats.ts";
import { tracing } from "./tracing.ts";
import { deletes, warns, weakens } from "../kit/impact.ts";
import { assigned, disabled, enabled, lowered, sizeLowered, whileOn } from "../kit/triggers.ts";
import { addressExposed } from "./access-triggers.ts";

export const monitoring = section(
  { title: "Monitoring", description: "Metrics, logs, traces and alerts." },
  {
    enabled: option(z.boolean().default(true), {
      description: "Serves Prometheus metrics, and scrapes them on targets that have a Prometheus.",
      apply: "rolling",
      impact: [
        weakens(disabled, "alerting"),
        warns(enabled, "applies `monitoring.metrics_retention` to any earlier metrics"),
      ],
      decides: serviceTargets,
    }),
    metricsHost: option(host().optional(), {
      description:
        "Address that the metrics endpoint binds to. Defaults to api.host. Metrics are unauthenticated, so on single-node and local-cluster it defaults to 127.0.0.1 if other hosts can reach the API.",
      apply: "rolling",
      impact: weakens(addressExposed, "network isolation"),
      example: "0.0.0.0",
    }),
    metricsPort: option(port().default(9090), {
      description: "Port of the metrics endpoint, /metrics.",
      apply: "rolling",
      impact: "none",
    }),
    tls: option(z.boolean().default(false), {
      description: "Serves metrics over HTTPS, with the certificate and protocol versions of api.tls.",
      apply: "rolling",
      impact: weakens(disabled, "encryption in transit"),
    }),
    logLevel: option(z.enum(["debug", "info", "warn", "error"]).default("info"), {
      description: "Minimum severity of log messages.",
      apply: "hot",
      impact: "none",
      env: ["LOG_LEVEL", "RUST_LOG"],
    }),
    logFile: option(absolutePath().optional(), {
      description: "Path of a file to write logs to, in addition to standard output.",
      apply: "rolling",
      impact: warns(assigned, "applies `log_max_size` and `log_backup_count` to any log files at that path"),
      writes: "file",
      example: "/var/log/quorumkit/node-1.log",
    }),
    logMaxSize: option(size({ min: "64Ki", max: "10Gi" }).default("10Mi"), {
      description: "Size at which log_file is rotated.",
      apply: "rolling",
      impact: deletes(whileOn("monitoring.logFile", sizeLowered, "set"), "the oldest log entries sooner"),
    }),
    logBackupCount: option(z.int().min(0).max(1_000).default(10), {
      description: "Number of rotated log files to keep.",
      unit: "files",
      apply: "rolling",
      impact: deletes(lowered, "the oldest log files"),
    }),
    logRaftEvents: option(z.boolean().default(false), {
      description:
        "Logs the Raft events of the node's managed etcd at level info: campaigns, votes, leader changes and membership changes. A single node with the embedded engine has none.",
      apply: "rolling",
      impact: "none",
    }),
    slowRequestTime: option(duration({ min: "1ms", max: "1h" }).default("500ms"), {
      description: "Latency at which a request is recorded in the node's slow request list, /admin/slow-queries.",
      apply: "hot",
      impact: "none",
    }),
    tracing: tracing.prefault({}),
    scrapeInterval: option(duration({ min: "1s", max: "10m" }).default("15s"), {
      description: "How often Prometheus scrapes the metrics.",
      apply: "hot",
      impact: "none",
    }),
    metricsRetention: option(duration({ min: "1h", max: "3650d" }).default("30d"), {
      description: "How long Prometheus retains metrics.",
      apply: "hot",
      impact: deletes(lowered, "older metrics"),
    }),
    alertingEnabled: option(z.boolean().default(true), {
      description: "Loads the alert rules and runs Alertmanager on targets that have a Prometheus.",
      apply: "hot",
      impact: weakens(disabled, "alerting"),
      decides: serviceTargets,
    }),
  },
);

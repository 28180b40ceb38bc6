/** Third-party metrics that rules and dashboards use: Prometheus, Alertmanager, node exporter and nginx exporter. */
import { counter, gauge } from "./definition.ts";

/** These have the exporters' names and no system prefix. All exist in the versions that quorumkit runs. */
export const exporterMetrics = {
  up: gauge("up", "1 if Prometheus can scrape the target."),
  machineCpu: counter("node_cpu_seconds_total", "CPU time of the host.", ["cpu", "mode"]),
  machineMemory: gauge("node_memory_MemTotal_bytes", "Total memory of the host."),
  machineMemoryFree: gauge("node_memory_MemAvailable_bytes", "Available memory of the host."),
  machineDisk: gauge("node_filesystem_size_bytes", "Size of a file system.", ["device", "fstype", "mountpoint"]),
  machineDiskFree: gauge("node_filesystem_avail_bytes", "Available space on a file system.", [
    "device",
    "fstype",
    "mountpoint",
  ]),
  machineNetworkReceived: counter("node_network_receive_bytes_total", "Bytes received by the host.", ["device"]),
  machineNetworkSent: counter("node_network_transmit_bytes_total", "Bytes sent by the host.", ["device"]),
  nginxUp: gauge("nginx_up", "1 if nginx responds to its exporter."),
  nginxConnections: gauge("nginx_connections_active", "Active nginx connections."),
  nginxAccepted: counter("nginx_connections_accepted", "Connections that nginx accepted."),
  nginxHandled: counter(
    "nginx_connections_handled",
    "Connections that nginx handled; lower than the accepted count if a limit was reached.",
  ),
  nginxRequests: counter("nginx_http_requests_total", "Requests that nginx received."),
  prometheusConfigReload: gauge(
    "prometheus_config_last_reload_successful",
    "1 if the latest Prometheus config reload succeeded.",
  ),
  prometheusRuleFailures: counter("prometheus_rule_evaluation_failures_total", "Failed rule evaluations.", [
    "rule_group",
  ]),
  prometheusNotificationsDropped: counter(
    "prometheus_notifications_dropped_total",
    "Alerts that were dropped before they reached an Alertmanager.",
    ["alertmanager"],
  ),
  alertmanagerConfigReload: gauge(
    "alertmanager_config_last_reload_successful",
    "1 if the latest Alertmanager config reload succeeded.",
  ),
  alertmanagerNotificationsFailed: counter(
    "alertmanager_notifications_failed_total",
    "Notifications that could not be delivered to a receiver.",
    ["integration"],
  ),
} as const;

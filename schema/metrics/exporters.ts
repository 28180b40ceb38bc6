/** Third-party metrics that rules and dashboards use: Prometheus, Alertmanager, node exporter and nginx exporter. */
import { counter, gauge } from "./definition.ts";

/** These have the exporters' names and no system prefix. All exist in the versions that quorumkit runs. */
export const exporterMetrics = {
  up: gauge("up", "1 while Prometheus can collect a target's metrics."),
  machineCpu: counter("node_cpu_seconds_total", "Processor time of the machine.", ["cpu", "mode"]),
  machineMemory: gauge("node_memory_MemTotal_bytes", "Memory of the machine."),
  machineMemoryFree: gauge("node_memory_MemAvailable_bytes", "Memory of the machine that can be had."),
  machineDisk: gauge("node_filesystem_size_bytes", "Size of a file system.", ["device", "fstype", "mountpoint"]),
  machineDiskFree: gauge("node_filesystem_avail_bytes", "Room on a file system.", ["device", "fstype", "mountpoint"]),
  machineNetworkReceived: counter("node_network_receive_bytes_total", "Bytes received by the machine.", ["device"]),
  machineNetworkSent: counter("node_network_transmit_bytes_total", "Bytes sent by the machine.", ["device"]),
  nginxUp: gauge("nginx_up", "1 while nginx answers its exporter."),
  nginxConnections: gauge("nginx_connections_active", "Open connections of nginx."),
  nginxAccepted: counter("nginx_connections_accepted", "Connections that nginx took."),
  nginxHandled: counter(
    "nginx_connections_handled",
    "Connections that nginx served; fewer than it took where a limit was reached.",
  ),
  nginxRequests: counter("nginx_http_requests_total", "Requests of nginx."),
  prometheusConfigReload: gauge(
    "prometheus_config_last_reload_successful",
    "1 if Prometheus took over its latest config.",
  ),
  prometheusRuleFailures: counter("prometheus_rule_evaluation_failures_total", "Rules that could not be evaluated.", [
    "rule_group",
  ]),
  prometheusNotificationsDropped: counter(
    "prometheus_notifications_dropped_total",
    "Alerts that never came to an Alertmanager.",
  ),
  alertmanagerConfigReload: gauge(
    "alertmanager_config_last_reload_successful",
    "1 if Alertmanager took over its latest config.",
  ),
  alertmanagerNotificationsFailed: counter(
    "alertmanager_notifications_failed_total",
    "Messages that a receiver did not take.",
    ["integration"],
  ),
} as const;

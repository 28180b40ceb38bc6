/** Plans a standalone Alertmanager: its routing and inhibition config, and the service. Pure. */
import { inhibitions } from "@quorumkit/alerts";
import { toPromDuration } from "@quorumkit/alerts/internal/promql.ts";
import { type ClusterSpec, parseDuration, writeYaml } from "@quorumkit/schema";
import { escapeGoTemplate } from "../plan/go-template.ts";
import type { PlannedService } from "../plan/service.ts";
import { metricsPorts, publishedAt, type MonitoringPlacement } from "./prometheus/service.ts";
import {
  externalUrlFlags,
  httpHealthCheck,
  listenFlag,
  publishedUrl,
  monitoringService,
  type WebServiceOptions,
} from "./monitoring.ts";

interface AlertmanagerSpec {
  observability: Pick<ClusterSpec["observability"], "alertmanager">;
}

type Receiver = ClusterSpec["observability"]["alertmanager"]["receivers"][number];

/** These cannot collide with receivers in a spec, whose names are DNS labels. */
export const builtInReceivers = { discard: "quorumkit/nobody", watchdog: "quorumkit/watchdog" } as const;

/** How often the dead man's switch is called while alerting works. */
const watchdogInterval = "1m";
/** Must be shorter than the interval, or timing jitter would suppress every second notification. */
const watchdogRepeat = "30s";

/**
 * Generates the Alertmanager config. It is secret if it contains a URL or a key.
 *
 * @example Without Pulumi:
 * const { text } = alertmanagerConfig(spec);
 * writeFileSync("alertmanager.yml", text, { mode: 0o600 });
 */
export function alertmanagerConfig({ observability }: AlertmanagerSpec): { text: string; secret: boolean } {
  const { alertmanager } = observability;
  const { groupBy, groupWait, groupInterval, repeatInterval, inhibition, receivers, watchdogUrl } = alertmanager;
  const config = {
    route: {
      receiver: builtInReceivers.discard,
      // Group by severity, because a notification with mixed severities would not page. Labels must be unique.
      group_by: [...new Set([...groupBy, "severity"])],
      group_wait: toPromDuration(groupWait),
      group_interval: toPromDuration(groupInterval),
      repeat_interval: toPromDuration(repeatInterval),
      routes: [watchdogRoute(watchdogUrl !== undefined), ...receivers.map(toRoute)],
    },
    inhibit_rules: inhibition
      ? inhibitions.map(({ sources, targets, equal }) => ({
          source_matchers: sources,
          target_matchers: targets,
          equal,
        }))
      : [],
    receivers: [
      { name: builtInReceivers.discard },
      ...(watchdogUrl === undefined
        ? []
        : [{ name: builtInReceivers.watchdog, webhook_configs: [{ url: watchdogUrl, send_resolved: false }] }]),
      ...receivers.map(toReceiverConfig),
    ],
  };
  return {
    text: writeYaml(config, { lineWidth: 0 }),
    secret: watchdogUrl !== undefined || receivers.some(({ url, key }) => url !== undefined || key !== undefined),
  };
}

/** Routes the Watchdog alert only to the dead man's switch, or discards it if there is none. */
function watchdogRoute(hasSwitch: boolean): Record<string, unknown> {
  return {
    receiver: hasSwitch ? builtInReceivers.watchdog : builtInReceivers.discard,
    matchers: ['alertname="Watchdog"'],
    group_wait: "0s",
    group_interval: watchdogInterval,
    repeat_interval: watchdogRepeat,
  };
}

/** Several receivers may match the same alert, so every route continues to the next. */
function toRoute({ name, severities }: Receiver): Record<string, unknown> {
  return { receiver: name, matchers: [`severity=~"${[...new Set(severities)].join("|")}"`], continue: true };
}

const title =
  '{{ if eq .Status "firing" }}{{ .CommonLabels.severity | toUpper }}{{ else }}RESOLVED{{ end }}: {{ .CommonLabels.alertname }} ({{ .CommonLabels.cluster }})';

const details =
  "{{ range .Alerts }}{{ .Annotations.summary }}\n{{ .Annotations.description }}\n{{ .Annotations.runbook_url }}\n\n{{ end }}";

/** Spec validation has already rejected receivers that lack a field required by their type. */
function toReceiverConfig(receiver: Receiver): Record<string, unknown> {
  const { name, type, url, key, channel, sendResolved } = receiver;
  const common = { send_resolved: sendResolved };
  switch (type) {
    case "webhook":
      return { name, webhook_configs: [{ url: requireField(url, receiver, "url"), ...common }] };
    case "slack":
      return {
        name,
        slack_configs: [
          {
            api_url: requireField(url, receiver, "url"),
            ...(channel === undefined ? {} : { channel: escapeGoTemplate(channel) }),
            title,
            title_link: "{{ .CommonAnnotations.runbook_url }}",
            text: details,
            ...common,
          },
        ],
      };
    case "pagerduty":
      return {
        name,
        pagerduty_configs: [
          {
            routing_key: escapeGoTemplate(requireField(key, receiver, "key")),
            description: title,
            severity: '{{ if eq .CommonLabels.severity "critical" }}critical{{ else }}warning{{ end }}',
            component: "{{ .CommonLabels.cluster }}",
            details: { alerts: details },
            ...common,
          },
        ],
      };
  }
}

function requireField(value: string | undefined, { name, type }: Receiver, field: string): string {
  if (value === undefined) throw new Error(`receiver ${name} is of type ${type} and needs a ${field}`);
  return value;
}

interface AlertmanagerConfig {
  text: string;
  secret: boolean;
}

/** Options for an Alertmanager service. */
export interface AlertmanagerOptions extends WebServiceOptions {
  config: AlertmanagerConfig;
  /** The longest `repeat_interval` in the config, such as `7d`. The notification log must be kept that long. Default `4h`. */
  repeatInterval?: string;
}

const imageLayout = {
  configDirectory: "/etc/alertmanager",
  dataDirectory: "/alertmanager",
  port: metricsPorts.alertmanager,
};

/** Plans an Alertmanager. */
export function alertmanagerService(options: AlertmanagerOptions): PlannedService {
  const { name = "alertmanager", image, config, publish, keepData } = options;
  const { externalUrl = publish === undefined ? undefined : publishedUrl(publish) } = options;
  const { configDirectory, dataDirectory, port } = options.onHost ?? imageLayout;
  return monitoringService({
    name,
    kind: "alertmanager",
    image,
    command: [
      `--config.file=${configDirectory}/alertmanager.yml`,
      `--storage.path=${dataDirectory}`,
      listenFlag(port, options.onHost),
      // Disables clustering, so it needs no address that peers could reach.
      "--cluster.listen-address=",
      ...retentionFlags(options.repeatInterval),
      ...externalUrlFlags(externalUrl),
      "--log.format=json",
    ],
    files: [
      {
        directory: configDirectory,
        files: [{ name: "alertmanager.yml", content: config }],
        reload: { kind: "signal", signal: "SIGHUP" },
      },
    ],
    volumes: [{ name: `${name}-data`, path: dataDirectory, keep: keepData }],
    ports: [{ name: "ui", port, ...(publish === undefined ? {} : { publish }) }],
    healthCheck: httpHealthCheck(port, "/-/ready", "30s"),
    limits: options.limits ?? { cpu: "500m", memory: "256Mi" },
  });
}

/** By default Alertmanager drops its notification log after five days and then notifies again. */
function retentionFlags(repeatInterval = "4h"): string[] {
  const hours = Math.ceil((2 * parseDuration(repeatInterval)) / 3_600_000);
  return hours <= 120 ? [] : [`--data.retention=${hours}h`];
}

/** Plans a cluster's Alertmanager with the config generated from its spec. */
export function planAlertmanager(
  { observability }: Pick<ClusterSpec, "observability">,
  config: AlertmanagerConfig,
  placement: MonitoringPlacement,
): PlannedService {
  const { image, port, repeatInterval } = observability.alertmanager;
  return alertmanagerService({
    ...placement,
    image: { name: image, option: "observability.alertmanager.image" },
    config,
    repeatInterval,
    ...publishedAt(placement, port, "observability.alertmanager.port"),
  });
}

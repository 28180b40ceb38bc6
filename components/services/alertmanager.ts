/** Alertmanager, one without peers: its config, by which alerts go to receivers or are kept back, and the service. Pure. */
import { inhibitions, promDuration } from "@quorumkit/alerts";
import { type ClusterSpec, parseDuration, writeYaml } from "@quorumkit/schema";
import { goTemplateText } from "../plan/go-template.ts";
import type { PlannedService } from "../plan/service.ts";
import { metricsPorts, publishedAt, type WatcherPlace } from "./prometheus/service.ts";
import { externalAddress, httpHealthCheck, type Published, publishedUrl, watcherService } from "./watcher.ts";

/** What the config is made from. */
interface AlertmanagerSpec {
  observability: Pick<ClusterSpec["observability"], "alertmanager">;
}

type Receiver = ClusterSpec["observability"]["alertmanager"]["receivers"][number];

/** Names that no receiver of a spec can have: those are DNS labels. */
export const ownReceivers = { nobody: "quorumkit/nobody", watchdog: "quorumkit/watchdog" } as const;

/** How often the dead man's switch is called while all is well. */
const watchdogInterval = "1m";
/** Shorter: what was said a moment less than the interval ago counts as said, and each second call would be left out. */
const watchdogRepeat = "30s";

/**
 * Writes the config. It is secret as soon as it names an address or a key.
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
      receiver: ownReceivers.nobody,
      // A message has one severity: that of a group with others would wake nobody. No label may be named twice.
      group_by: [...new Set([...groupBy, "severity"])],
      group_wait: rewrite(groupWait),
      group_interval: rewrite(groupInterval),
      repeat_interval: rewrite(repeatInterval),
      routes: [watchdogRoute(watchdogUrl !== undefined), ...receivers.map(routeOf)],
    },
    inhibit_rules: inhibition
      ? inhibitions.map(({ sources, targets, equal }) => ({
          source_matchers: sources,
          target_matchers: targets,
          equal,
        }))
      : [],
    receivers: [
      { name: ownReceivers.nobody },
      ...(watchdogUrl === undefined
        ? []
        : [{ name: ownReceivers.watchdog, webhook_configs: [{ url: watchdogUrl, send_resolved: false }] }]),
      ...receivers.map(receiverOf),
    ],
  };
  return {
    text: writeYaml(config, { lineWidth: 0 }),
    secret: watchdogUrl !== undefined || receivers.some(({ url, key }) => url !== undefined || key !== undefined),
  };
}

/** Alertmanager takes no fractions (`1.5h`), and each unit once. */
function rewrite(duration: string): string {
  return promDuration(parseDuration(duration));
}

/** The watchdog goes to the switch alone, and to nobody where there is none. */
function watchdogRoute(hasSwitch: boolean): Record<string, unknown> {
  return {
    receiver: hasSwitch ? ownReceivers.watchdog : ownReceivers.nobody,
    matchers: ['alertname="Watchdog"'],
    group_wait: "0s",
    group_interval: watchdogInterval,
    repeat_interval: watchdogRepeat,
  };
}

/** Several receivers may want the same alert, so each route lets it go on to the next. */
function routeOf({ name, severities }: Receiver): Record<string, unknown> {
  return { receiver: name, matchers: [`severity=~"${[...new Set(severities)].join("|")}"`], continue: true };
}

const title =
  '{{ if eq .Status "firing" }}{{ .CommonLabels.severity | toUpper }}{{ else }}RESOLVED{{ end }}: {{ .CommonLabels.alertname }} ({{ .CommonLabels.cluster }})';

const details =
  "{{ range .Alerts }}{{ .Annotations.summary }}\n{{ .Annotations.description }}\n{{ .Annotations.runbook_url }}\n\n{{ end }}";

/** The rules of a spec say what each type needs; what is missing here was refused there. */
function receiverOf(receiver: Receiver): Record<string, unknown> {
  const { name, type, url, key, channel, sendResolved } = receiver;
  const common = { send_resolved: sendResolved };
  switch (type) {
    case "webhook":
      return { name, webhook_configs: [{ url: needed(url, receiver, "url"), ...common }] };
    case "slack":
      return {
        name,
        slack_configs: [
          {
            api_url: needed(url, receiver, "url"),
            ...(channel === undefined ? {} : { channel: goTemplateText(channel) }),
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
            routing_key: goTemplateText(needed(key, receiver, "key")),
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

function needed(value: string | undefined, { name, type }: Receiver, what: string): string {
  if (value === undefined) throw new Error(`receiver ${name} is of type ${type} and needs a ${what}`);
  return value;
}

/** The text of alertmanager.yml, and whether it holds anything that only its receivers may know. */
interface AlertmanagerConfig {
  text: string;
  secret: boolean;
}

/** An Alertmanager. */
export interface AlertmanagerOptions {
  /** Name of the service. Default `alertmanager`. */
  name?: string;
  image: PlannedService["image"];
  config: AlertmanagerConfig;
  publish?: Published;
  /** Where people open its pages, for links in messages. Default: the published address. */
  externalUrl?: string;
  /** Longest `repeat_interval` of the config, as `7d`: for as long it has to know what it has told. Default `4h`. */
  repeatInterval?: string;
  /** Keeps silences, and what has been told of, when the service is destroyed. */
  keepData: boolean;
  limits?: PlannedService["limits"];
}

/** Plans an Alertmanager. */
export function alertmanagerService(options: AlertmanagerOptions): PlannedService {
  const { name = "alertmanager", image, config, publish, keepData } = options;
  const { externalUrl = publish === undefined ? undefined : publishedUrl(publish) } = options;
  const port = metricsPorts.alertmanager;
  return watcherService({
    name,
    kind: "alertmanager",
    image,
    command: [
      "--config.file=/etc/alertmanager/alertmanager.yml",
      "--storage.path=/alertmanager",
      `--web.listen-address=0.0.0.0:${port}`,
      // It looks for no peers, and so needs no address that others could reach.
      "--cluster.listen-address=",
      ...retention(options.repeatInterval),
      ...externalAddress(externalUrl),
      "--log.format=json",
    ],
    files: [
      {
        directory: "/etc/alertmanager",
        files: [{ name: "alertmanager.yml", content: config }],
        reload: { kind: "signal", signal: "SIGHUP" },
      },
    ],
    volumes: [{ name: `${name}-data`, path: "/alertmanager", keep: keepData }],
    ports: [{ name: "ui", port, ...(publish === undefined ? {} : { publish }) }],
    healthCheck: httpHealthCheck(port, "/-/ready", "30s"),
    limits: options.limits ?? { cpu: "500m", memory: "256Mi" },
  });
}

/** It forgets after five days what it has told, and tells it again. */
function retention(repeatInterval = "4h"): string[] {
  const needed = Math.ceil((2 * parseDuration(repeatInterval)) / 3_600_000);
  return needed <= 120 ? [] : [`--data.retention=${needed}h`];
}

/** A cluster's Alertmanager, with the config that the alert rules' package makes of the spec. */
export function planAlertmanager(
  { observability }: Pick<ClusterSpec, "observability">,
  config: AlertmanagerConfig,
  place: WatcherPlace,
): PlannedService {
  const { image, port, repeatInterval } = observability.alertmanager;
  return alertmanagerService({
    ...place,
    image: { name: image, option: "observability.alertmanager.image" },
    config,
    repeatInterval,
    ...publishedAt(place, port, "observability.alertmanager.port"),
  });
}

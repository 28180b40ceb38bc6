/** Derives what the network policies must allow for a URL. Pure. */
import { isIP } from "node:net";
import type { ClusterSpec } from "@quorumkit/schema";
import { getNamespace } from "../../../plan/kubernetes-names.ts";
import { getEnabledServices } from "../../../services/monitoring.ts";
import type { Layout } from "../object.ts";
import type { Destination } from "./flows.ts";

export function getUrlPort(url: string): number {
  const { port, protocol } = new URL(url);
  return port === "" ? (protocol === "https:" ? 443 : 80) : Number(port);
}

export function getUrlHost(url: string): string {
  return new URL(url).hostname.replace(/^\[|\]$/g, "");
}

/** Policies cannot match host names, so unless the URL has an IP address, any address is allowed on its port. */
export function toDestination(url: string): Destination {
  const address = getUrlHost(url);
  const prefixLength = { 4: 32, 6: 128 }[isIP(address)];
  return {
    to: prefixLength === undefined ? { anywhere: true } : { networks: [`${address}/${prefixLength}`] },
    ports: [{ port: getUrlPort(url) }],
  };
}

/** Returns the namespace if the URL may name a Service: `hook`, `hook.ops.svc`, or `hook.ops` without TLS. */
export function findServiceNamespace(spec: ClusterSpec, url: string): string | undefined {
  const host = getUrlHost(url).replace(/\.$/, "");
  if (isIP(host) !== 0 || host === "localhost") return undefined;
  const labels = host.replace(`.svc.${spec.target.kubernetes.clusterDomain}`, ".svc").split(".");
  if (labels.length === 1) return getNamespace(spec);
  const isShort = labels.length === 2 && url.startsWith("http:");
  const namespace = labels.at(-1) === "svc" && labels.length > 2 ? labels.at(-2) : isShort ? labels[1] : undefined;
  // A host name may have characters that a namespace cannot.
  return /^[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?$/.test(namespace ?? "") ? namespace : undefined;
}

interface AlertReceiver {
  /** For messages, which must not contain the URL, because it is secret. */
  name: string;
  path: string;
  url: string;
}

/** Returns everything that the bundled Alertmanager sends notifications to. */
export function listAlertReceivers({ spec, monitoring }: Layout): AlertReceiver[] {
  if (monitoring !== "bundled" || getEnabledServices(spec).alertmanager !== true) return [];
  const { receivers, watchdogUrl } = spec.observability.alertmanager;
  const base = "observability.alertmanager";
  return [
    ...receivers.map(({ name, type, url = "" }, index) => ({
      name: `receiver ${name}`,
      path: `${base}.receivers[${index}]`,
      url: type === "pagerduty" ? "https://events.pagerduty.com" : url,
    })),
    ...(watchdogUrl === undefined
      ? []
      : [{ name: "the dead man's switch", path: `${base}.watchdog_url`, url: watchdogUrl }]),
  ];
}

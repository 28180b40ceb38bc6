/** Describes how to reach a cluster on hosts, and how to monitor it with an existing Prometheus. Pure. */
import { type ClusterSpec, shellQuote } from "@quorumkit/schema";
import { bracketIpv6 } from "../../plan/endpoints.ts";
import { balancerName } from "../../plan/service.ts";
import { prometheusConfig } from "../../services/prometheus/config.ts";
import { clusterJobs, getMetricsCa } from "../../services/prometheus/service.ts";
import { getSshTarget, listHosts } from "./nodes.ts";
import { getScrapeTargets } from "./services.ts";
import type { HostClusterPlan } from "./spec.ts";

export function listBalancerAddresses(
  spec: ClusterSpec,
  names = listHosts(spec, balancerName).map(({ address }) => address),
): string[] {
  const { tls, httpPort, httpsPort } = spec.loadBalancer;
  const [scheme, port] = tls.enabled ? ["https", httpsPort] : ["http", httpPort];
  return names.map((name) => new URL(`${scheme}://${bracketIpv6(name)}:${port}`).origin);
}

export function listPrivatePorts({ hosts }: HostClusterPlan): string[] {
  const all = hosts.flatMap(({ ports }) => ports).filter(({ reach }) => reach === "private");
  const distinct = [...new Map(all.map((each) => [each.port, each])).values()].sort((a, b) => a.port - b.port);
  return distinct.map(({ port, udp, what }) => `${port}/${udp ? "tcp,udp" : "tcp"} ${what}`);
}

/** Returns the ssh command that forwards the web UIs of the monitoring host to the same local ports. */
export function formatMonitoringTunnel({ spec, hosts }: HostClusterPlan): string | undefined {
  const host = hosts.find(({ units }) => units.prometheus !== undefined);
  if (host === undefined) return undefined;
  const {
    host: address,
    sshHost = address,
    sshPort,
    sshUser,
    identityFile,
    knownHostsFile,
    jumpHost,
  } = getSshTarget(spec, host);
  const { prometheus, alertmanager, grafana } = host.units;
  const ports = [prometheus, alertmanager, grafana].flatMap((unit) => unit?.ports ?? []);
  const user = sshUser === undefined ? "" : `${sshUser}@`;
  const words = [
    "ssh",
    "-N",
    ...ports.flatMap(({ port }) => ["-L", `${port}:127.0.0.1:${port}`]),
    ...(sshPort === undefined ? [] : ["-p", String(sshPort)]),
    ...(identityFile === undefined ? [] : ["-i", identityFile]),
    ...(knownHostsFile === undefined ? [] : ["-o", `UserKnownHostsFile=${knownHostsFile}`]),
    ...(jumpHost === undefined ? [] : ["-J", jumpHost.includes("@") ? jumpHost : user + jumpHost]),
    user + sshHost,
  ];
  return words.map(shellQuote).join(" ");
}

/** Returns a file for Prometheus's `scrape_config_files`. */
export function formatScrapeConfig({ spec, plan }: HostClusterPlan): string {
  const { scrapeInterval } = spec.monitoring;
  const jobs = clusterJobs(spec, { ...getScrapeTargets(spec, plan), around: {} }, getMetricsCa(spec)?.path);
  const text = prometheusConfig({ scrapeInterval, jobs: jobs.map((job) => ({ ...job, interval: scrapeInterval })) });
  // Such a file must not have the global section.
  return text.slice(text.indexOf("scrape_configs:"));
}

/** Describes how to reach a cluster on hosts, and how to monitor it with an existing Prometheus. Pure. */
import { type ClusterSpec, shellQuote } from "@quorumkit/schema";
import { describeServicePort, getNodeListeners, type Listener } from "../../plan/access.ts";
import { bracketIpv6 } from "../../plan/endpoints.ts";
import { balancerName } from "../../plan/service.ts";
import { prometheusConfig } from "../../services/prometheus/config.ts";
import { clusterJobs, getMetricsCa } from "../../services/prometheus/service.ts";
import { getSshTarget, listHosts } from "./nodes.ts";
import { getScrapeTargets, type HostPort } from "./services.ts";
import type { HostClusterPlan } from "./spec.ts";

export function listBalancerAddresses(
  spec: ClusterSpec,
  names = listHosts(spec, balancerName).map(({ address }) => address),
): string[] {
  const { tls, httpPort, httpsPort } = spec.loadBalancer;
  const [scheme, port] = tls.enabled ? ["https", httpsPort] : ["http", httpPort];
  return names.map((name) => new URL(`${scheme}://${bracketIpv6(name)}:${port}`).origin);
}

/** The hosts of one role have the same ports, so the first node represents all. */
export function getHostListeners({ spec, plan, hosts }: HostClusterPlan): Listener[] {
  const isClosed = (port: number): boolean =>
    spec.target.hosts.firewall.enabled && listPorts(hosts, "private").some((each) => each.port === port);
  const balancer = listPorts(hosts, "public").filter(({ option }) => option.startsWith("load_balancer."));
  const listeners = [
    ...balancer.map(({ what, port }) => {
      const described = describeServicePort(
        spec,
        { name: balancerName, kind: balancerName },
        what.split(" ").at(-1) ?? "",
      );
      return { ...described, host: "0.0.0.0", port };
    }),
    ...getNodeListeners(plan.nodes.slice(0, 1)),
  ];
  return listeners.map((each) =>
    isClosed(each.port) ? { ...each, needs: `${each.needs}, closed by the firewall` } : each,
  );
}

function listPorts(hosts: HostClusterPlan["hosts"], reach: HostPort["reach"]): HostPort[] {
  const all = hosts.flatMap(({ ports }) => ports).filter((each) => each.reach === reach);
  return [...new Map(all.map((each) => [each.port, each])).values()].sort((a, b) => a.port - b.port);
}

export function listPrivatePorts({ hosts }: HostClusterPlan): string[] {
  return listPorts(hosts, "private").map(({ port, udp, what }) => `${port}/${udp ? "tcp,udp" : "tcp"} ${what}`);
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
    ...["ssh", "-N", ...ports.flatMap(({ port }) => ["-L", `${port}:127.0.0.1:${port}`])],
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

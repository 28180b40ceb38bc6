/** A cluster and its supporting services as systemd units on Linux hosts. */
import * as pulumi from "@pulumi/pulumi";
import { type ClusterSpec, defaultsOf, layer, mapAt } from "@quorumkit/schema";
import { anyArg, pickArgs, requirePlain, structuralArgs } from "../../plan/args/plain.ts";
import { withoutDefaults } from "../../plan/args/recorded.ts";
import { hideSecrets, recordedArgs } from "../../plan/args/secrets.ts";
import { optionAt } from "../../plan/args/wire.ts";
import { getTryItCommand } from "../../plan/credentials.ts";
import { apiAddress } from "../../plan/endpoints.ts";
import { mayUseBackups } from "../../plan/restore.ts";
import { accessOutputs } from "../../resources/access.ts";
import { generateApiKeys } from "../../resources/api-keys.ts";
import { afterReady, generatedGrafanaPassword } from "../../resources/children.ts";
import { ClusterComponent } from "../../resources/cluster-component.ts";
import { fixOptions } from "../../resources/fixed-options.ts";
import { createInstanceCheck } from "../../resources/host/resource-class.ts";
import { logFailureImpact } from "../../resources/losses.ts";
import { planArgs, requireOverrides } from "../../resources/planning.ts";
import { registryOutputs } from "../../resources/registry.ts";
import { getEnabledServices } from "../../services/monitoring.ts";
import { planAlertRules } from "../../services/prometheus/service.ts";
import { type Children, createChildren } from "./children.ts";
import { getHostListeners } from "./listeners.ts";
import { formatMonitoringTunnel, formatScrapeConfig, listBalancerAddresses, listPrivatePorts } from "./outputs.ts";
import { childNames, type HostClusterArgs, planHostCluster } from "./spec.ts";

const type = "quorumkit:hosts:HostCluster";

/**
 * A cluster on Linux hosts, deployed over SSH as systemd units: 1, 3, 5 or 7 members, gateways, load balancers and monitoring.
 *
 * ```typescript
 * const orders = new HostCluster("orders", {
 *   name: "orders",
 *   system: "coordinator",
 *   target: {
 *     kind: "hosts",
 *     hosts: {
 *       list: [
 *         { name: "a", address: "10.0.1.10" },
 *         { name: "b", address: "10.0.2.10" },
 *         { name: "c", address: "10.0.3.10" },
 *       ],
 *     },
 *   },
 * });
 * export const address = orders.address;
 * ```
 *
 * Cost: no cloud resources. You provide the hosts.
 */
export class HostCluster extends ClusterComponent {
  static override readonly isInstance = createInstanceCheck<HostCluster>(type);

  /** The URL for clients: `loadBalancer.serverName` or the first load balancer, or the first node if there is none. */
  declare readonly address: pulumi.Output<string>;
  /** The URLs of the nodes' APIs, members first. */
  declare readonly addresses: pulumi.Output<string[]>;
  /** The URLs of the load balancers. */
  declare readonly loadBalancerAddresses: pulumi.Output<string[]>;
  /** The ports that only the cluster's hosts and your Prometheus should reach, for example `2380/tcp consensus-peer`. */
  declare readonly privatePorts: pulumi.Output<string[]>;
  /** The ssh command that makes the web UIs available locally. Undefined if monitoring is not deployed. */
  declare readonly monitoringTunnel: pulumi.Output<string | undefined>;
  /** URL of the Prometheus UI through that tunnel, if deployed. */
  declare readonly prometheusAddress: pulumi.Output<string | undefined>;
  /** URL of the Alertmanager UI through that tunnel, if deployed. */
  declare readonly alertmanagerAddress: pulumi.Output<string | undefined>;
  /** URL of Grafana through that tunnel, if deployed. */
  declare readonly grafanaAddress: pulumi.Output<string | undefined>;
  /** The generated password of Grafana's admin user. Secret. Undefined if the spec sets one or Grafana is not deployed. */
  declare readonly grafanaPassword: pulumi.Output<string | undefined>;
  /** The scrape targets for an existing Prometheus, as a file for its `scrape_config_files`. Undefined if one is deployed. */
  declare readonly scrapeConfig: pulumi.Output<string | undefined>;
  /** The recording and alert rules for an existing Prometheus, as a file for its `rule_files`. Secret. It is marked as one only
   * to keep it out of the output of `pulumi up`. Undefined if a Prometheus is deployed. */
  declare readonly alertRules: pulumi.Output<string | undefined>;
  /** A ready-to-run shell command that checks the cluster's health. */
  declare readonly tryIt: pulumi.Output<string>;
  /** The node IDs, for example `orders-a`. Known in the first preview. */
  declare readonly nodeIds: pulumi.Output<string[]>;
  /** The cluster ID, known once the cluster has formed. Empty for a single member. */
  declare readonly clusterId: pulumi.Output<string>;
  /** Checksums of the running configs, as reported by the nodes. */
  declare readonly configChecksums: pulumi.Output<string[]>;
  /** The child resources. */
  readonly nodes: Children;

  /**
   * Throws one `pulumi.InputPropertiesError` with all problems in the args. If the args contain Outputs, validation runs
   * once they resolve. The names and roles of the hosts must be plain values, but their addresses may be Outputs.
   */
  constructor(name: string, args: HostClusterArgs, opts?: pulumi.ComponentResourceOptions) {
    const subject = `${name} (${type})`;
    requirePlain(subject, args, structuralArgs.hosts);
    const { overrides: given = {}, runtime, ...cluster } = args;
    requireOverrides(subject, given, childNames);
    const overrides = hideSecrets(given);
    super(type, name, { cluster, recorded: recordedArgs(withoutDefaults(cluster), overrides, { runtime }) }, opts);
    const { keyed, apiKeys } = generateApiKeys({ component: this, name, subject }, cluster);
    const { known, plan } = planArgs(this, subject, keyed, planHostCluster);
    const structure = known?.spec ?? planStructure(cluster);
    if (structure === undefined) throw new Error(`${subject}: the names or roles in target.hosts.list are invalid`);
    const usesBackups = mayUseBackups(cluster);
    const context = { component: this, name, known, plan, structure, usesBackups, overrides, runtime };
    const entries = listHostArgs(cluster).map(
      (host) => [host["name"], host["address"]] as [string, pulumi.Input<string>],
    );
    this.nodes = createChildren({ ...context, addresses: new Map(entries) });

    const { members, services, password } = this.nodes;
    const started = [members, ...Object.values(services)].map((child) => afterReady(child, pulumi.output(true)));
    const ready = pulumi.all(started).apply(() => plan);
    const addresses = ready.apply(({ plan: { nodes } }) =>
      nodes.map(({ config }) => apiAddress(config, config.node.address)),
    );
    const address = pulumi.all([plan, addresses]).apply(([{ spec }, [first = ""]]) => {
      const { enabled, serverName } = spec.loadBalancer;
      return listBalancerAddresses(spec, enabled && serverName !== undefined ? [serverName] : undefined)[0] ?? first;
    });
    const enabled = getEnabledServices(structure);
    const webUiAddress = (service: "prometheus" | "alertmanager" | "grafana") =>
      plan.apply(({ spec }) =>
        enabled[service] === true ? `http://127.0.0.1:${spec.observability[service].port}` : undefined,
      );
    const external = plan.apply((planned) =>
      structure.monitoring.enabled && enabled.prometheus !== true ? planned : undefined,
    );
    fixOptions(this, name, cluster.system, plan);
    const access = accessOutputs(this, plan, this.nodes, getHostListeners);
    this.publishOutputs({
      address,
      addresses,
      loadBalancerAddresses: ready.apply(({ spec }) => listBalancerAddresses(spec)),
      privatePorts: plan.apply(listPrivatePorts),
      monitoringTunnel: plan.apply(formatMonitoringTunnel),
      prometheusAddress: webUiAddress("prometheus"),
      alertmanagerAddress: webUiAddress("alertmanager"),
      grafanaAddress: webUiAddress("grafana"),
      grafanaPassword: generatedGrafanaPassword(plan, enabled.grafana === true ? password : undefined),
      scrapeConfig: external.apply((planned) => planned && formatScrapeConfig(planned)),
      alertRules: external.apply((planned) => {
        const content = planned && planAlertRules(planned.spec)[0]?.content;
        return pulumi.output(content && "text" in content ? pulumi.secret(content.text) : undefined);
      }),
      tryIt: pulumi
        .all([plan, address])
        .apply(([{ spec, plan: planned }, url]) => getTryItCommand(spec, planned.nodes[0], url)),
      nodeIds: plan.apply(({ plan: { nodes } }) => nodes.map(({ id }) => id)),
      clusterId: members.clusterId,
      // Each unit completes only after its node has reported the planned config.
      configChecksums: ready.apply(({ plan: { nodes } }) => nodes.map(({ checksum }) => checksum)),
      apiKeys,
      ...access,
      ...registryOutputs(this, plan, { address, apiKeys, caCertificate: access.caCertificate }),
    } satisfies Partial<HostCluster>);
    logFailureImpact("hosts", cluster, this);
  }
}

function listHostArgs(args: object): Readonly<Record<string, unknown>>[] {
  return [optionAt(args, "target.hosts.list") ?? []].flat().map((host) => mapAt(host));
}

/** Reads the args that determine which resources exist. The hosts' addresses are placeholders. */
function planStructure(args: object): ClusterSpec | undefined {
  const list = listHostArgs(args).map(({ name, roles }) => ({ name, roles, address: "unknown" }));
  const picked = pickArgs(
    args,
    structuralArgs.hosts.filter((path) => !path.includes(anyArg)),
  );
  return defaultsOf(layer(picked, { target: { kind: "hosts", hosts: { list } } }))?.spec;
}

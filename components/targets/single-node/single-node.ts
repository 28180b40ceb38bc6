/** One node as a local process, a container, or a systemd unit on a host. */
import * as pulumi from "@pulumi/pulumi";
import { shellQuote } from "@quorumkit/schema";
import { afterReady } from "../../resources/children.ts";
import { accessOutputs } from "../../resources/access.ts";
import { generateApiKeys } from "../../resources/api-keys.ts";
import { ClusterComponent } from "../../resources/cluster-component.ts";
import { fixOptions } from "../../resources/fixed-options.ts";
import { logFailureImpact } from "../../resources/losses.ts";
import { structuralArgs, requirePlain } from "../../plan/args/plain.ts";
import { withoutDefaults } from "../../plan/args/recorded.ts";
import { hideSecrets, recordedArgs } from "../../plan/args/secrets.ts";
import { optionAt } from "../../plan/args/wire.ts";
import { planArgs, planWithPlacement, requireOverrides } from "../../resources/planning.ts";
import { registryOutputs } from "../../resources/registry.ts";
import type { NodeProcess, NodeReady, NodeUnit } from "../../resources/host/nodes.ts";
import { createInstanceCheck } from "../../resources/host/resource-class.ts";
import { getTryItCommand } from "../../plan/credentials.ts";
import { mayUseBackups } from "../../plan/restore.ts";
import { apiAddress, metricsAddress, toConnectHost } from "../../plan/endpoints.ts";
import {
  childNames,
  getSingleNodeListeners,
  planSingleNode,
  getPublishHost,
  type SingleNodeArgs,
  type SingleNodePlan,
} from "./spec.ts";
import { createChildren, type Children } from "./children.ts";

const type = "quorumkit:single-node:SingleNode";

/**
 * A single node that runs as a local process, a Docker container, or a systemd unit on a host that is reachable over SSH.
 *
 * ```typescript
 * const orders = new SingleNode("orders", {
 *   name: "orders",
 *   system: "coordinator",
 *   monitoring: { logLevel: "debug" },
 * });
 * export const address = orders.address;
 * ```
 *
 * Cost: no cloud resources. The process, container or systemd unit runs on your own host.
 */
export class SingleNode extends ClusterComponent {
  static override readonly isInstance = createInstanceCheck<SingleNode>(type);

  /** The URL of the API, for example `http://127.0.0.1:8080`. Known once the node is ready. */
  declare readonly address: pulumi.Output<string>;
  /** The metrics URL for Prometheus. Undefined if monitoring is disabled. */
  declare readonly metricsAddress: pulumi.Output<string | undefined>;
  /** URL of the status page. Undefined if it is disabled. */
  declare readonly statusPage: pulumi.Output<string | undefined>;
  /** A ready-to-run shell command that checks the node's health. */
  declare readonly tryIt: pulumi.Output<string>;
  /** The node ID, for example `orders-1`. Known in the first preview. */
  declare readonly nodeId: pulumi.Output<string>;
  /** The node's data directory, as the node sees it: on its host, or inside its container. Known in the first preview. */
  declare readonly dataDirectory: pulumi.Output<string>;
  /** Checksum of the running config, as reported by the node. */
  declare readonly configChecksum: pulumi.Output<string>;
  /** The child resources by name. `target.singleNode.runOn` determines which exist. */
  readonly nodes: Children;

  /**
   * Throws one `pulumi.InputPropertiesError` with all problems in the args. If the args contain Outputs, validation runs
   * once they resolve. Args that determine which resources exist must be plain values.
   */
  constructor(name: string, args: SingleNodeArgs, opts?: pulumi.ComponentResourceOptions) {
    const subject = `${name} (${type})`;
    requirePlain(subject, args, structuralArgs["single-node"]);
    const { overrides: given = {}, runtime, ...cluster } = args;
    requireOverrides(subject, given, childNames);
    const overrides = hideSecrets(given);
    super(type, name, { cluster, recorded: recordedArgs(withoutDefaults(cluster), overrides, { runtime }) }, opts);
    const runOn = optionAt(cluster, "target.single_node.run_on");
    const keepData = optionAt(cluster, "target.single_node.keep_data") !== false;
    const { keyed, apiKeys } = generateApiKeys({ component: this, name, subject }, cluster);
    // On a remote host, the spec determines the node's paths.
    const { known, plan, placement } =
      runOn === "systemd"
        ? { ...planArgs(this, subject, keyed, (value) => planSingleNode(value)), placement: undefined }
        : planWithPlacement({ component: this, name, subject }, keyed, planSingleNode);

    const node = plan.apply((planned) => planned.node);
    const connectHost = plan.apply(getConnectHost);
    const address = pulumi.all([node, connectHost]).apply(([{ config }, host]) => apiAddress(config, host));
    this.nodes = createChildren({
      component: this,
      name,
      overrides,
      known,
      plan,
      address,
      runtime,
      keepData,
      placement,
      usesBackups: mayUseBackups(cluster),
      inContainer: runOn === "container",
    });

    const running = runningNode(this.nodes);
    const readyAddress = afterReady(running, address);
    const metrics = plan.apply(({ spec, node: { config } }) =>
      metricsAddress(config, toConnectHost(getPublishHost(spec, "metrics"))),
    );
    fixOptions(this, name, cluster.system, plan, {
      "target.single_node.run_on": typeof runOn === "string" ? runOn : "process",
    });
    const access = accessOutputs(this, plan, this.nodes, getSingleNodeListeners);
    this.publishOutputs({
      address: readyAddress,
      metricsAddress: afterReady(running, metrics),
      statusPage: pulumi
        .all([node, readyAddress])
        .apply(([{ config }, url]) => (config.api.statusPage ? `${url}/` : undefined)),
      tryIt: pulumi
        .all([plan, readyAddress])
        .apply(([planned, url]) => getTryItCommand(planned.spec, planned.node, url, { login: getSshCommand(planned) })),
      nodeId: node.apply(({ id }) => id),
      dataDirectory: node.apply(({ dataDirectory }) => dataDirectory),
      // Overrides may have changed the planned config. Test mocks report no checksum.
      configChecksum: pulumi
        .all([running.configChecksum, afterReady(running, node)])
        .apply(([reported, { checksum }]) => (reported as string | undefined) ?? checksum),
      apiKeys,
      ...access,
      ...registryOutputs(this, plan, { address: readyAddress, apiKeys, caCertificate: access.caCertificate }),
    } satisfies Partial<SingleNode>);
    logFailureImpact("single-node", cluster, this);
  }
}

/** Returns the child that completes once the node is ready. */
function runningNode({ process, unit, ready }: Children): NodeProcess | NodeUnit | NodeReady {
  const found = process ?? unit ?? ready;
  if (found === undefined) throw new Error("no child resource waits for the node");
  return found;
}

/** Returns the host name by which Pulumi's host reaches the node, or undefined if that is the bind address. */
function getConnectHost({ spec }: SingleNodePlan): string | undefined {
  const { runOn, container, systemd } = spec.target.singleNode;
  if (runOn === "container") return container.publishAddress === "0.0.0.0" ? "127.0.0.1" : container.publishAddress;
  if (runOn !== "systemd") return undefined;
  return isLoopback(spec.api.host) ? undefined : systemd.host;
}

/** Returns the ssh command for a remote node that listens only on loopback, or undefined for other nodes. */
function getSshCommand({ spec }: SingleNodePlan): string | undefined {
  const { runOn, systemd } = spec.target.singleNode;
  if (runOn !== "systemd" || !isLoopback(spec.api.host)) return undefined;
  const { host, sshPort, sshUser } = systemd;
  const destination = shellQuote(sshUser === undefined ? host : `${sshUser}@${host}`);
  return sshPort === undefined ? `ssh ${destination}` : `ssh -p ${sshPort} ${destination}`;
}

function isLoopback(host: string): boolean {
  return ["127.0.0.1", "localhost", "::1"].includes(host);
}

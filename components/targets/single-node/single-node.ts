/** One node: as a process of this machine, as a container, or as a systemd unit on a host. */
import * as pulumi from "@pulumi/pulumi";
import { shellQuote } from "@quorumkit/schema";
import { onceThere } from "../../resources/children.ts";
import { accessOutputs } from "../../resources/access.ts";
import { ClusterComponent } from "../../resources/cluster-component.ts";
import { tellLosses } from "../../resources/losses.ts";
import { decidingArgs, requirePlain } from "../../plan/args/plain.ts";
import { withoutWhatHolds } from "../../plan/args/recorded.ts";
import { hideSecrets, recordedArgs } from "../../plan/args/secrets.ts";
import { optionAt } from "../../plan/args/wire.ts";
import { planArgs, planInPlace, requireOverrides } from "../../resources/planning.ts";
import type { NodeProcess, NodeReady, NodeUnit } from "../../resources/host/nodes.ts";
import { instancesOf } from "../../resources/host/resource-class.ts";
import { tryItOf } from "../../plan/credentials.ts";
import { mayUseBackups } from "../../plan/restore.ts";
import { apiAddress, metricsAddress, reachable } from "../../plan/endpoints.ts";
import {
  childNames,
  openingsOf,
  planSingleNode,
  publishedOn,
  type SingleNodeArgs,
  type SingleNodePlan,
} from "./spec.ts";
import { createChildren, type Children } from "./children.ts";

const type = "quorumkit:single-node:SingleNode";

/**
 * A cluster of one node.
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
 * Cost: a process, container or unit on a machine that you have; nothing is rented.
 */
export class SingleNode extends ClusterComponent {
  static override readonly isInstance = instancesOf<SingleNode>(type);

  /** Where the API is reached, for example `http://127.0.0.1:8080`. */
  readonly address: pulumi.Output<string>;
  /** Where Prometheus collects the metrics; undefined where monitoring is off. */
  readonly metricsAddress: pulumi.Output<string | undefined>;
  /** The status page, for a browser; undefined where it is off. */
  readonly statusPage: pulumi.Output<string | undefined>;
  /** One line for a shell that works as it stands. */
  readonly tryIt: pulumi.Output<string>;
  readonly nodeId: pulumi.Output<string>;
  readonly dataDirectory: pulumi.Output<string>;
  /** Checksum of the config that the node runs, as it answers it. */
  readonly configChecksum: pulumi.Output<string>;
  /** The resources beneath, by name; which exist depends on `target.singleNode.runOn`. */
  readonly nodes: Children;

  /**
   * Throws one `pulumi.InputPropertiesError` with every problem of the args. Where args hold Outputs the check runs as
   * soon as they are known; those that decide what exists have to be plain.
   */
  constructor(name: string, args: SingleNodeArgs, opts?: pulumi.ComponentResourceOptions) {
    const subject = `${name} (${type})`;
    requirePlain(subject, args, decidingArgs["single-node"]);
    const { overrides: given = {}, runtime, ...cluster } = args;
    requireOverrides(subject, given, childNames);
    const overrides = hideSecrets(given);
    super(type, name, { cluster, recorded: recordedArgs(withoutWhatHolds(cluster), overrides, { runtime }) }, opts);
    const runOn = optionAt(cluster, "target.single_node.run_on");
    const keepData = optionAt(cluster, "target.single_node.keep_data") !== false;
    // On another host a node has its files where the spec says.
    const { known, plan, place } =
      runOn === "systemd"
        ? { ...planArgs(this, subject, cluster, (value) => planSingleNode(value)), place: undefined }
        : planInPlace({ component: this, name, subject }, cluster, planSingleNode);

    const node = plan.apply((planned) => planned.node);
    const reached = plan.apply(reachedBy);
    const address = pulumi.all([node, reached]).apply(([{ config }, host]) => apiAddress(config, host));
    this.nodes = createChildren({
      component: this,
      name,
      overrides,
      known,
      plan,
      address,
      runtime,
      keepData,
      place,
      usesBackups: mayUseBackups(cluster),
      contained: runOn === "container",
    });

    const running = runningNode(this.nodes);
    this.address = onceThere(running, address);
    this.metricsAddress = onceThere(
      running,
      plan.apply(({ spec, node: { config } }) => metricsAddress(config, reachable(publishedOn(spec, "metrics")))),
    );
    this.statusPage = pulumi
      .all([node, this.address])
      .apply(([{ config }, url]) => (config.api.statusPage ? `${url}/` : undefined));
    this.tryIt = pulumi
      .all([plan, this.address])
      .apply(([planned, url]) => tryItOf(planned.spec, planned.node, url, { login: loginTo(planned) }));
    this.nodeId = node.apply(({ id }) => id);
    this.dataDirectory = node.apply(({ dataDirectory }) => dataDirectory);
    // Overrides may have given the node another config than the planned one. Mocks of tests say nothing of their own.
    this.configChecksum = pulumi
      .all([running.configChecksum, onceThere(running, node)])
      .apply(([answered, { checksum }]) => (answered as string | undefined) ?? checksum);
    const access = accessOutputs(this, plan, this.nodes, openingsOf);
    tellLosses("single-node", cluster, this);
    this.publishOutputs({
      address: this.address,
      metricsAddress: this.metricsAddress,
      statusPage: this.statusPage,
      tryIt: this.tryIt,
      ...access,
      nodeId: this.nodeId,
      dataDirectory: this.dataDirectory,
      configChecksum: this.configChecksum,
    });
  }
}

/** The child that is there as soon as the node is ready. */
function runningNode({ process, unit, ready }: Children): NodeProcess | NodeUnit | NodeReady {
  const found = process ?? unit ?? ready;
  if (found === undefined) throw new Error("a node that nothing waits for");
  return found;
}

/** The host name by which the machine that runs Pulumi reaches the node; undefined where it is the address it binds. */
function reachedBy({ spec }: SingleNodePlan): string | undefined {
  const { runOn, container, systemd } = spec.target.singleNode;
  if (runOn === "container") return container.publishAddress === "0.0.0.0" ? "127.0.0.1" : container.publishAddress;
  if (runOn !== "systemd") return undefined;
  return isLoopback(spec.api.host) ? undefined : systemd.host;
}

/** The command that logs in to the host of a node that listens on its loopback address alone; undefined for any other. */
function loginTo({ spec }: SingleNodePlan): string | undefined {
  const { runOn, systemd } = spec.target.singleNode;
  return runOn === "systemd" && isLoopback(spec.api.host)
    ? `ssh -p ${systemd.sshPort} ${shellQuote(`${systemd.sshUser}@${systemd.host}`)}`
    : undefined;
}

function isLoopback(host: string): boolean {
  return ["127.0.0.1", "localhost", "::1"].includes(host);
}

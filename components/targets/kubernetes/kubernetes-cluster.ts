/** A cluster with everything around it, on Kubernetes. */
import * as kubernetes from "@pulumi/kubernetes";
import * as pulumi from "@pulumi/pulumi";
import { drawnGrafanaPassword, onceThere } from "../../resources/children.ts";
import { publicOpenings } from "./around/index.ts";
import { accessOutputs } from "../../resources/access.ts";
import { ClusterComponent } from "../../resources/cluster-component.ts";
import { tellLosses } from "../../resources/losses.ts";
import { decidingArgs, requirePlain } from "../../plan/args/plain.ts";
import { withoutWhatHolds } from "../../plan/args/recorded.ts";
import { hideSecrets, recordedArgs } from "../../plan/args/secrets.ts";
import { planArgs } from "../../resources/planning.ts";
import { withShortTraces } from "../../resources/short-traces.ts";
import { problemsError } from "../../plan/args/problems.ts";
import { argsPath } from "../../plan/args/wire.ts";
import { instancesOf } from "../../resources/host/resource-class.ts";
import { clientNames, tryItOf } from "../../plan/credentials.ts";
import { apiEndpoint } from "../../plan/endpoints.ts";
import { mayUseBackups } from "../../plan/restore.ts";
import type { ClusterArgs } from "../../generated/args.ts";
import type { Override } from "../../plan/args/overrides.ts";
import { createChildren, type Children } from "./children.ts";
import { connectionOf, publicName } from "./preflight.ts";
import { outputPaths, planShape, sameShape, takeLateValues } from "./late-values.ts";
import { namespaceOf, serviceFqdn } from "../../plan/kubernetes-names.ts";
import { type Discovered, planKubernetes, type KubernetesPlan } from "./plan.ts";

/** A cluster on Kubernetes, and how its resources are to differ from what the kit makes. */
export interface KubernetesClusterArgs extends ClusterArgs {
  /**
   * What the Kubernetes cluster has, which decides options that are `auto`: the answer of {@link discoverKubernetes}.
   * Default: neither the Prometheus operator nor cert-manager.
   */
  discovered?: Discovered;
  /**
   * Changes of objects by their key (`nodes`, `config`, `public`, …; an unknown key is answered with all of them), and of
   * the arguments of the other children. Plain values, so that stack files can hold them.
   */
  overrides?: Record<string, Override>;
}

const type = "quorumkit:kubernetes:KubernetesCluster";

/**
 * A cluster of 1, 3, 5 or 7 members on Kubernetes 1.31 or later, with gateways, a load balancer in front, network
 * policies, and monitors for the Prometheus operator or a Prometheus, Alertmanager and Grafana of its own.
 *
 * ```typescript
 * const orders = new KubernetesCluster("orders", {
 *   name: "orders",
 *   system: "coordinator",
 *   members: 3,
 *   target: { kind: "kubernetes", kubernetes: { context: "prod-us-west", storageClass: "fast-ssd" } },
 * }, { provider });
 * export const address = orders.address;
 * ```
 *
 * A provider that is given has to lead to the same Kubernetes cluster as `target.kubernetes.kubeconfig` and `context`, by
 * which the kit reaches the nodes; without one it is made of these.
 *
 * Cost: what the pods request (`resources.requests` for each node), a volume for each member, and the address of the
 * LoadBalancer service.
 */
export class KubernetesCluster extends ClusterComponent {
  static override readonly isInstance = instancesOf<KubernetesCluster>(type);

  /** Where clients reach the cluster from outside; from inside where it has no address of its own (ClusterIP). */
  readonly address: pulumi.Output<string>;
  /** Where pods of the Kubernetes cluster reach it. */
  readonly clusterAddress: pulumi.Output<string>;
  readonly namespace: pulumi.Output<string>;
  /** The password of Grafana's administrator where the spec gives none; secret. */
  readonly grafanaPassword: pulumi.Output<string | undefined>;
  /** One line for a shell. */
  readonly tryIt: pulumi.Output<string>;
  readonly nodeIds: pulumi.Output<string[]>;
  /** Id of the cluster, known when its members have found each other; empty for a lone member. */
  readonly clusterId: pulumi.Output<string>;
  /** Checksums of the configs that the members run, as they answer them. */
  readonly configChecksums: pulumi.Output<string[]>;
  /** The resources beneath; objects of Kubernetes by their key, for example `objects.nodes`. */
  readonly resources: Children;

  /**
   * Throws one `pulumi.InputPropertiesError` with every problem of the args. Where args hold Outputs the check runs as
   * soon as they are known; those that decide what exists have to be plain.
   */
  constructor(name: string, args: KubernetesClusterArgs, opts?: pulumi.ComponentResourceOptions) {
    const subject = `${name} (${type})`;
    requirePlain(subject, args, [...decidingArgs.kubernetes, "discovered"]);
    const { overrides: given = {}, discovered, ...cluster } = args;
    const hidden = hideSecrets(given);
    const { overrides, values } = takeLateValues(hidden);
    const counted = planShape(cluster, discovered, overrides);
    const { value: shape } = counted;
    if (shape === undefined) throw problemsError(subject, counted.errors, argsPath);
    super(
      type,
      name,
      { cluster, recorded: recordedArgs(withoutWhatHolds(cluster), hidden, { discovered }) },
      withProvider(name, connectionOf(shape), opts),
    );
    const outputs = outputPaths(cluster);
    const { known, plan } = planArgs(this, subject, cluster, (resolved) => {
      // Without Outputs it is what was counted.
      if (outputs.length === 0) return counted;
      const planned = planKubernetes(resolved, discovered, overrides);
      if (planned.value !== undefined) sameShape(shape, planned.value, outputs);
      return planned;
    });

    const usesBackups = mayUseBackups(cluster);
    this.resources = withShortTraces(() =>
      createChildren({ component: this, name, overrides: hidden, lateValues: values, shape, known, plan, usesBackups }),
    );
    const { objects, ready, password, address } = this.resources;
    this.namespace = plan.apply(({ spec }) => namespaceOf(spec));
    this.clusterAddress = onceThere(ready, plan.apply(addressInside));
    this.address =
      address === undefined
        ? this.clusterAddress
        : publicAddress(objects["public"] as kubernetes.core.v1.Service, address.host, this.clusterAddress);
    this.tryIt = pulumi.all([plan, this.address]).apply(([planned, url]) =>
      tryItOf(planned.spec, planned.plan.nodes[0], url, {
        name: url.includes(".svc.") ? undefined : (clientNames(planned.spec)[0] ?? publicName(planned.spec)),
      }),
    );
    this.nodeIds = plan.apply(({ plan: { nodes } }) => nodes.map(({ id }) => id));
    // Members count as one cluster when each has answered that it runs the planned config.
    this.configChecksums = onceThere(
      ready,
      plan.apply(({ plan: { nodes } }) =>
        nodes.filter(({ role }) => role === "member").map(({ checksum }) => checksum),
      ),
    );
    this.clusterId = ready.clusterId;
    this.grafanaPassword = drawnGrafanaPassword(plan, password);
    const access = accessOutputs(this, plan, this.resources, publicOpenings);
    tellLosses("kubernetes", cluster, this);
    this.publishOutputs({
      address: this.address,
      clusterAddress: this.clusterAddress,
      namespace: this.namespace,
      grafanaPassword: this.grafanaPassword,
      ...access,
      tryIt: this.tryIt,
      nodeIds: this.nodeIds,
      clusterId: this.clusterId,
      configChecksums: this.configChecksums,
    });
  }
}

/**
 * A provider of the spec's own where it names a kubeconfig or a context, and the program gives none. It has to keep its name:
 * whatever another provider manages is replaced. With an identifier another kubeconfig for the same cluster replaces nothing;
 * that it is the same one, the preflight sees to.
 */
function withProvider(
  name: string,
  { kubeconfig, context }: { kubeconfig?: string; context?: string },
  opts: pulumi.ComponentResourceOptions = {},
): pulumi.ComponentResourceOptions {
  const given = [opts.provider, ...Object.values(opts.providers ?? {})];
  if (given.some((provider) => kubernetes.Provider.isInstance(provider))) return opts;
  if (kubeconfig === undefined && context === undefined) return opts;
  const provider = new kubernetes.Provider(
    `${name}-kubernetes`,
    {
      ...(kubeconfig === undefined ? {} : { kubeconfig }),
      ...(context === undefined ? {} : { context }),
      clusterIdentifier: "quorumkit",
      enableConfigMapMutable: true,
      enableSecretMutable: true,
    },
    opts.parent === undefined ? {} : { parent: opts.parent },
  );
  return pulumi.mergeOptions(opts, { providers: [provider] });
}

/** Where pods reach the cluster. */
function addressInside({ spec, plan: { nodes } }: KubernetesPlan): string {
  const [first] = nodes;
  if (first === undefined) return "";
  const { port, purpose } = apiEndpoint(first);
  const host = serviceFqdn(spec);
  return `${purpose === "api-tls" ? "https" : "http"}://${host}:${port}`;
}

/** Where the Service has an address: that, with its port where that isn't the scheme's own. */
function publicAddress(
  service: kubernetes.core.v1.Service,
  host: pulumi.Output<string>,
  inside: pulumi.Output<string>,
): pulumi.Output<string> {
  return pulumi.all([service.spec, host, inside]).apply(([spec, outside, clusterAddress]) => {
    const port = spec.ports.find(({ name }) => name === "https") ?? spec.ports[0];
    if (outside === "" || port === undefined) return clusterAddress;
    const secure = port.name === "https" || port.name === "api-tls";
    const usual = port.port === (secure ? 443 : 80);
    return `${secure ? "https" : "http"}://${outside.includes(":") ? `[${outside}]` : outside}${usual ? "" : `:${port.port}`}`;
  });
}

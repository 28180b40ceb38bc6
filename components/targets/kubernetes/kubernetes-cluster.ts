/** A cluster and its add-ons on Kubernetes. */
import * as kubernetes from "@pulumi/kubernetes";
import * as pulumi from "@pulumi/pulumi";
import { generatedGrafanaPassword, afterReady } from "../../resources/children.ts";
import { accessOutputs } from "../../resources/access.ts";
import { generateApiKeys } from "../../resources/api-keys.ts";
import { ClusterComponent } from "../../resources/cluster-component.ts";
import { fixOptions } from "../../resources/fixed-options.ts";
import { logFailureImpact } from "../../resources/losses.ts";
import { withKeyHashes } from "../../plan/args/api-keys.ts";
import { structuralArgs, requirePlain } from "../../plan/args/plain.ts";
import { withoutDefaults } from "../../plan/args/recorded.ts";
import { hideSecrets, recordedArgs } from "../../plan/args/secrets.ts";
import { planArgs } from "../../resources/planning.ts";
import { registryOutputs } from "../../resources/registry.ts";
import { withShortTraces } from "../../resources/short-traces.ts";
import { problemsError } from "../../plan/args/problems.ts";
import { argsPath } from "../../plan/args/wire.ts";
import { createInstanceCheck } from "../../resources/host/resource-class.ts";
import { clientNames, getTryItCommand } from "../../plan/credentials.ts";
import { apiAddress } from "../../plan/endpoints.ts";
import { mayUseBackups } from "../../plan/restore.ts";
import type { ClusterArgs, TargetArgs, TargetKubernetesArgs } from "../../generated/args.ts";
import type { Override } from "../../plan/args/overrides.ts";
import { getNamespace, serviceFqdn } from "../../plan/kubernetes-names.ts";
import { getPublicListeners } from "./addons/index.ts";
import { createChildren, type Children } from "./children.ts";
import { deriveApiKeys } from "./credentials.ts";
import { getConnection, publicName, getMembers } from "./preflight.ts";
import { extractLateOptions } from "./late-options.ts";
import { outputPaths, planShape, requireSameShape, extractLateValues } from "./late-values.ts";
import { type Discovered, planKubernetes, type KubernetesPlan } from "./plan.ts";

/** The spec of a cluster on Kubernetes, and overrides for its resources. */
export interface KubernetesClusterArgs extends Omit<ClusterArgs, "target"> {
  /**
   * Where the cluster runs. Only `kubernetes.kubeconfig` and `kubernetes.image` may be Outputs. The kubeconfig may be a path or
   * the text of the file, which is treated as a secret.
   */
  target?: Omit<TargetArgs, "kubernetes"> & {
    kubernetes?: Omit<TargetKubernetesArgs, "kubeconfig" | "image"> & {
      kubeconfig?: pulumi.Input<string>;
      image?: pulumi.Input<string>;
    };
  };
  /**
   * The result of {@link discoverKubernetes}, which resolves options that are set to `auto`. Default: neither the Prometheus
   * Operator nor cert-manager.
   */
  discovered?: Discovered;
  /**
   * Overrides for Kubernetes objects by key (`nodes`, `config`, `public`, …) and for the arguments of the other child
   * resources. The error for an unknown key lists all keys.
   */
  overrides?: Record<string, Override>;
}

const type = "quorumkit:kubernetes:KubernetesCluster";

/**
 * A cluster of 1, 3, 5 or 7 members on Kubernetes 1.31 or later. It includes gateways, a load balancer, network policies,
 * and either monitors for the Prometheus Operator or its own Prometheus, Alertmanager and Grafana.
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
 * A provider that you pass must point to the same Kubernetes cluster as `target.kubernetes.kubeconfig` and `context`, which
 * quorumkit uses to reach the nodes. If you pass none, one is created from these options.
 *
 * Cost: the pods' resource requests (`resources.requests` for each node), a PVC for each member, and the LoadBalancer
 * Service.
 */
export class KubernetesCluster extends ClusterComponent {
  static override readonly isInstance = createInstanceCheck<KubernetesCluster>(type);

  /** The URL for external clients. Equal to `clusterAddress` if the Service has no external address (ClusterIP). */
  declare readonly address: pulumi.Output<string>;
  /** The URL for clients inside the Kubernetes cluster. */
  declare readonly clusterAddress: pulumi.Output<string>;
  /** The namespace of the cluster's objects. Known in the first preview. */
  declare readonly namespace: pulumi.Output<string>;
  /** The generated password of Grafana's admin user. Secret. Undefined if the spec sets one or Grafana is not deployed. */
  declare readonly grafanaPassword: pulumi.Output<string | undefined>;
  /** A shell command that checks the cluster's health. */
  declare readonly tryIt: pulumi.Output<string>;
  /** The node IDs, for example `orders-1`. Known in the first preview. */
  declare readonly nodeIds: pulumi.Output<string[]>;
  /** The cluster ID, known once the cluster has formed. Empty for a single member. */
  declare readonly clusterId: pulumi.Output<string>;
  /** Checksums of the running configs, as reported by the members. */
  declare readonly configChecksums: pulumi.Output<string[]>;
  /** The child resources. Kubernetes objects are listed by key, for example `objects.nodes`. */
  readonly resources: Children;

  /**
   * Throws one `pulumi.InputPropertiesError` with all problems in the args. If the args contain Outputs, validation runs
   * once they resolve. Args that determine which resources exist must be plain values.
   */
  constructor(name: string, args: KubernetesClusterArgs, opts?: pulumi.ComponentResourceOptions) {
    const subject = `${name} (${type})`;
    const { cluster, discovered, hidden, overrides, values, late, shape, shapeResult } = prepareArgs(subject, args);
    const connection = { ...getConnection(shape), ...(late.kubeconfig && { kubeconfig: late.kubeconfig }) };
    super(
      type,
      name,
      { cluster, recorded: recordedArgs(withoutDefaults(late.recorded), hidden, { discovered }) },
      withProvider(name, connection, opts),
    );
    const tokenArgs = shape.part && deriveApiKeys(cluster);
    const { keyed, apiKeys } = generateApiKeys({ component: this, name, subject }, cluster, tokenArgs);
    const outputs = outputPaths(keyed);
    const { known, plan } = planArgs(this, subject, keyed, (resolved) => {
      // Without Outputs, the shape is the final plan.
      if (outputs.length === 0) return shapeResult;
      const planned = planKubernetes(resolved, discovered, overrides);
      if (planned.value !== undefined) requireSameShape(shape, planned.value, outputs);
      return planned;
    });

    const usesBackups = mayUseBackups(cluster);
    this.resources = withShortTraces(() =>
      createChildren({
        component: this,
        name,
        overrides: hidden,
        lateValues: values,
        lateImages: late.images,
        connection: pulumi.output(connection),
        shape,
        known,
        plan,
        usesBackups,
      }),
    );
    const { objects, ready, password, address: external } = this.resources;
    const clusterAddress = afterReady(ready, plan.apply(internalAddress));
    const service = objects["public"] as kubernetes.core.v1.Service;
    const address = external === undefined ? clusterAddress : publicAddress(service, external.host, clusterAddress);
    const checksums = plan.apply((planned) => getMembers(planned).map(({ checksum }) => checksum));
    fixOptions(this, name, cluster.system, plan);
    const access = accessOutputs(this, plan, this.resources, getPublicListeners);
    this.publishOutputs({
      address,
      clusterAddress,
      namespace: plan.apply(({ spec }) => getNamespace(spec)),
      grafanaPassword: generatedGrafanaPassword(plan, password),
      tryIt: pulumi.all([plan, address]).apply(([planned, url]) =>
        getTryItCommand(planned.spec, planned.plan.nodes[0], url, {
          name: url.includes(".svc.") ? undefined : (clientNames(planned.spec)[0] ?? publicName(planned.spec)),
        }),
      ),
      nodeIds: plan.apply(({ plan: { nodes } }) => nodes.map(({ id }) => id)),
      clusterId: ready.clusterId,
      // The `ready` resource completes only after every member has reported the planned config.
      configChecksums: afterReady(ready, checksums),
      apiKeys,
      ...access,
      ...registryOutputs(this, plan, { address, apiKeys, caCertificate: access.caCertificate }),
    } satisfies Partial<KubernetesCluster>);
    logFailureImpact("kubernetes", cluster, this);
  }
}

/** Validates the args as far as they are known, and plans which resources exist. Creates nothing. */
export function prepareArgs(subject: string, args: KubernetesClusterArgs) {
  requirePlain(subject, args);
  const { overrides: given = {}, discovered, ...options } = args;
  const late = extractLateOptions(options);
  const cluster = late.planned as ClusterArgs;
  requirePlain(subject, { ...cluster, discovered }, [...structuralArgs.kubernetes, "discovered"]);
  const hidden = hideSecrets(given);
  const { overrides, values } = extractLateValues(hidden);
  const shapeResult = planShape(withKeyHashes({ ...cluster }), discovered, overrides);
  const { value: shape } = shapeResult;
  if (shape === undefined) throw problemsError(subject, shapeResult.errors, argsPath);
  return { cluster, discovered, hidden, overrides, values, late, shape, shapeResult };
}

/**
 * Creates a provider if the spec sets a kubeconfig or context and the program passes none. Its name must not change, because
 * a new provider replaces all its resources. With a cluster identifier, a new kubeconfig for the same cluster replaces
 * nothing. The preflight verifies that it is the same cluster.
 */
function withProvider(
  name: string,
  connection: Connection,
  opts: pulumi.ComponentResourceOptions = {},
): pulumi.ComponentResourceOptions {
  const given = [opts.provider, ...Object.values(opts.providers ?? {})];
  if (given.some((provider) => kubernetes.Provider.isInstance(provider))) return opts;
  if (connection.kubeconfig === undefined && connection.context === undefined) return opts;
  return pulumi.mergeOptions(opts, {
    providers: [createProvider(name, connection, opts.parent === undefined ? {} : { parent: opts.parent })],
  });
}

interface Connection {
  kubeconfig?: pulumi.Input<string>;
  context?: string;
}

/** Creates a provider with the settings that a KubernetesCluster needs. */
export function createProvider(
  name: string,
  connection: Connection,
  opts: pulumi.ResourceOptions,
): kubernetes.Provider {
  const settings = { clusterIdentifier: "quorumkit", enableConfigMapMutable: true, enableSecretMutable: true };
  return new kubernetes.Provider(`${name}-kubernetes`, { ...connection, ...settings }, opts);
}

function internalAddress({ spec, plan: { nodes } }: KubernetesPlan): string {
  const [first] = nodes;
  if (first === undefined) return "";
  return apiAddress(first.config, serviceFqdn(spec));
}

/** Returns the Service's external URL, without the scheme's default port. Falls back to the in-cluster address. */
function publicAddress(
  service: kubernetes.core.v1.Service,
  host: pulumi.Output<string>,
  inside: pulumi.Output<string>,
): pulumi.Output<string> {
  return pulumi.all([service.spec, host, inside]).apply(([spec, outside, clusterAddress]) => {
    const port = spec.ports.find(({ name }) => name === "https") ?? spec.ports[0];
    if (outside === "" || port === undefined) return clusterAddress;
    const secure = port.name === "https" || port.name === "api-tls";
    const isDefaultPort = port.port === (secure ? 443 : 80);
    return `${secure ? "https" : "http"}://${outside.includes(":") ? `[${outside}]` : outside}${isDefaultPort ? "" : `:${port.port}`}`;
  });
}

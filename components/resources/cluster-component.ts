/**
 * Base class of the cluster components. If a secret is passed for an ordinary option, such as a bucket or a host, it marks
 * only the values that contain the secret. Pulumi's own secret propagation would hide the entire plan.
 */
import * as pulumi from "@pulumi/pulumi";
import { clusterSpecSchema, findDetails, schemaAt, typeOf } from "@quorumkit/schema";
import { findOutputs } from "../plan/args/problems.ts";
import { mapLeaves } from "../plan/args/leaves.ts";
import { containsFragment, toFragments } from "../plan/args/secret-fragments.ts";
import type { AccessOutputs } from "./access.ts";
import type { RegistryOutputs } from "./registry.ts";

/** A cluster. Its outputs and its children's inputs are secret if they contain a fragment of such a secret. */
export abstract class ClusterComponent extends pulumi.ComponentResource {
  /** The generated admin token. Secret. Undefined if the spec sets `security.adminToken` or `security.adminTokenFile`. */
  declare readonly adminToken: pulumi.Output<string | undefined>;
  /** The generated API keys by name: one for each entry of `security.apiKeys` with neither `key` nor `keyHash`. Secret. */
  declare readonly apiKeys: pulumi.Output<Record<string, string>>;
  /**
   * The certificate of the generated CA in PEM format, for TLS clients. Undefined if clients use no TLS or you provide the
   * certificate.
   */
  declare readonly caCertificate: pulumi.Output<string | undefined>;
  /** One line for each exposed port with the authentication that it requires, and the command that prints the admin token. */
  declare readonly access: pulumi.Output<string[]>;
  /**
   * The generated password that encrypts backups. Secret. Keep a copy outside the Pulumi state: a restore requires it.
   * Undefined if backups are disabled or unencrypted, or if `backup.storage.passwordFile` is set.
   */
  declare readonly backupPassword: pulumi.Output<string | undefined>;
  /**
   * The first part of the names of images in the cluster's OCI registry, for example `registry.example.com`. Undefined if the
   * system has no registry, or if the name by which other hosts reach it is unknown.
   */
  declare readonly registryHost: pulumi.Output<string | undefined>;
  /**
   * containerd's `hosts.toml` for the registry and for each registry that it mirrors, and the CA certificate, by path below
   * `/etc/containerd/certs.d`. Undefined if `registryHost` is.
   */
  declare readonly containerdFiles: pulumi.Output<Record<string, string> | undefined>;
  /**
   * The `.dockerconfigjson` of a Kubernetes pull secret for each API key whose only permission is to pull, by key name. Secret.
   * Undefined if there is no such key, if RBAC is disabled, or if `registryHost` is undefined.
   */
  declare readonly pullSecrets: pulumi.Output<Record<string, string> | undefined>;

  protected constructor(
    type: string,
    name: string,
    { cluster, recorded }: { cluster: object; recorded: pulumi.Inputs },
    opts: pulumi.ComponentResourceOptions = {},
  ) {
    const fragments: string[] = [];
    const guardChild: pulumi.ResourceTransformation = (child) =>
      child.props === recorded ? undefined : { props: markTainted(child.props, fragments), opts: child.opts };
    const transformations = [...(opts.transformations ?? []), guardChild];
    const isGuarded = findNonSecretOptionOutputs(cluster).length > 0;
    super(type, name, recorded, isGuarded ? { ...opts, transformations } : opts);
    if (isGuarded) fragmentsByComponent.set(this, fragments);
  }

  /** Registers the outputs and assigns them to the properties of the same names. */
  protected publishOutputs(outputs: AccessOutputs & RegistryOutputs & pulumi.Inputs): void {
    const fragments = fragmentsByComponent.get(this);
    const guarded = fragments === undefined ? outputs : markTainted(outputs, fragments);
    Object.assign(this, guarded);
    this.registerOutputs(guarded);
  }
}

const fragmentsByComponent = new WeakMap<pulumi.ComponentResource, string[]>();

/**
 * Removes the secret marker from a component's plan. The entire plan stays secret if a secret cannot be detected in it, such
 * as a number, a duration or a three-letter string.
 */
export function unsecretPlan<Plan>(
  component: pulumi.ComponentResource,
  args: object,
  plan: pulumi.Output<Plan>,
): pulumi.Output<Plan> {
  const fragments = fragmentsByComponent.get(component);
  const areTrackable = findNonSecretOptionOutputs(args).map(({ path, output }) =>
    pulumi.output(pulumi.isSecret(output)).apply((isSecret) => {
      if (!isSecret) return pulumi.output(true);
      const schema = schemaAt(clusterSpecSchema, path);
      const isString = schema !== undefined && typeOf(schema) === "string";
      return pulumi.unsecret(output).apply((value) => {
        const found = isString && typeof value === "string" ? toFragments(value) : [];
        fragments?.push(...found);
        return fragments !== undefined && found.length > 0;
      });
    }),
  );
  const opened: pulumi.Output<unknown> = pulumi
    .all(areTrackable)
    .apply((trackable) => (trackable.every(Boolean) ? pulumi.unsecret(plan) : plan));
  return opened as pulumi.Output<Plan>;
}

/** The plan already keeps the values of secret options separate. */
function findNonSecretOptionOutputs(args: object): ReturnType<typeof findOutputs> {
  return findOutputs(args).filter(({ path }) => {
    const schema = schemaAt(clusterSpecSchema, path);
    return schema === undefined || findDetails(schema)?.secret !== true;
  });
}

/** Only Outputs can derive from the plan, and they resolve after the fragments are collected. */
function markTainted(inputs: pulumi.Inputs, fragments: readonly string[]): pulumi.Inputs {
  const guardValue = (value: unknown) =>
    fragments.length > 0 && containsFragment(value, fragments) ? pulumi.secret(value) : value;
  return mapLeaves(inputs, (leaf) => (pulumi.Output.isInstance(leaf) ? leaf.apply(guardValue) : leaf)) as pulumi.Inputs;
}

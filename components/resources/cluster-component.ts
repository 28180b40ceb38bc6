/**
 * What the components of clusters are made on: it keeps a secret that was given for an ordinary option, a bucket or a host, secret
 * wherever it turns up, and nothing else. Pulumi's own way, that all which follows from a secret is one, would hide the whole plan.
 */
import * as pulumi from "@pulumi/pulumi";
import { clusterSpecSchema, findDetails, schemaAt, typeOf } from "@quorumkit/schema";
import { findOutputs } from "../plan/args/problems.ts";
import { mapLeaves } from "../plan/args/leaves.ts";
import { holdsTrace, tracesOf } from "../plan/args/traces.ts";
import type { AccessOutputs } from "./access.ts";

/** A cluster. Inputs of its children, and its outputs, are secret where they hold a trace of such a secret. */
export abstract class ClusterComponent extends pulumi.ComponentResource {
  /** The admin token of the API where the spec gives none; secret. */
  declare readonly adminToken: pulumi.Output<string | undefined>;
  /** The authority of the certificates that the kit issues, in PEM, for clients that speak TLS. */
  declare readonly caCertificate: pulumi.Output<string | undefined>;
  /** Who reaches what, what it asks for, and where the admin token is. */
  declare readonly access: pulumi.Output<string[]>;
  /** The password of encrypted backups where the kit draws it; secret. Without it they can't be restored: keep a copy. */
  declare readonly backupPassword: pulumi.Output<string | undefined>;

  protected constructor(
    type: string,
    name: string,
    { cluster, recorded }: { cluster: object; recorded: pulumi.Inputs },
    opts: pulumi.ComponentResourceOptions = {},
  ) {
    const traces: string[] = [];
    const guardChild: pulumi.ResourceTransformation = (child) =>
      child.props === recorded ? undefined : { props: guard(child.props, traces), opts: child.opts };
    const transformations = [...(opts.transformations ?? []), guardChild];
    const isGuarded = ordinaryOutputs(cluster).length > 0;
    super(type, name, recorded, isGuarded ? { ...opts, transformations } : opts);
    if (isGuarded) tracesBy.set(this, traces);
  }

  /** Registers the outputs, and sets the properties of the same names to what is registered. */
  protected publishOutputs(outputs: AccessOutputs & pulumi.Inputs): void {
    const traces = tracesBy.get(this);
    const guarded = traces === undefined ? outputs : guard(outputs, traces);
    Object.assign(this, guarded);
    this.registerOutputs(guarded);
  }
}

const tracesBy = new WeakMap<pulumi.ComponentResource, string[]>();

/**
 * The plan that a component has made of its args, as no secret. It stays one as a whole where a secret would not be found in it
 * again: a number, a duration, a text of three letters.
 */
export function openPlan<Plan>(
  component: pulumi.ComponentResource,
  args: object,
  plan: pulumi.Output<Plan>,
): pulumi.Output<Plan> {
  const traces = tracesBy.get(component);
  const areTraced = ordinaryOutputs(args).map(({ path, output }) =>
    pulumi.output(pulumi.isSecret(output)).apply((isSecret) => {
      if (!isSecret) return pulumi.output(true);
      const schema = schemaAt(clusterSpecSchema, path);
      const isText = schema !== undefined && typeOf(schema) === "string";
      return pulumi.unsecret(output).apply((value) => {
        const found = isText && typeof value === "string" ? tracesOf(value) : [];
        traces?.push(...found);
        return traces !== undefined && found.length > 0;
      });
    }),
  );
  const opened: pulumi.Output<unknown> = pulumi
    .all(areTraced)
    .apply((traced) => (traced.every(Boolean) ? pulumi.unsecret(plan) : plan));
  return opened as pulumi.Output<Plan>;
}

/** Secrets in secret options are carried apart by the plan. */
function ordinaryOutputs(args: object): ReturnType<typeof findOutputs> {
  return findOutputs(args).filter(({ path }) => {
    const schema = schemaAt(clusterSpecSchema, path);
    return schema === undefined || findDetails(schema)?.secret !== true;
  });
}

/** Only Outputs can follow from the plan, and they are known later than the traces. */
function guard(inputs: pulumi.Inputs, traces: readonly string[]): pulumi.Inputs {
  const guardValue = (value: unknown) =>
    traces.length > 0 && holdsTrace(value, traces) ? pulumi.secret(value) : value;
  return mapLeaves(inputs, (leaf) => (pulumi.Output.isInstance(leaf) ? leaf.apply(guardValue) : leaf)) as pulumi.Inputs;
}

/** Defines a policy as functions over resources. Only pulumi.ts adapts policies to @pulumi/policy. */
import type { Resource } from "./resource.ts";

/** A policy violation. */
export interface Finding {
  /** The problem and its fix, in a sentence or two. Never contains a secret. */
  message: string;
  /** The resource to change. */
  urn: string;
}

/** A policy's options, as set by `--policy-pack-config`. */
export type PolicyOptions = Readonly<Record<string, unknown>>;

/** A policy. `all` does not repeat the findings of `each`. */
export interface Policy {
  /** A stable kebab-case name. A policy derived from a schema rule has that rule's name. */
  name: string;
  /** One or two sentences, including their source. */
  description: string;
  /** An error stops a preview or an update; a warning is only printed. */
  severity: "error" | "warning";
  /** JSON schemas of its options. */
  options?: Readonly<
    Record<string, { type: "array"; items: { type: "string" }; default: string[]; description: string }>
  >;
  /** Validates a single resource before it is created. */
  each?: (resource: Resource, options: PolicyOptions) => Finding[];
  /** Validates all resources of a stack together, once a preview or an update has registered them. */
  all?: (resources: readonly Resource[], options: PolicyOptions) => Finding[];
}

/** Returns all findings of a policy for the resources. */
export function evaluatePolicy(policy: Policy, resources: readonly Resource[], options: PolicyOptions = {}): Finding[] {
  return [
    ...resources.flatMap((resource) => policy.each?.(resource, options) ?? []),
    ...(policy.all?.(resources, options) ?? []),
  ];
}

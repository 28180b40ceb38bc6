/** Adapts the policies to @pulumi/policy. */
import type {
  Policies,
  PolicyResource,
  ReportViolation,
  ResourceValidationArgs,
  StackValidationArgs,
} from "@pulumi/policy";
import { isMap } from "@quorumkit/schema";
import { policies } from "./policies.ts";
import type { Finding, Policy, PolicyOptions } from "./policy.ts";
import { unknownValue, type Resource, type Values } from "./resource.ts";

/**
 * Returns the policies for a `PolicyPack`, so that you can combine them with your own.
 *
 * ```typescript
 * new PolicyPack("platform", { policies: [...quorumkitPolicies(), ...ours] });
 * ```
 */
export function quorumkitPolicies(): Policies {
  return policies.map(toPulumiPolicy);
}

function toPulumiPolicy(policy: Policy): Policies[number] {
  const { name, description, severity, options, each, all } = policy;
  return {
    name,
    description,
    enforcementLevel: severity === "error" ? "mandatory" : "advisory",
    severity: severity === "error" ? "high" : "low",
    tags: ["quorumkit"],
    ...(options === undefined ? {} : { configSchema: { properties: options } }),
    ...(each && {
      validateResource: (args: ResourceValidationArgs, report: ReportViolation) => {
        const { type, name: resource, urn, props, opts } = args;
        const validated = { type, name: resource, urn, props: readProps(props), protect: opts.protect };
        reportFindings(each(validated, args.getConfig<PolicyOptions>()), report);
      },
    }),
    ...(all && {
      validateStack: (args: StackValidationArgs, report: ReportViolation) => {
        reportFindings(all(args.resources.map(toResource), args.getConfig<PolicyOptions>()), report);
      },
    }),
  };
}

function reportFindings(findings: readonly Finding[], report: ReportViolation): void {
  for (const { message, urn } of findings) report(message, urn);
}

function toResource({ type, name, urn, props, parent }: PolicyResource): Resource {
  return { type, name, urn, props: readProps(props), ...(parent === undefined ? {} : { parent: parent.urn }) };
}

/** Copies the properties from @pulumi/policy, whose proxy throws when an unknown value is accessed. */
export function readProps(props: unknown): Values {
  const copied = copyValue(props);
  return isMap(copied) ? copied : {};
}

function copyValue(value: unknown): unknown {
  if (Array.isArray(value)) return Array.from({ length: value.length }, (_, index) => copyItem(value, String(index)));
  if (typeof value !== "object" || value === null) return value;
  return Object.fromEntries(Object.keys(value).map((key) => [key, copyItem(value, key)]));
}

function copyItem(value: object, key: string): unknown {
  let child: unknown;
  try {
    child = (value as Record<string, unknown>)[key];
  } catch (error) {
    // The error's class is exported without types.
    if (error instanceof Error && "unknownTypeSentinel" in error) return unknownValue;
    throw error;
  }
  return copyValue(child);
}

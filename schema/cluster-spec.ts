/** The cluster spec: the value of `quorumkit:cluster` in a stack file, and the args of the components. */
import { isMap, layer } from "./kit/maps.ts";
import * as z from "zod";
import { autoscaling } from "./concerns/autoscaling.ts";
import { withHostDefaults } from "./concerns/hosts.ts";
import { loadBalancer } from "./concerns/load-balancer.ts";
import { observability } from "./concerns/observability.ts";
import { placement } from "./concerns/placement.ts";
import { regions } from "./concerns/regions.ts";
import { withPlatformDefaults } from "./concerns/regions-eks.ts";
import { target } from "./concerns/target.ts";
import { skipInactiveOptions, withInactiveWarnings } from "./kit/inactive-options.ts";
import { option, section, type TargetKind, targetKinds } from "./kit/option.ts";
import { parsePartially, readIfReliable } from "./kit/partial-parse.ts";
import { dnsLabel } from "./kit/string-formats.ts";
import { type Model, readWire, validateOver, type Validation } from "./kit/validate.ts";
import { fromArgs } from "./kit/naming.ts";
import { environmentNames, environmentPresets } from "./presets/environments.ts";
import { sizeNames, sizePresets } from "./presets/sizes.ts";
import { systemNames, systemPresets } from "./presets/systems.ts";
import { secureDefaultPaths, secureDefaults } from "./reach.ts";
import { capRequestsToLimits } from "./resource-requests.ts";
import { clusterRules } from "./rules/all.ts";
import { ignoringModes } from "./rules/ignored-options/all.ts";
import { findIgnoredOptions } from "./rules/ignored-options/warnings.ts";
import { sharedSections, workloadClusterSections } from "./sections.ts";
import { workloads } from "./workloads/index.ts";
import { hides, weakens } from "./kit/impact.ts";
import { changed, lowered } from "./kit/triggers.ts";

/** The zod schema of a cluster spec. */
export const clusterSpecSchema = section(
  { title: "Cluster", description: "A cluster and its supporting services." },
  {
    name: option(dnsLabel(), {
      description: "Name of the cluster. It is the prefix of node and resource names.",
      apply: "migrate",
      impact: hides(changed, "the data of the old cluster"),
      decides: [...targetKinds, "global"],
      example: "orders",
    }),
    system: option(z.enum(systemNames), {
      description:
        "System that the cluster runs. It determines the workload, ports, API paths, metric prefix and defaults.",
      apply: "migrate",
      impact: hides(changed, "the data of the old system"),
      decides: targetKinds,
      example: "coordinator",
    }),
    preset: option(z.enum(environmentNames).optional(), {
      description: "Environment preset. Its values override the system's defaults.",
      apply: "hot",
      impact: "none",
      decides: targetKinds,
    }),
    size: option(z.enum(sizeNames).optional(), {
      description: "Cluster size preset. Its values override those of the environment preset.",
      apply: "hot",
      impact: "none",
      decides: targetKinds,
    }),
    members: option(z.int().min(1).max(7).default(1), {
      description: "Number of members, the nodes that vote and store data: 1, 3, 5 or 7.",
      unit: "nodes",
      apply: "rolling",
      impact: weakens(lowered, "redundancy"),
      decides: targetKinds,
    }),
    gateways: option(z.int().min(0).max(100).default(0), {
      description: "Number of gateways, the stateless nodes that serve the API from the members' store.",
      unit: "nodes",
      apply: "hot",
      impact: "none",
      decides: targetKinds,
    }),
    target: target.prefault({}),
    placement: placement.prefault({}),
    ...sharedSections,
    ...workloadClusterSections,
    autoscaling: autoscaling.prefault({}),
    regions: regions.prefault({}),
    loadBalancer: loadBalancer.prefault({}),
    observability: observability.prefault({}),
  },
);

/** A cluster spec with all defaults applied. */
export type ClusterSpec = z.output<typeof clusterSpecSchema>;

/** A cluster spec as input, in which options with a default are optional. */
export type ClusterSpecInput = z.input<typeof clusterSpecSchema>;

/** The schema and validation rules of a cluster spec. */
export const clusterSpecModel: Model<ClusterSpec> = {
  schema: clusterSpecSchema,
  rules: skipInactiveOptions(clusterSpecSchema, clusterRules),
  smallest: { name: "example", system: "coordinator" },
  readBy: "pulumi",
};

/**
 * Reads a cluster spec in file format (snake_case). Values come, in increasing precedence, from the schema, the cluster's
 * network exposure, the system, the preset, the size and the file. Returns all problems, and a value only if there are no
 * errors.
 */
export function readClusterSpec(input: unknown): Validation<ClusterSpec> {
  return readWire(clusterSpecModel, input, readClusterArgs);
}

/**
 * Like {@link readClusterSpec}, but for component args (camelCase).
 * @param componentKind the component's target, which takes the place of `target.kind`
 */
export function readClusterArgs(args: unknown, componentKind?: TargetKind): Validation<ClusterSpec> {
  const { explicit, given, defaults, unreliable } = prepareArgs(args, componentKind);
  const validation = validateOver(clusterSpecModel, defaults, given, unreliable);
  const { value: spec } = validation;
  const read = withInactiveWarnings(clusterSpecSchema, validation, explicit, componentKind ?? spec?.target.kind);
  if (spec === undefined) return read;
  const sources = { schema: clusterSpecSchema, spec, given: explicit, inherited: defaults };
  return { ...read, warnings: [...read.warnings, ...findIgnoredOptions(ignoringModes, sources)] };
}

/** Reads args to compare them, not to deploy them. The rules do not apply, and invalid and unknown options are dropped. */
export function readClusterArgsLeniently(args: object, componentKind: TargetKind): ClusterSpec | undefined {
  const { given, defaults } = prepareArgs(args, componentKind);
  return isMap(given) ? parsePartially(clusterSpecModel, layer(defaults, given))?.value : undefined;
}

interface PreparedArgs {
  explicit: unknown;
  /** With the values that the hosts imply. */
  given: unknown;
  defaults: Record<string, unknown>;
  /** The options whose defaults could not be determined. */
  unreliable: string[];
}

function prepareArgs(args: unknown, componentKind: TargetKind | undefined): PreparedArgs {
  const explicit = withTargetKind(withPlatformDefaults(fromArgs(clusterSpecSchema, args)), componentKind);
  const given = withHostDefaults(explicit);
  const presets = fromArgs(clusterSpecSchema, mergePresets(given)) as Record<string, unknown>;
  // Skips the rules, because some options (such as api.tls_port) are valid only together with the secure defaults.
  const parsed = parsePartially(clusterSpecModel, isMap(given) ? layer(presets, given) : given);
  const secure = parsed === undefined ? undefined : readIfReliable(parsed, secureDefaults);
  const derived =
    parsed === undefined
      ? {}
      : layer(
          { resources: capRequestsToLimits(parsed.value.resources) },
          ...workloads.map(({ clusterDefaults }) => clusterDefaults?.(parsed.value) ?? {}),
        );
  const defaults = layer(secure ?? {}, presets, derived);
  return { explicit, given, defaults, unreliable: secure ? [] : secureDefaultPaths };
}

/** The secure defaults depend on the target, so it must be the one that is deployed. Invalid values are left for validation. */
function withTargetKind(args: unknown, kind: TargetKind | undefined): unknown {
  if (kind === undefined || !isMap(args)) return args;
  const { target: given = {} } = args;
  const isValid = isMap(given) && [undefined, ...targetKinds].some((known) => known === given["kind"]);
  return isValid ? { ...args, target: { ...given, kind } } : args;
}

/** Whether an autoscaler controls the number of gateways. Without a target, `autoscaling.enabled` decides. */
export function scalesGateways({
  autoscaling,
  target,
}: Pick<ClusterSpec, "autoscaling"> & Partial<Pick<ClusterSpec, "target">>): boolean {
  return autoscaling.enabled && (target === undefined || target.kind === "kubernetes");
}

/** Parses args without the rules, and also returns the defaults that apply to them. Undefined if they do not match the schema. */
export function defaultsOf(args: object): { spec: ClusterSpec; defaults: ClusterSpec } | undefined {
  const given = withHostDefaults(withPlatformDefaults(fromArgs(clusterSpecSchema, args))) as Record<string, unknown>;
  const presets = fromArgs(clusterSpecSchema, mergePresets(given)) as Record<string, unknown>;
  const { data: spec } = clusterSpecSchema.safeParse(layer(presets, given));
  return spec && { spec, defaults: clusterSpecSchema.parse(layer(secureDefaults(spec), presets, { name: spec.name })) };
}

/** Merges a file's values over the presets that it selects. Input that is not a map is left for validation to reject. */
export function withPresets(input: unknown): unknown {
  return isMap(input) ? layer(mergePresets(input), input) : input;
}

function mergePresets(input: unknown): Record<string, unknown> {
  if (!isMap(input)) return {};
  const named: { [Name in keyof ClusterSpec]?: unknown } = input;
  const system = systemNames.find((name) => name === named.system);
  const preset = environmentNames.find((name) => name === named.preset);
  const size = sizeNames.find((name) => name === named.size);
  return layer(
    system === undefined ? {} : { system, ...systemPresets[system] },
    preset === undefined ? {} : environmentPresets[preset],
    size === undefined ? {} : sizePresets[size].values,
  );
}

/** Reads the old and the new spec from the inputs of a cluster component, in which Pulumi has masked each secret. Pure. */
import {
  type ClusterSpec,
  clusterSpecSchema,
  hidden,
  isMap,
  layer,
  mapAt,
  valueAt,
  withoutSecrets,
} from "@quorumkit/schema";
import { readClusterArgsLeniently } from "@quorumkit/schema/internal/cluster-spec.ts";
import { without } from "@quorumkit/schema/internal/kit/maps.ts";
import type { TargetKind } from "@quorumkit/schema/internal/kit/option.ts";
import {
  collectStrings,
  secretSignature,
  signatureKey,
  unknownValue,
} from "@quorumkit/components/internal/provider/core/values.ts";
import { mapLeaves } from "@quorumkit/components/internal/plan/args/leaves.ts";
import { shownByChildren } from "@quorumkit/components/internal/plan/args/recorded.ts";
import type { Step } from "./steps.ts";

export type SpecChange = readonly [before: ClusterSpec, after: ClusterSpec];

const targetsByComponent: Readonly<Record<string, TargetKind>> = {
  "quorumkit:single-node:SingleNode": "single-node",
  "quorumkit:local-cluster:LocalCluster": "local-cluster",
  "quorumkit:compose:ComposeCluster": "compose",
  "quorumkit:hosts:HostCluster": "hosts",
  "quorumkit:kubernetes:KubernetesCluster": "kubernetes",
};

/** Returns undefined unless the step keeps a cluster whose options are known. Secret options are `(hidden)`. */
export function readSpecs(step: Step | undefined, steps: readonly Step[]): SpecChange | undefined {
  const kind = targetsByComponent[step?.type ?? ""];
  if (step === undefined || kind === undefined || collectStrings(step.new).includes(unknownValue)) return undefined;
  const node = steps.find((each) => each.parent === step.urn && "config" in each.old && "config" in each.new);
  const old = toComparableArgs(step.old, node?.old);
  const now = toComparableArgs(step.new, node?.new);
  const read = (args: object, other: object): ClusterSpec | undefined => {
    const spec = "system" in args ? readClusterArgsLeniently(withPlaceholders(args, other) as object, kind) : undefined;
    const masked = spec && withoutSecrets(clusterSpecSchema, spec);
    return mapLeaves(masked, (leaf) => (leaf === placeholder ? hidden : leaf)) as ClusterSpec | undefined;
  };
  const before = read(old, now);
  const after = read(now, old);
  return before && after && [before, after];
}

/**
 * A component records the options with derived values only if its args have secrets or Outputs, so their absence means
 * nothing. The provider reports their impacts from the node configs, except for `api`, which is read from a node here.
 */
function toComparableArgs(inputs: Step["old"], node: Step["old"] | undefined): object {
  const args = [...shownByChildren].reduce((rest, path) => mapAt(without(rest, path.split("."))), inputs);
  const tlsPort = valueAt(node, ["config", "api", "tls_port"]);
  return typeof tlsPort === "number" ? layer(args, { api: { tlsPort } }) : args;
}

/** Valid as a token and as a password hash, so that an entry that requires a secret is not dropped. */
const placeholder = `$2b$12$${"0".repeat(53)}`;

/** Also replaces what only the `other` version masks, which would otherwise appear to change. */
function withPlaceholders(value: unknown, other: unknown): unknown {
  if ([value, other].some((each) => valueAt(each, [signatureKey]) === secretSignature)) return placeholder;
  if (Array.isArray(value)) return value.map((item, index) => withPlaceholders(item, valueAt(other, [index])));
  if (!isMap(value)) return value;
  return Object.fromEntries(
    Object.entries(value).map(([key, item]) => [key, withPlaceholders(item, valueAt(other, [key]))]),
  );
}

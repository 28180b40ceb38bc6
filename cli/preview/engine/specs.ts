/** Reads the old and the new spec from the inputs of a cluster component, in which Pulumi has masked each secret. Pure. */
import { type ClusterSpec, clusterSpecSchema, isMap, valueAt, withoutSecrets } from "@quorumkit/schema";
import { readClusterArgsLeniently } from "@quorumkit/schema/internal/cluster-spec.ts";
import type { TargetKind } from "@quorumkit/schema/internal/kit/option.ts";
import {
  collectStrings,
  secretSignature,
  signatureKey,
  unknownValue,
} from "@quorumkit/components/internal/provider/core/values.ts";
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
export function readSpecs(step: Step | undefined): SpecChange | undefined {
  const kind = targetsByComponent[step?.type ?? ""];
  if (step === undefined || kind === undefined || collectStrings(step.new).includes(unknownValue)) return undefined;
  const read = (inputs: Step["old"], other: Step["old"]): ClusterSpec | undefined => {
    const spec =
      "system" in inputs ? readClusterArgsLeniently(withPlaceholders(inputs, other) as object, kind) : undefined;
    return spec && (withoutSecrets(clusterSpecSchema, spec) as ClusterSpec);
  };
  const [before, after] = [read(step.old, step.new), read(step.new, step.old)];
  return before && after && [before, after];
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

/** Builds engine events for tests. */
import type { EngineEvent } from "@pulumi/pulumi/automation/index.js";
import { secretSignature, signatureKey } from "../../../../components/provider/core/values.ts";

/** Returns the URN of a resource in `prod`. Parent types come first: `quorumkit:compose:ComposeCluster$docker:…`. */
export function buildUrn(types: string, name: string): string {
  return `urn:pulumi:prod::infra::${types}::${name}`;
}

interface Step {
  op: string;
  types: string;
  name?: string;
  old?: Record<string, unknown>;
  new?: Record<string, unknown>;
  /** Property paths, and whether each is an input diff. */
  diff?: Record<string, boolean>;
  /** Fields of the old state, such as `id`, `retainOnDelete` and `external`. */
  was?: Record<string, unknown>;
  /** The event type. Defaults to the pre-step event. */
  event?: "resourcePreEvent" | "resOutputsEvent";
}

/** A resource with parent types is a child of the component `shop`. */
export function step({ op, types, name = "it", old, diff = {}, was, event = "resourcePreEvent", ...now }: Step) {
  const urn = buildUrn(types, name);
  const [type = "", ...parents] = types.split("$").toReversed();
  const parent = parents.length === 0 ? "" : buildUrn(parents.toReversed().join("$"), "shop");
  const custom = !/(?:Cluster|Component)$/.test(type);
  const state = (inputs: Record<string, unknown> | undefined, more?: object) =>
    inputs && { urn, type, parent, custom, id: "id", inputs, ...more };
  const detailedDiff = Object.fromEntries(
    Object.entries(diff).map(([path, inputDiff]) => [path, { diffKind: "update", inputDiff }]),
  );
  return {
    [event]: { metadata: { op, urn, old: state(old, was), new: state(now.new), detailedDiff } },
  } as unknown as EngineEvent;
}

/** Returns a secret as it appears in events or, given a value, as in `pulumi stack export --show-secrets`. */
export function secret(value?: unknown): Record<string, string> {
  const content = value === undefined ? { ciphertext: "[secret]" } : { plaintext: JSON.stringify(value) };
  return { [signatureKey]: secretSignature, ...content };
}

export function diagnostic(
  severity: string,
  message: string,
  urn = buildUrn("pulumi:pulumi:Stack", "infra-prod"),
): EngineEvent {
  return { diagnosticEvent: { severity, message, urn } } as unknown as EngineEvent;
}

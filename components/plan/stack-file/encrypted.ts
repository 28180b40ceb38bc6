/**
 * Determines which stack values are secret. Pulumi reports which keys contain secrets, but only the file shows where in
 * them. Every value under such a key is therefore secret unless a file shows it in plain text.
 */
import { mapAt, typeOf, valueAt } from "@quorumkit/schema";
import type { Path } from "../args/leaves.ts";
import { structuralArgs, overlapsAny } from "../args/plain.ts";
import { hide, mapOverrides } from "../args/secrets.ts";
import {
  clusterKey,
  fromJson,
  hasEncrypted,
  isEncrypted,
  createOptionLookup,
  overridesKey,
  type ParsedStack,
  mapConfigLeaves,
} from "./config.ts";

export interface RuntimeConfig {
  /** Decrypted, as returned by `pulumi.runtime.allConfig()`. */
  config: Readonly<Record<string, string>>;
  /** The keys that contain a secret. */
  secretKeys: readonly string[];
}

/** Whether a file matches Pulumi's config and has an encrypted value under every key that Pulumi marks as secret. */
export function isSourceOf(file: ParsedStack, { config, secretKeys }: RuntimeConfig): boolean {
  return [clusterKey, overridesKey].every((key) => {
    const inFile = fromJson(file.config[key]);
    return valuesMatch(inFile, fromJson(config[key])) && (hasEncrypted(inFile) || !secretKeys.includes(key));
  });
}

function valuesMatch(inFile: unknown, known: unknown): boolean {
  if (isEncrypted(inFile)) return known !== undefined;
  if (typeof inFile !== "object" || inFile === null) return inFile === known;
  if (typeof known !== "object" || known === null) return false;
  const [ours, theirs] = [inFile, known].map((value) => new Map(Object.entries(value)));
  return ours?.size === theirs?.size && [...(ours ?? [])].every(([key, value]) => valuesMatch(value, theirs?.get(key)));
}

/** Classifies the paths below a key. `perhaps` means that an ancestor is encrypted or that no file shows the value. */
function createSecrecyClassifier(key: string, file: ParsedStack, { config, secretKeys }: RuntimeConfig) {
  const [inFile, known] = [file.config[key], config[key]].map(fromJson);
  // If the file is all plain text but Pulumi reports a secret, Pulumi read a different file.
  const isExplained = hasEncrypted(inFile) || !valuesMatch(inFile, known);
  return (path: Path): "secret" | "perhaps" | "plain" => {
    const value = valueAt(known, path);
    // The value comes from the shared spec.
    if (value === undefined) return "plain";
    if (isEncrypted(valueAt(inFile, path))) return "secret";
    if (path.some((_, length) => isEncrypted(valueAt(inFile, path.slice(0, length))))) return "perhaps";
    return !secretKeys.includes(key) || (isExplained && valueAt(inFile, path) === value) ? "plain" : "perhaps";
  };
}

/** Marks the secrets in a stack's cluster, which must be valid. */
export function hideInCluster(wire: unknown, file: ParsedStack, runtime: RuntimeConfig): unknown {
  const secrecyAt = createSecrecyClassifier(clusterKey, file, runtime);
  const optionAt = createOptionLookup(wire);
  const { kind = "single-node" } = mapAt(wire, "target") as { kind?: keyof typeof structuralArgs };
  const { mode, here } = mapAt(wire, "regions");
  const structural = structuralArgs[mode !== undefined && here === undefined ? "global" : kind];
  // Pulumi encrypts only strings, and an enum value is not a secret.
  const mayBeSecret = (path: Path) => {
    const option = optionAt(path);
    return (option === undefined || /\bstring\b/.test(typeOf(option))) && !overlapsAny(path, structural);
  };
  return mapConfigLeaves(wire, (leaf, path) => {
    const secrecy = secrecyAt(path);
    return secrecy === "secret" || (secrecy === "perhaps" && typeof leaf === "string" && mayBeSecret(path))
      ? hide(leaf)
      : leaf;
  });
}

export function hideInOverrides<Overrides>(overrides: Overrides, file: ParsedStack, runtime: RuntimeConfig): Overrides {
  const secrecyAt = createSecrecyClassifier(overridesKey, file, runtime);
  return mapOverrides(overrides, (value, { path }) => (secrecyAt(path) === "plain" ? value : hide(value)));
}

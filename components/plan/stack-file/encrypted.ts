/**
 * Which values of a stack are secrets. Pulumi tells a program which keys hold some, but not where in them: that is in the
 * file alone. So a value of such a key is a secret unless a file shows it in plain text.
 */
import { mapAt, typeOf, valueAt } from "@quorumkit/schema";
import type { Path } from "../args/leaves.ts";
import { decidingArgs, meetsAny } from "../args/plain.ts";
import { hide, mapOverrides } from "../args/secrets.ts";
import {
  clusterKey,
  fromJson,
  hasEncrypted,
  isEncrypted,
  optionsOf,
  overridesKey,
  type StackText,
  mapConfigLeaves,
} from "./config.ts";

/** What Pulumi has. */
export interface Given {
  /** Decrypted, as `pulumi.runtime.allConfig()` has it. */
  config: Readonly<Record<string, string>>;
  /** The keys that hold a secret. */
  secretKeys: readonly string[];
}

/** Whether a file says what Pulumi has, and has something encrypted wherever Pulumi knows of that. */
export function isSourceOf(file: StackText, { config, secretKeys }: Given): boolean {
  return [clusterKey, overridesKey].every((key) => {
    const filed = fromJson(file.config[key]);
    return agree(filed, fromJson(config[key])) && (hasEncrypted(filed) || !secretKeys.includes(key));
  });
}

function agree(filed: unknown, known: unknown): boolean {
  if (isEncrypted(filed)) return known !== undefined;
  if (typeof filed !== "object" || filed === null) return filed === known;
  if (typeof known !== "object" || known === null) return false;
  const [ours, theirs] = [filed, known].map((value) => new Map(Object.entries(value)));
  return ours?.size === theirs?.size && [...(ours ?? [])].every(([key, value]) => agree(value, theirs?.get(key)));
}

/** Judges the places below a key. `perhaps` is one in something that is encrypted as a whole, or that no file shows. */
function secrecyIn(key: string, file: StackText, { config, secretKeys }: Given) {
  const [filed, known] = [file.config[key], config[key]].map(fromJson);
  // A file that has all of it in plain text, while Pulumi knows of a secret, is another one than Pulumi has read.
  const isExplained = hasEncrypted(filed) || !agree(filed, known);
  return (path: Path): "secret" | "perhaps" | "plain" => {
    const value = valueAt(known, path);
    // It is from the shared spec.
    if (value === undefined) return "plain";
    if (isEncrypted(valueAt(filed, path))) return "secret";
    if (path.some((_, length) => isEncrypted(valueAt(filed, path.slice(0, length))))) return "perhaps";
    return !secretKeys.includes(key) || (isExplained && valueAt(filed, path) === value) ? "plain" : "perhaps";
  };
}

/** The cluster of a stack, which is valid, with its secrets marked. */
export function hideInCluster(wire: unknown, file: StackText, given: Given): unknown {
  const secrecyAt = secrecyIn(clusterKey, file, given);
  const optionAt = optionsOf(wire);
  const { kind = "single-node" } = mapAt(wire, "target") as { kind?: keyof typeof decidingArgs };
  const { mode, here } = mapAt(wire, "regions");
  const deciding = decidingArgs[mode !== undefined && here === undefined ? "global" : kind];
  // Pulumi encrypts texts alone, and a choice among a few words is no secret.
  const mayBeSecret = (path: Path) => {
    const option = optionAt(path);
    return (option === undefined || /\bstring\b/.test(typeOf(option))) && !meetsAny(path, deciding);
  };
  return mapConfigLeaves(wire, (leaf, path) => {
    const secrecy = secrecyAt(path);
    return secrecy === "secret" || (secrecy === "perhaps" && typeof leaf === "string" && mayBeSecret(path))
      ? hide(leaf)
      : leaf;
  });
}

/** The same for its overrides. */
export function hideInOverrides<Overrides>(overrides: Overrides, file: StackText, given: Given): Overrides {
  const secrecyAt = secrecyIn(overridesKey, file, given);
  return mapOverrides(overrides, (value, { path }) => (secrecyAt(path) === "plain" ? value : hide(value)));
}

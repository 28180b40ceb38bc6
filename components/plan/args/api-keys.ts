/** Completes the entries of `security.apiKeys` whose key the stack generates. Pure. */
import { isPlainMap } from "./leaves.ts";
import { optionAt } from "./wire.ts";

/** Stands in for the hash of a key that does not exist yet. No known key has this hash. */
export const placeholderHash = "0".repeat(64);

/** Returns the args with a `keyHash` in each entry that has neither a key nor a hash. Entries inside an Output are skipped. */
export function withKeyHashes<Args extends object>(
  args: Args,
  getHash: (name: unknown, index: number) => unknown = () => placeholderHash,
): Args {
  const { security } = args as { security?: unknown };
  if (!isPlainMap(security)) return args;
  const spelling = security["apiKeys"] === undefined ? "api_keys" : "apiKeys";
  const entries = security[spelling];
  if (!Array.isArray(entries)) return args;
  const completed = entries.map((entry: unknown, index) =>
    isPlainMap(entry) && (entry["key"] ?? optionAt(entry, "key_hash")) === undefined
      ? { ...entry, keyHash: getHash(entry["name"], index) }
      : entry,
  );
  return { ...args, security: { ...security, [spelling]: completed } };
}

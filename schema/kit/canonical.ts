/** Canonical serialization and checksums, used to compare configs. */
import { createHash } from "node:crypto";

/** Returns JSON with sorted keys, so that equal values serialize identically. */
export function canonicalJson(value: unknown): string {
  return JSON.stringify(value, (_, item: unknown) =>
    typeof item === "object" && item !== null && !Array.isArray(item)
      ? Object.fromEntries(Object.entries(item).sort(([a], [b]) => (a < b ? -1 : 1)))
      : item,
  );
}

/** Returns the SHA-256 of the canonical JSON, in hexadecimal. */
export function checksumOf(value: unknown): string {
  return createHash("sha256").update(canonicalJson(value)).digest("hex");
}

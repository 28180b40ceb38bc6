/** Applies `max_age` and `keep_versions` to an image that has no tag, or will lose its last one. Pure. */
import { parseDuration } from "@quorumkit/schema";
import type { RetentionPolicy } from "../layout.ts";
import { type Expiry, never } from "./expiry.ts";

export interface UntaggedImage {
  /** False if it was pushed only by digest. */
  readonly isVersion: boolean;
  /** Whether a rule takes its last tag, and not a client. */
  readonly hasExpiredTag: boolean;
  /** The latest of its push, the loss of its last tag and its last pull. */
  readonly idleSince: number;
  /** Whether at least `keep_versions` versions are newer. */
  readonly isSuperseded: boolean;
}

export function applyImagePolicy(image: UntaggedImage, { maxAge, keepVersions }: RetentionPolicy): Expiry {
  // An image without a version does not count towards `keep_versions`, so `max_age` takes precedence for it.
  if (image.isSuperseded && (image.isVersion || maxAge === undefined)) {
    const detail = `it has no tag, and keep_versions keeps only the newest ${keepVersions}`;
    return { until: -Infinity, rule: "keep_versions", detail };
  }
  if (maxAge !== undefined) {
    const detail = `max_age keeps it for ${maxAge} after its last push, tag or pull`;
    return { until: image.idleSince + parseDuration(maxAge), rule: "max_age", detail };
  }
  if (image.hasExpiredTag) return { until: -Infinity, rule: "tags", detail: "it is deleted with its last tag" };
  if (keepVersions !== undefined) return never("keep_versions", `keep_versions keeps the newest ${keepVersions}`);
  return never("none", "no rule applies to it");
}

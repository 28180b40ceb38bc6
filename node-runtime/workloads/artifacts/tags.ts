/** What a tag's name implies: that it is immutable, or that it attaches a signature to another manifest. Pure. */
import type { TagSelector } from "@quorumkit/schema/internal/workloads/artifacts/tag-options.ts";
import { matchesAny } from "./input/names.ts";
import type { ManifestRecord, TagRecord } from "./layout.ts";

/** The `version` of a tag that points at an attachment. */
export const noVersion = 0;

/** Returns the digest that a tag such as `sha256-DIGEST.sig` names. */
export function subjectOfTag(tag: string): string | undefined {
  const hex = /^sha256-([0-9a-f]{64})(?:\.(?:sig|att|sbom))?$/.exec(tag)?.[1];
  return hex === undefined ? undefined : `sha256:${hex}`;
}

/** Without the referrers API, cosign 2 stores signatures, attestations and SBOMs under such tags. */
export function isCosignTag(tag: string): boolean {
  return tag.includes(".") && subjectOfTag(tag) !== undefined;
}

/**
 * Whether a tag attaches its manifest to a subject. Without a suffix, it does so only for an index of that subject's
 * referrers, which is OCI's fallback for the referrers API. People also use such tags for images.
 * @param references what the manifest refers to; undefined for a blob
 */
export function attaches(tag: string, references: readonly (Pick<ManifestRecord, "subject"> | undefined)[]): boolean {
  const subject = subjectOfTag(tag);
  const listsReferrers = references.length > 0 && references.every((each) => each?.subject === subject);
  return isCosignTag(tag) || (subject !== undefined && listsReferrers);
}

/** A manifest that is a version of its own does not follow the subject that its tag names. */
export function isAttachment({ version }: TagRecord): boolean {
  return version === noVersion;
}

/** cosign moves its tags to add a signature, and they follow their subject, so no rule applies to them. */
export function selectsTag({ repositories, tags, except = [] }: TagSelector, name: string, tag: string): boolean {
  return matchesAny(repositories, name) && matchesAny(tags, tag) && !matchesAny(except, tag) && !isCosignTag(tag);
}

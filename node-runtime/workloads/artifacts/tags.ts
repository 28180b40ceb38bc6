/** What a tag's name implies: that it is immutable, or that it attaches a signature to another manifest. Pure. */
import type { TagSelector } from "@quorumkit/schema/internal/workloads/artifacts/tag-options.ts";
import { matchesAny } from "./input/names.ts";
import type { TagRecord } from "./layout.ts";

/** The `version` of a tag that points at an attachment. */
export const noVersion = 0;

const attachmentTag = /^sha256-([0-9a-f]{64})\.(?:sig|att|sbom)$/;

/** Without the referrers API, cosign stores signatures, attestations and SBOMs under tags that name their subject. */
export function subjectOfTag(tag: string): string | undefined {
  const hex = attachmentTag.exec(tag)?.[1];
  return hex === undefined ? undefined : `sha256:${hex}`;
}

/** A manifest that is a version of its own does not follow the subject that its tag names. */
export function isAttachment({ version }: TagRecord): boolean {
  return version === noVersion;
}

/** cosign moves its tags to add a signature, and they follow their subject, so no rule applies to them. */
export function selectsTag({ repositories, tags, except = [] }: TagSelector, name: string, tag: string): boolean {
  return (
    matchesAny(repositories, name) &&
    matchesAny(tags, tag) &&
    !matchesAny(except, tag) &&
    subjectOfTag(tag) === undefined
  );
}

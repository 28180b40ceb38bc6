/** The fields and responses of `/api/v1/artifacts`. */
import * as z from "zod";
import { duration } from "@quorumkit/schema/internal/kit/duration.ts";
import { digestPattern, maxNameLength, namePattern, tagPattern } from "../input/names.ts";
import type { ManifestRecord, VersionRecord } from "../layout.ts";
import { isCosignTag } from "../tags.ts";

export const base = "/api/v1/artifacts";
export const tags = ["artifacts"];

/** `authorize` validates it, with its own error code. */
export const nameField = z.string().meta({
  pattern: namePattern.source,
  maxLength: maxNameLength,
  description: "The repository. Its slashes need no escaping",
});
export const nameParams = z.object({ name: nameField });
export const tagField = z
  .string()
  .regex(tagPattern, "must be up to 128 letters, digits and _ . -, not starting with . or -");
export const versionTagField = tagField.refine(
  (tag) => !isCosignTag(tag),
  "must not have the format of cosign's tags, because a signature is not a version",
);
export const digestField = z
  .string()
  .regex(digestPattern, "must be sha256: and 64 lowercase hex digits, or sha512: and 128");
export const versionField = z.coerce.number().int().min(1);
export const limitField = z.coerce.number().int().min(1).max(1_000).default(100);
export const cursorField = z.string().regex(/^[ -~]{0,255}$/, "must be up to 255 printable ASCII characters");
export const noContent = z.null().describe("Done");

export const nextCursor = z.string().nullable().describe("The `after` of the next page");

export const retentionFields = {
  keep_versions: z.int().min(1).max(1_000_000).nullish(),
  max_age: duration({ min: "1s", max: "36500d" }).nullish(),
};

export const conditionHeaders = z.looseObject({
  "if-match": z.string().describe("A version number or manifest digest, in quotes").optional(),
  "if-none-match": z.string().describe("* succeeds only if there is none yet").optional(),
});

/** At most one of the fields. */
export function selectsOne({ tag, version }: { tag?: string | undefined; version?: number | undefined }): boolean {
  return tag === undefined || version === undefined;
}

export const versionResponse = z
  .object({
    name: z.string(),
    version: z.int(),
    manifest: z.string().describe("The digest of the manifest, which is also the ETag"),
    media_type: z.string(),
    artifact_type: z.string().nullable(),
    size: z.number().describe("The sum of the descriptors in the manifest"),
    tags: z.array(z.string()),
    created_at: z.iso.datetime(),
    created_by: z.string().nullable().describe("The name of the credential"),
    file: z
      .object({ digest: z.string(), size: z.int(), media_type: z.string(), filename: z.string().nullable() })
      .nullable()
      .describe("Null unless the manifest has exactly one layer"),
  })
  .meta({ id: "ArtifactVersion" });

export type VersionResponse = z.output<typeof versionResponse>;

export function renderVersion(
  name: string,
  { version, digest, createdAt, createdBy }: VersionRecord,
  { mediaType, artifactType, contentSize, file }: ManifestRecord,
  tagNames: readonly string[] = [],
): VersionResponse {
  return {
    name,
    version,
    manifest: digest,
    media_type: mediaType,
    artifact_type: artifactType ?? null,
    size: contentSize,
    tags: [...tagNames],
    created_at: new Date(createdAt).toISOString(),
    created_by: createdBy,
    file: file
      ? { digest: file.digest, size: file.size, media_type: file.mediaType, filename: file.filename ?? null }
      : null,
  };
}

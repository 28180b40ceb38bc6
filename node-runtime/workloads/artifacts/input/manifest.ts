/** Reads what a manifest refers to. Manifests of unknown types are accepted, and their descriptors are followed too. */
import { isUtf8 } from "node:buffer";
import { isMap } from "@quorumkit/schema";
import * as z from "zod";
import { parseJson } from "@quorumkit/schema/internal/kit/json.ts";
import { findExcess } from "../../../common/json-shape.ts";
import type { ApiProblem } from "../../../http/problem.ts";
import { artifactProblem } from "../problems.ts";
import { isDigest, quote } from "./names.ts";

export const maxManifestBytes = 4 * 1024 * 1024;
export const imageManifestType = "application/vnd.oci.image.manifest.v1+json";
export const imageIndexType = "application/vnd.oci.image.index.v1+json";
export const fileArtifactType = "application/vnd.quorumkit.file.v1";
export const titleAnnotation = "org.opencontainers.image.title";

/** These limits keep the records of a manifest within one transaction of the store. */
const maxDescriptors = 4_096;
const maxAnnotationBytes = 256 * 1024;

/** RFC 6838. Media types become response headers. */
export const mediaTypePattern = /^[a-z0-9][\w!#$&^.+-]{0,126}\/[a-z0-9][\w!#$&^.+-]{0,126}$/i;

/** Enough for the largest number of descriptors, each with a platform and ten annotations. */
const shapeLimits = { depth: 100, values: 100_000 };

const isString = (value: unknown): boolean => typeof value === "string";

// zod's own collections would report an error for every element.
const list = z.custom<unknown[]>(Array.isArray, "must be an array");
const annotations = z
  .custom<Record<string, string>>(
    (value) => isMap(value) && Object.values(value).every(isString),
    "must map names to strings",
  )
  .nullish();

const descriptor = z.object({
  mediaType: z.string().max(255).default(""),
  digest: z.string().refine(isDigest, "must be a SHA-256 or SHA-512 digest"),
  size: z.int().nonnegative(),
  urls: list.refine((urls) => urls.every(isString), "must contain strings").nullish(),
  annotations,
});

type Descriptor = z.output<typeof descriptor>;

const document = z.object({
  // Schema 1 lists its layers in a different field, so garbage collection would delete them.
  schemaVersion: z.literal(2).optional(),
  mediaType: z.string().optional(),
  artifactType: z.string().max(255).optional(),
  config: descriptor.nullish(),
  layers: list.nullish(),
  blobs: list.nullish(),
  manifests: list.nullish(),
  subject: descriptor.nullish(),
  annotations,
});

export interface Reference {
  readonly digest: string;
  readonly size: number;
  /** A foreign layer is downloaded from elsewhere, so the repository may lack it. */
  readonly kind: "blob" | "manifest" | "foreign";
}

/** The only layer of a manifest, or the first one if the artifact API created it. */
export interface FileDescriptor {
  readonly digest: string;
  readonly size: number;
  readonly mediaType: string;
  readonly filename: string | undefined;
}

export interface ParsedManifest {
  readonly mediaType: string;
  readonly artifactType: string | undefined;
  readonly references: readonly Reference[];
  readonly subject: string | undefined;
  /** Only those of a manifest with a subject, for the referrers API. */
  readonly annotations: Readonly<Record<string, string>> | undefined;
  readonly file: FileDescriptor | undefined;
}

function invalid(detail: string): ApiProblem {
  return artifactProblem("invalid-manifest", `the manifest ${detail}`);
}

function parse<Value>(schema: z.ZodType<Value>, value: unknown, parent: readonly PropertyKey[]): Value {
  const result = schema.safeParse(value);
  if (result.success) return result.data;
  const { path = [], message = "" } = result.error.issues[0] ?? {};
  throw invalid(`is not valid at ${quote([...parent, ...path].join("."))}: ${message}`);
}

/** @throws ApiProblem */
export function parseManifest(bytes: Buffer, contentType: string | undefined): ParsedManifest {
  const excess = findExcess(bytes, shapeLimits);
  if (excess !== undefined) throw invalid(excess);
  const json = isUtf8(bytes) ? parseJson(bytes.toString("utf8")) : undefined;
  if (json === undefined) throw invalid("is not JSON in UTF-8");
  const data = parse(document, json, []);
  const { config, layers, blobs, manifests, subject } = data;
  if ([config, layers, blobs, manifests].every((field) => field === undefined)) {
    throw invalid("has none of the fields config, layers, blobs and manifests");
  }
  if ([config, layers, blobs, manifests].flatMap((field) => field ?? []).length > maxDescriptors) {
    throw invalid(`has more than ${maxDescriptors} descriptors`);
  }
  const parseList = (field: "layers" | "blobs" | "manifests"): Descriptor[] =>
    (data[field] ?? []).map((item, at) => parse(descriptor, item, [field, at]));
  const files = [...parseList("layers"), ...parseList("blobs")];
  const references = [
    ...(config ? [toReference(config, "blob")] : []),
    ...files.map((file) => toReference(file, isForeign(file) ? "foreign" : "blob")),
    // BuildKit's cache lists layers in an index.
    ...parseList("manifests").map((child) =>
      toReference(child, /manifest|index/.test(child.mediaType) ? "manifest" : "blob"),
    ),
  ];
  const listedAnnotations = (subject && data.annotations) ?? undefined;
  if (Buffer.byteLength(JSON.stringify(listedAnnotations ?? {})) > maxAnnotationBytes) {
    throw invalid(`has a subject, and more than ${maxAnnotationBytes} bytes of annotations`);
  }
  const [file] = files.length === 1 || data.artifactType === fileArtifactType ? files : [];
  return {
    mediaType: resolveMediaType(contentType?.split(";")[0]?.trim(), data.mediaType),
    artifactType: [data.artifactType, config?.mediaType].find((type) => type !== undefined && type !== ""),
    references,
    subject: subject?.digest,
    annotations: listedAnnotations,
    file: file && {
      digest: file.digest,
      size: file.size,
      mediaType: file.mediaType,
      filename: file.annotations?.[titleAnnotation]?.slice(0, 1_024),
    },
  };
}

function toReference({ digest, size }: Descriptor, kind: Reference["kind"]): Reference {
  return { digest, size, kind };
}

function isForeign({ mediaType, urls }: Descriptor): boolean {
  return (urls ?? []).length > 0 || /\.(?:nondistributable|foreign)\./.test(mediaType);
}

function resolveMediaType(header: string | undefined, field: string | undefined): string {
  const mediaType = header ?? field;
  if (field !== undefined && field !== "" && field !== mediaType) {
    throw invalid(`has the mediaType ${quote(field)}, but was sent with the Content-Type ${quote(header)}`);
  }
  if (mediaType === undefined || !mediaTypePattern.test(mediaType)) throw invalid("needs a valid Content-Type");
  return mediaType;
}

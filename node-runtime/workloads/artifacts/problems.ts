/** The error codes of the `artifacts` workload. They are stable, and clients may switch on them. */
import { ApiProblem, createProblemFactory, type ProblemCode } from "../../http/problem.ts";

export const problemCodes = {
  "invalid-name": { status: 400, title: "The repository name is not valid" },
  "invalid-digest": { status: 400, title: "The digest is not valid or does not match the content" },
  "invalid-manifest": { status: 400, title: "The manifest or its tag is not valid" },
  "invalid-size": { status: 400, title: "The size does not match the content" },
  "upload-interrupted": { status: 400, title: "The body did not arrive completely" },
  "manifest-blob-not-found": { status: 400, title: "The manifest refers to content that the repository lacks" },
  "placement-denied": { status: 403, title: "This region may not store the content" },
  "storage-quota-exceeded": { status: 403, title: "The content does not fit into a storage quota" },
  "repository-is-cache": { status: 403, title: "The repository is a cache of an upstream registry" },
  "upstream-denied": { status: 403, title: "The upstream registry denies access" },
  "repository-not-found": { status: 404, title: "The repository does not exist" },
  "manifest-not-found": { status: 404, title: "The version, tag or manifest does not exist" },
  "blob-not-found": { status: 404, title: "The blob does not exist" },
  "upload-not-found": { status: 404, title: "The upload does not exist" },
  "upload-conflict": { status: 409, title: "The upload is at a different offset" },
  "still-referenced": { status: 409, title: "A manifest refers to the content" },
  "immutable-tag": { status: 409, title: "The tag cannot be moved or deleted" },
  "not-a-file": { status: 409, title: "The version is not a single file" },
  "content-deleted": { status: 410, title: "A part of the image has been deleted permanently" },
  "block-gone": { status: 410, title: "This region does not have the block" },
  "range-not-satisfiable": { status: 416, title: "The range is outside the content" },
  // With a 5xx, the load balancer would take healthy nodes out of rotation.
  "upstream-unavailable": { status: 424, title: "The upstream registry is unavailable" },
  "storage-unavailable": { status: 503, title: "The block storage is unavailable" },
  "content-lost": { status: 503, title: "The content has no intact copy" },
  "insufficient-storage": { status: 507, title: "The node cannot store more" },
};

export const artifactProblem = createProblemFactory(problemCodes);

/** `cause` goes only to the log, because it names hosts and buckets. */
export function storageUnavailable(detail: string, cause: unknown): ApiProblem {
  return artifactProblem("storage-unavailable", detail, { headers: { "retry-after": "2" }, cause });
}

/** Every source has responded, and none has an intact copy. */
export function contentLost(cause: string): ApiProblem {
  const detail = "the content is missing or corrupted; upload it again, or restore a backup";
  return artifactProblem("content-lost", detail, { cause: new Error(cause) });
}

export function hasCode(
  error: unknown,
  ...codes: readonly (ProblemCode | keyof typeof problemCodes)[]
): error is ApiProblem {
  return error instanceof ApiProblem && (codes as readonly string[]).includes(error.code);
}

export function diskFull(): ApiProblem {
  const fix = "delete artifacts, enlarge the members' volumes, or use the backend s3";
  return artifactProblem("insufficient-storage", `there is not enough free disk space; ${fix}`);
}

export function repositoryNotFound(name: string): ApiProblem {
  return artifactProblem("repository-not-found", `repository ${name} does not exist`);
}

export function manifestNotFound(name: string, what: string): ApiProblem {
  return artifactProblem("manifest-not-found", `repository ${name} has no ${what}`);
}

export function blobNotFound(name: string, digest: string): ApiProblem {
  return artifactProblem("blob-not-found", `repository ${name} has no blob ${digest}`);
}

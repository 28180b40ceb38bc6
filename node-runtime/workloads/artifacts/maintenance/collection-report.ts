/** What a garbage collection has removed, or would remove. */
import * as z from "zod";
import type { Reason } from "../layout.ts";
import type { Plan } from "../retention/plan.ts";

export const reasonFields = {
  rule: z
    .string()
    .describe(
      "The deciding option (tags, max_age, keep_versions, immutable_tags, upstreams), or tagged, parent, unreferenced, none or request",
    ),
  reason: z.string().describe("The same in words"),
};

export function renderReason({ rule, detail }: Reason): { rule: string; reason: string } {
  return { rule, reason: detail };
}

const repositoryPlan = z.object({
  name: z.string(),
  tags: z.array(z.object({ tag: z.string(), manifest: z.string(), ...reasonFields })),
  manifests: z.array(z.object({ digest: z.string(), version: z.int().nullable(), ...reasonFields })),
  blobs: z
    .array(z.object({ digest: z.string(), size: z.int(), ...reasonFields }))
    .describe("A deleted image keeps its blobs for the undelete window. Other repositories may still have them"),
});

export const collectionReport = z.object({
  dry_run: z.boolean(),
  expired_uploads: z.int(),
  expired_tags: z.int().describe("Includes the tags of signatures whose subject was deleted"),
  deleted_manifests: z.int(),
  unlinked_blobs: z.int(),
  released_blobs: z.int().describe("Blobs whose blocks may now be deleted"),
  released_bytes: z.int(),
  freed_bytes: z.int().describe("The blocks that this node has deleted from its disk or the bucket during the run"),
  waiting_blobs: z.int().describe("Deleted blobs that the grace period, a download or a restore point still holds"),
  inherited_blobs: z.int().describe("Deleted blobs that stay because this cluster does not own the bucket"),
  failed_blobs: z
    .int()
    .describe("Released blobs that this node could not delete. It retries, and its log has the cause"),
  failed_repositories: z.array(z.string()).describe("Repositories that were skipped. The node's log has the cause"),
  warnings: z.array(z.string()).describe("Patterns that match nothing, and repositories that ignore the tried policy"),
  repositories: z.array(repositoryPlan).optional().describe("Only in a dry run: what each repository would lose"),
});

export type CollectionReport = z.output<typeof collectionReport>;

export function createReport(dryRun: boolean): CollectionReport {
  return {
    dry_run: dryRun,
    expired_uploads: 0,
    expired_tags: 0,
    deleted_manifests: 0,
    unlinked_blobs: 0,
    released_blobs: 0,
    released_bytes: 0,
    freed_bytes: 0,
    waiting_blobs: 0,
    inherited_blobs: 0,
    failed_blobs: 0,
    failed_repositories: [],
    warnings: [],
    ...(dryRun && { repositories: [] }),
  };
}

/** Adds a plan to the report of a dry run. */
export function describePlan(report: CollectionReport, name: string, plan: Plan): void {
  const tags = [...plan.tags, ...plan.manifests.flatMap((manifest) => manifest.tags)].map(
    ({ tag, target, reason }) => ({
      tag,
      manifest: target.digest,
      ...renderReason(reason),
    }),
  );
  const manifests = plan.manifests.map(({ digest, record, reason }) => ({
    digest,
    version: record.version ?? null,
    ...renderReason(reason),
  }));
  const blobs = plan.links.map(({ digest, link, reason }) => ({
    digest,
    size: link.value.size,
    ...renderReason(reason),
  }));
  report.expired_tags += tags.length;
  report.deleted_manifests += manifests.length;
  report.unlinked_blobs += blobs.length;
  if (tags.length + manifests.length + blobs.length > 0) report.repositories?.push({ name, tags, manifests, blobs });
}

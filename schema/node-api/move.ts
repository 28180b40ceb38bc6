/** The routes that `quorumkit move` calls, and their bodies. */
import * as z from "zod";

export const readOnlyPath = "/api/v1/cluster/read-only";
export const dataDigestPath = "/api/v1/cluster/data-digest";

export const readOnlyResponse = z.object({
  read_only: z
    .object({
      since: z.iso.datetime(),
      revision: z.int().describe("A backup of this or a later revision has every acknowledged write"),
      moved_to: z.string().nullable().describe("The stack of the verified copy. Null if there is none yet"),
    })
    .nullable()
    .describe("Null if the cluster accepts writes"),
});

export type ReadOnlyState = NonNullable<z.output<typeof readOnlyResponse>["read_only"]>;

export const dataDigest = z.object({
  keys: z.int(),
  digest: z.string().describe("Depends only on the keys and values"),
});

export type DataDigest = z.output<typeof dataDigest>;

export const dataDigestResponse = dataDigest.extend({
  next: z.string().nullable().describe("The start of the next request. Null if the digest is complete"),
});

export const restoredData = dataDigest.extend({ backup: z.string().describe("The last backup that was applied") });

export const restoredDataResponse = z.object({
  restored: restoredData.nullable().describe("Null if the cluster was not restored, or by an earlier release"),
});

/** The JSON output of `quorumkit-node recover`, from which `quorumkit recover` takes its facts and findings. */
import * as z from "zod";

/** `recover inspect`. */
export const inspectResult = z.discriminatedUnion("state", [
  // No etcd data: the volume is new, or the member was removed from its cluster.
  z.object({ state: z.literal("empty") }),
  z.object({ state: z.literal("corrupted"), detail: z.string() }),
  // A single-member cluster that `force-single` or `restore-data` created, and that has not started yet.
  z.object({ state: z.literal("recovered") }),
  z.object({
    state: z.literal("intact"),
    /** Null if the member stopped before it recorded the ID. */
    cluster_id: z.string().nullable(),
    term: z.number(),
    index: z.number(),
    /** Why its database was not verified. */
    unchecked: z.string().optional(),
    /** It has only some of the shards or blocks. */
    partial: z.boolean().optional(),
  }),
]);
export type InspectResult = z.output<typeof inspectResult>;

/** `recover reset`. `moved_to` is the directory that will contain the data; null if there is no data. */
export const resetResult = z.object({ moved_to: z.string().nullable() });
export type ResetResult = z.output<typeof resetResult>;

/** `recover force-single`. `moved_to` is the location of the unmodified old data. */
export const forceSingleResult = z.object({ moved_to: z.string(), revision: z.number(), keys: z.number() });
export type ForceSingleResult = z.output<typeof forceSingleResult>;

/** `recover` without a subcommand. Earlier releases omit `unchecked`. */
export const diagnosisResult = z.object({
  findings: z.array(
    z.object({ condition: z.string(), node: z.string().nullable(), evidence: z.array(z.string()).readonly() }),
  ),
  unchecked: z.array(z.string()).default([]),
});
export type DiagnosisResult = z.output<typeof diagnosisResult>;

/** Rejects a change of the cluster name, which would move the members to a different cluster. Pure. */
import type { CheckFailure, Properties } from "../core/handler.ts";

/** The fix to suggest if data is tied to an option's previous value. */
export const migrationHint = "Set it back. To move, make the new cluster beside this one, and restore a backup there";

/** The input `cluster` is the cluster name. */
export function rejectClusterRename(olds: Properties | undefined, news: Properties): CheckFailure[] {
  const [before, after] = [olds?.["cluster"], news["cluster"]];
  if (before === undefined || after === undefined || before === after) return [];
  const reason =
    `cluster.name can't change from ${JSON.stringify(before)} to ${JSON.stringify(after)} in place (migrate): ids, certificates and data ` +
    `of the nodes belong to it. ${migrationHint}`;
  return [{ property: "cluster", reason }];
}

/** Rejects a change of the cluster name, which would move the members to a different cluster. Pure. */
import { moveAdvice } from "../../plan/move-advice.ts";
import type { CheckFailure, Properties } from "../core/handler.ts";

/** The fix to suggest if data is tied to an option's previous value. */
export const migrationHint = `Revert the change. ${moveAdvice}`;

/** The input `cluster` is the cluster name. */
export function rejectClusterRename(olds: Properties | undefined, news: Properties): CheckFailure[] {
  const before = olds?.["cluster"];
  const after = news["cluster"];
  if (before === undefined || after === undefined || before === after) return [];
  const reason =
    `cluster.name cannot change from ${JSON.stringify(before)} to ${JSON.stringify(after)} in place (migrate): the nodes' IDs, certificates ` +
    `and data depend on it. ${migrationHint}`;
  return [{ property: "cluster", reason }];
}

/** Rejects the changes to a cluster on Kubernetes that no update can apply in place. Pure. */
import { migrationHint, rejectClusterRename } from "../cluster/cluster-rename.ts";
import type { CheckFailure, Properties } from "../core/handler.ts";
import { getRecordedConfig } from "../node/inputs.ts";
import { rejectMigrations } from "../node/reconcile-plan.ts";
import { getRecordedNodes } from "./members.ts";

/** Rejects changes that would leave the data behind: the members would start over with empty or unreadable volumes. */
export function rejectImmutableChanges(olds: Properties, news: Properties): CheckFailure[] {
  const renamed = rejectClusterRename(olds, news);
  if (renamed.length > 0) return renamed;
  const voterFailures = rejectVoterChanges(olds, news);
  if (voterFailures.length > 0) return voterFailures;
  const [from, to] = [olds["namespace"], news["namespace"]].map(String);
  if (to !== "undefined" && from !== to) {
    const reason = `target.kubernetes.namespace cannot change from ${from ?? ""} to ${to ?? ""} in place (migrate): PVCs cannot move between namespaces. ${migrationHint}`;
    return [{ property: "namespace", reason }];
  }
  const before = getRecordedConfig(olds);
  const after = getRecordedConfig(news);
  // A config that is unknown in a preview is checked in the update.
  if (before === undefined || after === undefined) return [];
  // A node's address may follow the Service domain, unless the members in other regions know it by that address.
  const isLocal = olds["elsewhere"] === undefined;
  const moves = rejectMigrations(before, after).filter(({ path }) => !isLocal || path !== "node.address");
  return moves.map(({ path, reason }) => ({ property: `config.${path}`, reason }));
}

/** No single update sees all regions, so none can safely add or remove a voter. */
function rejectVoterChanges(olds: Properties, news: Properties): CheckFailure[] {
  const [before, after] = [olds, news].map((properties) =>
    getRecordedNodes(properties)
      .map(({ id }) => id)
      .join(", "),
  );
  const isCrossRegion = olds["elsewhere"] !== undefined || news["elsewhere"] !== undefined;
  if (!isCrossRegion || after === "" || before === after) return [];
  const reason = `the voting members of a stretched cluster cannot change from ${before ?? ""} to ${after ?? ""} in place (options members and regions). ${migrationHint}`;
  return [{ property: "nodes", reason }];
}

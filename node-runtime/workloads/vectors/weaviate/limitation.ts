/** Tells the health routes why searches can fail or miss documents. Some of them are public, so it names no collection. */
import type { Limitation } from "../../workload.ts";
import type { WeaviateDeps } from "./deps.ts";

export function findLimitation(deps: WeaviateDeps): Limitation | undefined {
  const { mirror, pool } = deps;
  const uids = [...mirror.collectionsByUid.keys()];
  if (uids.some((uid) => mirror.incomplete.has(uid)))
    return { reason: "a collection has lost a shard, so its searches fail", isOutage: true };
  const blocked = uids.filter((uid) => canLackRoute(deps, uid)).length;
  const isOutage = blocked > 0;
  const refusal = `searches of ${blocked} of ${uids.length} collections can fail`;
  const crashed = pool.expected.filter((each) => each.unrepairedCrashes !== undefined).map(({ nodeId }) => nodeId);
  if (crashed.length === 0)
    return isOutage ? { reason: `${refusal}, because their replicas are down or catching up`, isOutage } : undefined;
  const repair = mirror.repair ?? { checked: 0, total: null };
  const progress =
    repair.total === null ? "has not completed" : `has checked ${repair.checked} of ${repair.total} documents`;
  const reason = `Weaviate has crashed on ${crashed.join(", ")}, and the leader's repair ${progress}`;
  return { reason: isOutage ? `${reason}; ${refusal}` : reason, isOutage, repair };
}

/** The rules of `Availability` for the worst placement of a shard, because reading the real one needs Weaviate. */
function canLackRoute({ pool, settings }: WeaviateDeps, uid: string): boolean {
  const names = pool.expected.map(({ name }) => name);
  const replicas = Math.min(settings().weaviate.replicationFactor, names.length);
  const unusable = names.filter((name) => !pool.isCurrent(name, uid) || !pool.hasUsableGraph(name, uid));
  const untrusted = names.filter((name) => !pool.keepsWrites(name, uid));
  return unusable.length >= replicas && 2 * untrusted.length >= replicas;
}

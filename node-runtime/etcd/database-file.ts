/** Inspects the database file of a managed etcd, which works even while etcd does not respond. */
import { readdirSync, statSync } from "node:fs";
import { join } from "node:path";
import type { EtcdPlan } from "./plan.ts";

/**
 * A member applies no writes while it hashes its database, so a larger one is hashed only for a repair. etcd still compares
 * the hashes that each compaction computes in small batches.
 */
export const maxHashedBytes = 2 * 1024 ** 3;

export const tooLargeToHash = "the store is larger than 2 GiB, so hashing it would block writes";

type Location = Pick<EtcdPlan, "etcdDirectory">;

const getDirectory = ({ etcdDirectory }: Location): string => join(etcdDirectory, "member", "snap");

export function isTooLargeToHash(plan: Location): boolean {
  return (statSync(join(getDirectory(plan), "db"), { throwIfNoEntry: false })?.size ?? 0) > maxHashedBytes;
}

/** etcd removes the copy of an interrupted defragmentation when it starts. */
export function isDefragmenting(plan: Location): boolean {
  try {
    return readdirSync(getDirectory(plan)).some((file) => file.startsWith("db.tmp."));
  } catch {
    // The disk has failed.
    return false;
  }
}

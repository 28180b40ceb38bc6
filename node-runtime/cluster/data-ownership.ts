/** Records the owner of an etcd or a data directory, and rejects data that has a different owner. */
import type { NodeConfig } from "@quorumkit/schema";
import type { Entry, Store } from "../store/store.ts";

/** The directory holds the data of another node, cluster, system or engine. The message says what to do. */
export class ForeignDataError extends Error {
  override readonly name = "ForeignDataError";
  readonly code = "foreign-data";
}

/** The key that records which cluster owns the state. */
export const identityKey = "cluster/identity";

/**
 * The first node writes the cluster name and system; every other node verifies them.
 * @throws ForeignDataError
 */
export async function claimCluster(store: Store, { cluster, system, consensus }: NodeConfig): Promise<void> {
  const expected = { cluster: cluster.name, system };
  const entry = (await store.get(identityKey)) ?? (await writeIdentity(store, JSON.stringify(expected)));
  if (entry === null) return;
  const differences = compareOwner(entry, expected);
  if (differences.length === 0) return;
  const where = consensus.mode === "external" ? `the etcd at ${consensus.endpoints.join(", ")}` : "this etcd";
  throw new ForeignDataError(
    `${where} contains the state of a different cluster: ${differences.join("; ")}. Correct cluster.name and system, or use a different etcd`,
  );
}

/**
 * Call only if the key is missing. While its quota is exceeded, etcd rejects every transaction that contains a write, so no
 * node could start.
 * @returns the entry, if another node wrote it in the meantime
 */
async function writeIdentity(store: Store, value: string): Promise<Entry | null> {
  const { results } = await store.txn({
    compare: [{ key: identityKey, target: "createRevision", operator: "=", value: 0 }],
    then: [{ operation: "put", key: identityKey, value }],
    else: [{ operation: "get", key: identityKey }],
  });
  const [found] = results;
  return found?.operation === "get" ? found.entry : null;
}

/** Keys under which a single node stores its own metadata. */
const ownerKey = "node/owner";
const termKey = "node/term";

/**
 * Rejects another node's data and increments the term, since a single node elects itself on every start.
 * @returns the term
 * @throws ForeignDataError
 */
export async function claimData(store: Store, config: NodeConfig): Promise<number> {
  const expected = { cluster: config.cluster.name, node: config.node.id, system: config.system };
  const [owner, term] = await Promise.all([store.get(ownerKey), store.get(termKey)]);
  const differences = owner === null ? [] : compareOwner(owner, expected);
  if (differences.length > 0) throw createForeignDataError(config.storage.dataDir, differences);
  const next = (term === null ? 0 : Number(term.value)) + 1;
  await store.txn({
    then: [
      { operation: "put", key: termKey, value: String(next) },
      ...(owner === null ? ([{ operation: "put", key: ownerKey, value: JSON.stringify(expected) }] as const) : []),
    ],
  });
  return next;
}

function compareOwner(stored: Entry, expected: Record<string, string>): string[] {
  const owner = JSON.parse(stored.value) as Record<string, unknown>;
  return Object.entries(expected)
    .filter(([name, value]) => owner[name] !== value)
    .map(([name, value]) => `its ${name} is ${String(owner[name])}, but the config has ${value}`);
}

export function createForeignDataError(dataDirectory: string, differences: readonly string[]): ForeignDataError {
  return new ForeignDataError(
    `${dataDirectory} contains the data of a different node: ${differences.join("; ")}. ` +
      "Give this node its own storage.data_dir, or restore the previous names in the config",
  );
}

/** Helpers shared by the formats, which turn per-node files and node lists into one cluster spec. */
import { valueAt } from "../kit/problems.ts";
import type { Draft } from "./draft.ts";

/** Why node IDs and names are dropped. */
export const identityReason = "a spec describes the whole cluster, and nodes are named after the cluster";

/** Why node addresses are dropped. */
export const addressReason = "the target assigns the nodes' addresses";

/** A per-node value at `path` and the option that it maps to. */
interface CommonValue {
  path: readonly string[];
  to: string;
  /** The ruling for the note if the nodes differ. */
  ruling: string;
  write?: (value: unknown) => unknown;
}

/** Imports a value only if it is the same on all `nodes`, because a spec has no per-node values. */
export function importCommonValue(
  draft: Draft,
  nodes: readonly unknown[],
  { path, to, ruling, write = (value) => value }: CommonValue,
): void {
  const values = nodes.map((node) => valueAt(node, path));
  const name = path.join(".");
  const first = values[0];
  if (first !== undefined && values.every((value) => value === first)) {
    const from = nodes.map((_, index) => `nodes[${index}].${name}`);
    draft.rename(`nodes[].${name}`, to, write(first), "the value is the same on every node", from);
  } else if (values.some((value) => value !== undefined)) {
    const reason = "the value differs between nodes, but a spec has one value for all of them";
    draft.note({ kind: "dropped", from: `nodes[].${name}`, reason, ruling });
  }
}

/** Sets `members` to the number of peers plus this node, or to 1 if `enabled` is false. */
export function countPeers(
  draft: Draft,
  path: readonly string[],
  enabled: boolean | undefined,
): { isSingleNode: boolean } {
  const peers = valueAt(draft.source, path);
  const from = path.join(".");
  if (!Array.isArray(peers) || peers.length === 0) return { isSingleNode: true };
  const isSingleNode = enabled === false;
  const reason = isSingleNode
    ? "clustering is disabled, so the peers are not counted"
    : "counted as the peers plus the node itself";
  draft.convert(from, "members", isSingleNode ? 1 : peers.length + 1, { reason, ruling: "import.members" });
  return { isSingleNode };
}

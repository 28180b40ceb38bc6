/**
 * Solo mode: the initial primary accepts writes before the witnesses exist. That is safe because no standby can be promoted
 * until the witnesses have a record, and the primary writes that record only after it has left solo mode.
 *
 * The phase has its own key, because a change of the region's state would reject the writes in flight.
 */
import * as z from "zod";
import type { Store } from "../store/store.ts";
import { putHeartbeat, type VersionedState, writeState } from "./state.ts";

const soloKey = "regions/solo";

const soloSchema = z.object({
  /** `alone`: each read of this key renews the reader's lease. `joining`: only the witnesses renew it. */
  phase: z.enum(["alone", "joining"]),
  /** The first record has the same duration, so that it outlasts every lease from the phase `alone`. */
  lease_ms: z.number(),
});

export type Solo = z.output<typeof soloSchema>;

/** Reads with a quorum. Undefined unless this region is the initial primary and has not seen the witnesses' record yet. */
export async function readSolo(store: Store): Promise<Solo | undefined> {
  const entry = await store.get(soloKey);
  return entry === null ? undefined : soloSchema.parse(JSON.parse(entry.value));
}

/**
 * Makes a region without a history the primary of epoch 1. Revisions are not shifted, so that clients of a cluster that was
 * serving without regions keep their watches and revisions.
 * @throws StateChangedError
 */
export async function startFirstEpoch(store: Store, state: VersionedState, solo: Solo, now: number): Promise<void> {
  const position = { epoch: 1, life: state.life, revision: 0, shift: 0, beat: now };
  await writeState(store, state, { role: "primary", position, as_of_now: true }, [
    putHeartbeat(now),
    { operation: "put", key: soloKey, value: JSON.stringify(solo) },
  ]);
}

/** Does nothing if solo mode has already ended. */
export async function startJoining(store: Store, solo: Solo): Promise<void> {
  await store.txn({
    compare: [{ key: soloKey, target: "createRevision", operator: ">", value: 0 }],
    then: [{ operation: "put", key: soloKey, value: JSON.stringify({ ...solo, phase: "joining" }) }],
  });
}

export async function endSolo(store: Store): Promise<void> {
  await store.txn({ then: [{ operation: "delete", key: soloKey }] });
}

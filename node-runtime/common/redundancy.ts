/** What a member reports about the workload's data outside the Raft log. */
export interface Redundancy {
  /** Copies that this member should hold and does not. Null if it does not know yet, which counts as missing. */
  readonly missingCopies: number | null;
  /** False while the workload cannot complete writes. A full store or a standby region still counts as true. */
  readonly acceptsWrites: boolean;
  /** Why copies are missing or writes fail, for the operator. */
  readonly reason?: string | undefined;
}

/** Parses etcd alarms from a member's status errors. Each alarm belongs to one member, but every member reports all alarms. */

export interface Alarm {
  /** Decimal, as in etcd's responses. 0 if etcd found diverging data but could not identify the faulty member. */
  readonly memberId: string;
  /** `NOSPACE`: the member exceeded its quota. `CORRUPT`: its data differs from that of the other members. */
  readonly kind: "NOSPACE" | "CORRUPT";
}

/** Returns undefined if the status error is not an alarm. */
export function parseAlarm(statusError: string): Alarm | undefined {
  const [, memberId = "0", kind] = /(?:memberID:(\d+)\s+)?alarm:(NOSPACE|CORRUPT)/.exec(statusError) ?? [];
  return kind === undefined ? undefined : { memberId, kind: kind as Alarm["kind"] };
}

/** Returns whether any member has this alarm. Either kind blocks writes on all members. */
export function hasAlarm(statusErrors: readonly string[], kind: Alarm["kind"]): boolean {
  return statusErrors.some((statusError) => parseAlarm(statusError)?.kind === kind);
}

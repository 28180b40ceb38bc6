/** Limits audit log volume: the first few of similar requests get a line each, and the rest are only counted. */

/** The content of a line, for one request or for a group of similar ones. */
export interface AuditRecord {
  /** `ok`, `failed`, or the code of the problem that rejected the request. */
  outcome: string;
  /** The principal's name. Null for unauthenticated requests. */
  holder: string | null;
  credential: string | null;
  /** Null if the count covers several addresses. */
  from: string | null;
  method: string | null;
  /** For counted requests, the route pattern. Null if the count covers several routes. */
  path: string | null;
  status: number;
}

interface Group {
  /** The group's latest record. */
  record: AuditRecord;
  lines: number;
  /** The number of requests that got no line. */
  counted: number;
}

/** Maximum number of distinct groups per period. Further requests are grouped only by outcome and status. */
const maxGroups = 250;

export class AuditLimiter {
  readonly #linesLimit: number;
  readonly #groups = new Map<string, Group>();

  /** @param linesLimit the number of lines that similar requests get per period */
  constructor(linesLimit: number) {
    this.#linesLimit = linesLimit;
  }

  /** Counts a request if its group has used up its lines. Otherwise returns false. */
  count(key: string): boolean {
    const group = this.#groups.get(key);
    if (group === undefined || group.lines < this.#linesLimit) return false;
    group.counted += 1;
    return true;
  }

  /**
   * Adds a request that {@link count} did not count.
   * @returns whether it gets its own line
   */
  add(key: string, record: AuditRecord): boolean {
    const existing = this.#groups.get(key);
    if (existing !== undefined || this.#groups.size < maxGroups) {
      this.#groups.set(key, { record, lines: (existing?.lines ?? 0) + 1, counted: 0 });
      return true;
    }
    const overflowKey = `${record.outcome} ${record.status}`;
    const group = this.#groups.get(overflowKey) ?? {
      record: { ...record, holder: null, credential: null, from: null, method: null, path: null },
      lines: 0,
      counted: 0,
    };
    group.counted += 1;
    this.#groups.set(overflowKey, group);
    return false;
  }

  /**
   * Ends the period.
   * @returns the aggregated records
   */
  end(): (AuditRecord & { count: number })[] {
    const counted = [...this.#groups.values()].filter((group) => group.counted > 0);
    this.#groups.clear();
    return counted.map(({ record, counted: count }) => ({ ...record, count }));
  }
}

/** Records every client call in the format that the checker reads. */
import { createWriteStream, type WriteStream } from "node:fs";
import { once } from "node:events";

/** A key's value as observed by a client. */
export interface ObservedValue {
  value: string;
  /** The key's revision, which a compare-and-set compares. */
  revision: number;
}

export type Operation =
  | { kind: "read"; key: string }
  | { kind: "write"; key: string; value: string }
  /** `expected: null` means that the key must not exist. */
  | { kind: "cas"; key: string; expected: ObservedValue | null; value: string }
  | { kind: "delete"; key: string };

/** `key` is the task type. `task` is the task's priority, which is unique within its type. */
export type QueueOperation =
  | { kind: "claim"; key: string }
  | { kind: "submit" | "status"; key: string; task: number }
  | { kind: "heartbeat" | "complete" | "release"; key: string; task: number; token: number };

/** `failed` certainly had no effect; `unknown` may take effect at any later time, or never. */
export type Outcome =
  | { outcome: "ok"; value?: string; revision?: number; applied?: boolean; task?: number; token?: number }
  | { outcome: "failed" | "unknown"; reason: string };

/** Nanoseconds since the start of the run, on a clock that all clients share. */
export type Timestamp = number;

/** Number of calls by outcome. */
export interface OperationCounts {
  operations: number;
  ok: number;
  failed: number;
  unknown: number;
  /** Counts by reason for the calls that were not ok. */
  reasons: Map<string, number>;
  /** Counts by kind for the calls that were ok, such as `claim` and `claim not applied`. */
  results: Map<string, number>;
}

export function isRead({ kind }: Operation | QueueOperation): boolean {
  return kind === "read" || kind === "status";
}

export class History {
  readonly file: string;
  readonly counts: OperationCounts = {
    operations: 0,
    ok: 0,
    failed: 0,
    unknown: 0,
    reasons: new Map(),
    results: new Map(),
  };
  /** Every key that was written or read. */
  readonly keys = new Set<string>();
  /** Times at which writes were acknowledged, in order. */
  readonly acknowledged: Timestamp[] = [];
  readonly #stream: WriteStream;
  readonly #begin = process.hrtime.bigint();

  constructor(file: string) {
    this.file = file;
    this.#stream = createWriteStream(file);
  }

  now(): Timestamp {
    return Number(process.hrtime.bigint() - this.#begin);
  }

  record(client: number, node: string, call: Timestamp, operation: Operation | QueueOperation, ended: Outcome): void {
    const end = this.now();
    this.keys.add(operation.key);
    this.#count(operation, ended, end);
    const { kind, key } = operation;
    const line = {
      client,
      node,
      kind,
      key,
      ...("value" in operation ? { value: operation.value } : {}),
      ...(operation.kind === "cas" && operation.expected !== null ? { expected: operation.expected.value } : {}),
      ...("task" in operation ? { task: operation.task } : {}),
      ...("token" in operation ? { token: operation.token } : {}),
      call,
      ...(ended.outcome === "unknown" ? {} : { return: end }),
      outcome: ended.outcome,
      ...(ended.outcome === "ok" ? { result: { ...ended, outcome: undefined } } : {}),
    };
    this.#stream.write(`${JSON.stringify(line)}\n`);
  }

  #count(operation: Operation | QueueOperation, ended: Outcome, end: Timestamp): void {
    this.counts.operations += 1;
    this.counts[ended.outcome] += 1;
    if (ended.outcome !== "ok") {
      this.counts.reasons.set(ended.reason, (this.counts.reasons.get(ended.reason) ?? 0) + 1);
      return;
    }
    const result = ended.applied === false ? `${operation.kind} not applied` : operation.kind;
    this.counts.results.set(result, (this.counts.results.get(result) ?? 0) + 1);
    if (!isRead(operation) && ended.applied !== false) this.acknowledged.push(end);
  }

  acknowledgedBetween(from: Timestamp, to: Timestamp): number {
    return this.acknowledged.filter((timestamp) => timestamp >= from && timestamp <= to).length;
  }

  /** The longest time without an acknowledged write, in seconds. */
  longestGap(): number {
    const gaps = this.acknowledged.map((timestamp, index) => timestamp - (this.acknowledged[index - 1] ?? 0));
    return gaps.reduce((longest, gap) => Math.max(longest, gap), 0) / 1e9;
  }

  /** Waits until the file is flushed. */
  async close(): Promise<void> {
    this.#stream.end();
    await once(this.#stream, "close");
  }
}

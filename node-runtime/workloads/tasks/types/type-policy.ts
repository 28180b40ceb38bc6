/** The settings of a task type. A type needs none: it exists as soon as a task has it. Pure. */
import type { Entry } from "../../../store/store.ts";

/** Moves a task to another type instead of starting one more attempt than `maxAttempts`. */
export interface RedrivePolicy {
  readonly type: string;
  readonly maxAttempts: number;
  /** As the client has spelled it. */
  readonly arn?: string;
}

/** The defaults of a type that is used as a message queue. Durations are in milliseconds. */
export interface QueuePolicy {
  readonly createdAt: number;
  readonly modifiedAt: number;
  readonly lease: number;
  readonly delay: number;
  readonly wait: number;
  readonly retention: number;
  readonly maxBytes: number;
  readonly redrive?: RedrivePolicy | undefined;
  readonly contentBasedDeduplication?: true | undefined;
  readonly deduplicationPerGroup?: true | undefined;
  readonly throughputPerGroup?: true | undefined;
  /** The latest purge of a FIFO queue. Deduplication IDs from before it no longer count. */
  readonly purgeId?: string;
  readonly tags: Readonly<Record<string, string>>;
}

/** Durations are in milliseconds. An unset field has the value of the `tasks` options, or no limit. */
export interface TypePolicy extends Partial<Readonly<Record<NumericSetting, number | undefined>>> {
  readonly paused?: true | undefined;
  /** Maximum number of claims in the cluster in each window of `period` milliseconds. */
  readonly rateLimit?: { readonly limit: number; readonly period: number } | undefined;
  readonly deleteOnCompletion?: true | undefined;
  /** The type that gets the tasks whose last attempt has failed. */
  readonly deadLetterQueue?: string | undefined;
  /** Set once another type has named it as its dead-letter queue. Only claims that name this type get its tasks. */
  readonly isDeadLetterQueue?: true | undefined;
  readonly queue?: QueuePolicy | undefined;
  /** The fields that come from the config. */
  readonly declared?: readonly PolicyField[] | undefined;
}

export type PolicyField = keyof TypePolicy;

export type NumericSetting =
  | "concurrency"
  | "maxQueued"
  | "maxQueuedBytes"
  | "maxAttempts"
  | "retryDelay"
  | "retryBackoff"
  | "retryMaxDelay"
  | "finishedRetention"
  | "failedRetention"
  | "maxFinishedTasks"
  | "maxFailedTasks"
  | "maxRetainedBytes";

/** As in SQS. */
export const defaultMaxReceives = 10;

/** A limit in the config is the operator's choice, so it replaces the type's share. A team could set any other itself. */
export function isDeclared({ declared }: TypePolicy, field: PolicyField): boolean {
  return declared?.includes(field) === true;
}

/** Whether the type's pending tasks are not expected to be claimed. */
export function isHeld({ paused, isDeadLetterQueue }: TypePolicy): boolean {
  return paused ?? isDeadLetterQueue ?? false;
}

export function getRedrivePolicy({ queue, deadLetterQueue, maxAttempts }: TypePolicy): RedrivePolicy | undefined {
  if (queue === undefined || deadLetterQueue === undefined) return queue?.redrive;
  return { type: deadLetterQueue, maxAttempts: maxAttempts ?? defaultMaxReceives };
}

export function decodePolicy(entry: Entry | null): TypePolicy {
  if (entry === null) return {};
  const policy = JSON.parse(entry.value) as TypePolicy & { queue?: { isDeadLetterQueue?: true } };
  if (policy.queue?.isDeadLetterQueue === undefined) return policy;
  // Before format 4, only an SQS queue could be a dead-letter queue.
  const { isDeadLetterQueue, ...queue } = policy.queue;
  return { ...policy, isDeadLetterQueue, queue };
}

/** Returns SQS's defaults. */
export function createQueuePolicy(maxBytes: number, now: number): QueuePolicy {
  const defaults = { lease: 30_000, delay: 0, wait: 0, retention: 345_600_000 };
  return { createdAt: now, modifiedAt: now, ...defaults, maxBytes, tags: {} };
}

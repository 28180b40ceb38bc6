/** Metrics of the `tasks` workload. */
import { counter, gauge, histogram } from "../../metrics/definition.ts";

/** Buckets for task wait and run times. */
const taskSeconds = [0.005, 0.025, 0.1, 0.5, 1, 5, 15, 60, 300, 900, 3600, 14_400] as const;

/** All metrics of the workload. Task gauges are cluster-wide; counters are per node. */
export const taskMetrics = {
  tasks: gauge("tasks", "Tasks in the cluster, by status.", ["status"]),
  byType: gauge(
    "tasks_by_type",
    "Tasks in the cluster, by type and status. Types beyond 100 are summed as `(other)`: declared types come first, and then those with the most unfinished tasks.",
    ["type", "status"],
  ),
  oldestPending: gauge(
    "tasks_oldest_pending_seconds",
    "How long the oldest pending task of a type has waited, for the types of tasks_by_type.",
    ["type"],
  ),
  held: gauge("tasks_held", "Pending tasks of paused types and of dead-letter queues."),
  typeHeld: gauge("task_type_held", "1 if a type is paused or a dead-letter queue, for the types of tasks_by_type.", [
    "type",
  ]),
  deadLetters: gauge("tasks_dead_letters", "Unfinished dead letters, by the type that they came from.", ["type"]),
  typeQueueUsage: gauge(
    "task_type_queue_usage_ratio",
    "The waiting tasks and dead letters of a type, as a fraction of its nearest limit or of its share of tasks.max_queued.",
    ["type"],
  ),
  typeBytes: gauge("task_type_bytes", "Estimated size of a type's tasks, by state (unfinished, finished).", [
    "type",
    "state",
  ]),
  typeRejected: counter("task_type_rejected_total", "Submissions rejected with queue-full, by type.", ["type"]),
  typeFailed: counter("task_type_failed_total", "Tasks that failed permanently or became dead letters, by type.", [
    "type",
  ]),
  transitions: counter(
    "task_transitions_total",
    "Actions on tasks, by type. Undeclared types beyond the first 100 that a node has seen are counted as `(other)`.",
    ["type", "action"],
  ),
  missedSlots: counter("task_schedules_missed_total", "Times that a schedule dropped one or more missed slots."),
  queueLimit: gauge("tasks_queue_limit", "Maximum number of queued tasks."),
  maintenance: gauge("tasks_maintenance", "1 if maintenance mode is enabled."),
  logEntries: gauge("operations_log_entries", "Entries in the cluster's operations log."),
  claimsWaiting: gauge("tasks_claims_waiting", "Claim requests on this node that are waiting for a task."),
  submitted: counter("tasks_submitted_total", "Tasks accepted."),
  rejected: counter("tasks_rejected_total", "Submissions rejected, by reason (maintenance, queue-full).", ["reason"]),
  claimed: counter("tasks_claimed_total", "Task claims granted."),
  completed: counter("tasks_completed_total", "Tasks completed."),
  failed: counter(
    "tasks_failed_total",
    "Tasks that failed permanently, by reason (error, claim-expired, deadline-exceeded, result-too-large, dead-letter).",
    ["reason"],
  ),
  attemptsFailed: counter("task_attempts_failed_total", "Attempts that workers reported as failed."),
  expired: counter("tasks_expired_total", "Claims that expired because no heartbeat arrived."),
  cancelled: counter("tasks_cancelled_total", "Tasks cancelled."),
  retried: counter("tasks_retried_total", "Tasks requeued manually."),
  claimConflicts: counter(
    "tasks_claim_conflicts_total",
    "Commits that were repeated because another node had changed the queue.",
  ),
  queueSeconds: histogram(
    "task_queue_wait_seconds",
    "Time that a task waited in the queue before it was claimed.",
    [],
    taskSeconds,
  ),
  runSeconds: histogram(
    "task_run_seconds",
    "Time from a claim to its end, by outcome (complete, fail, release, expire, cancel).",
    ["outcome"],
    taskSeconds,
  ),
} as const;

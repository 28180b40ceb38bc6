/** Metrics of the `tasks` workload. */
import { counter, gauge, histogram } from "../../metrics/definition.ts";

/** Buckets for task wait and run times. */
const taskSeconds = [0.005, 0.025, 0.1, 0.5, 1, 5, 15, 60, 300, 900, 3600, 14_400] as const;

/** All metrics of the workload. Task gauges are cluster-wide; counters are per node. */
export const taskMetrics = {
  tasks: gauge("tasks", "Tasks of the cluster by status.", ["status"]),
  queueLimit: gauge("tasks_queue_limit", "Tasks that may wait at the same time."),
  maintenance: gauge("tasks_maintenance", "1 while maintenance mode is on."),
  logEntries: gauge("operations_log_entries", "Records that the operations log of the cluster keeps."),
  claimsWaiting: gauge("tasks_claims_waiting", "Claim requests on this node that wait for a task."),
  submitted: counter("tasks_submitted_total", "Tasks accepted."),
  rejected: counter("tasks_rejected_total", "Submissions refused, by reason (maintenance, queue-full).", ["reason"]),
  claimed: counter("tasks_claimed_total", "Claims given out."),
  completed: counter("tasks_completed_total", "Tasks completed."),
  failed: counter(
    "tasks_failed_total",
    "Tasks that failed for good, by reason (error, claim-expired, deadline-exceeded).",
    ["reason"],
  ),
  attemptsFailed: counter("task_attempts_failed_total", "Attempts that workers reported as failed."),
  expired: counter("tasks_expired_total", "Claims lost for want of a heartbeat."),
  cancelled: counter("tasks_cancelled_total", "Tasks cancelled."),
  retried: counter("tasks_retried_total", "Tasks queued again by hand."),
  claimConflicts: counter("tasks_claim_conflicts_total", "Claims that another node won."),
  queueSeconds: histogram("task_queue_wait_seconds", "Time from being queued to being claimed.", [], taskSeconds),
  runSeconds: histogram(
    "task_run_seconds",
    "Time from a claim to its end, by outcome (complete, fail, release, expire, cancel).",
    ["outcome"],
    taskSeconds,
  ),
} as const;

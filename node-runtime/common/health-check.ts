/** The result of one health check. */
export interface HealthCheck {
  /** Stable name: `store`, `log`, `queue`, … */
  name: string;
  status: "healthy" | "degraded" | "unhealthy";
  /** A one-sentence explanation if the status is not healthy. With `healthy`, it is a notice for the operator. */
  reason?: string;
  /** Stats, with snake_case keys. */
  details?: Record<string, unknown>;
}

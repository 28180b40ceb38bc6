/** The parts of the API responses that the page reads. */

type Level = "healthy" | "degraded" | "unhealthy";

export interface Ready {
  ready: boolean;
  node_id: string;
  system: string;
  reasons: string[];
  config: {
    checksum: string;
    generation: number;
    last_reload: { ok: boolean; at: string } | null;
  };
  started_at: string;
  version: string;
}

export interface Check {
  name: string;
  status: Level;
  reason?: string;
  details?: Record<string, unknown>;
}

interface Maintenance {
  enabled: boolean;
  since: string | null;
  reason: string | null;
}

/** Specific to the `tasks` workload. Other workloads have different fields or none. */
export interface TasksActivity {
  counts: Record<string, number>;
  queue: { depth: number; limit: number; oldest_pending_seconds: number | null };
  maintenance: Maintenance;
}

export interface Health {
  status: Level;
  reasons: string[];
  uptime_seconds: number;
  phase: string;
  checks: Check[];
  activity: Partial<TasksActivity & VectorsActivity & ArtifactsActivity>;
}

export interface VectorsActivity {
  documents: number;
  index_memory_bytes: number;
  index_memory_limit_bytes: number;
  collection_count: number;
  collections: {
    name: string;
    documents: number;
    dimension: number;
    distance: string;
    embedding_model: string | null;
    size_bytes: number;
    status: string;
  }[];
}

export interface SearchResults {
  mode: string;
  results: { id: string; score: number; content: string | null; metadata: unknown }[];
}

export interface ArtifactsActivity {
  repositories: number;
  blobs: number;
  stored_bytes: number;
  uploads: number;
}

export interface Repository {
  name: string;
  updated_at: string;
}

export interface ArtifactVersion {
  name: string;
  version: number;
  manifest: string;
  media_type: string;
  artifact_type: string | null;
  size: number;
  tags: string[];
  created_at: string;
  created_by: string | null;
  file: { size: number; media_type: string; filename: string | null } | null;
}

export interface Status {
  name: string;
  cluster: string;
  role: string;
  current_leader: string | null;
  term: number;
  commit_index: number;
  engine: string;
  members: { node_id: string; role: string; self: boolean }[];
}

export interface Nodes {
  nodes: {
    self: boolean;
    role: string;
    address: string;
    region: string | null;
    zone: string | null;
    rack: string | null;
    labels: Record<string, string>;
    peer_id: string | null;
  }[];
}

export interface Version {
  version: string;
  node: string;
  sqlite: string;
}

export type Column = (number | null)[];

export interface Load {
  interval_seconds: number;
  window_seconds: number;
  times: string[];
  requests_per_second: Column;
  error_share: Column;
  latency_p50_ms: Column;
  latency_p95_ms: Column;
  commits_per_second: Column;
  cpu_share: Column;
  rss_bytes: Column;
  event_loop_mean_delay_ms: Column;
  event_loop_maximum_delay_ms: Column;
  tasks: Record<string, Column> | null;
}

export interface Task {
  id: string;
  type: string;
  status: string;
  priority: number;
  submitted_at: string;
  attempts: number;
  max_attempts: number;
  claim: { worker_id: string } | null;
  error: { reason: string; message: string } | null;
}

export interface Tasks {
  tasks: Task[];
}

export interface Operations {
  operations: {
    revision: number;
    position: number;
    at: string;
    actor: string;
    action: string;
    task_id: string | null;
    type: string | null;
    from: string | null;
    to: string | null;
    reason: string | null;
  }[];
}

export interface Config {
  config: Record<string, unknown>;
  checksum: string;
  generation: number;
  file: string | string[] | null;
  last_reload: { ok: boolean; at: string; error?: string } | null;
}

/** A model server of the `inference` workload, as this node sees it. */
export interface Backend {
  id: string;
  node_id: string;
  name: string;
  url: string;
  api: "ollama" | "openai";
  tier: number;
  via: "direct" | "node";
  version: string | null;
  healthy: boolean;
  reason: string | null;
  draining: boolean;
  breaker: "closed" | "open" | "half-open";
  /** The share of its weight that it gets while it warms up after a recovery. */
  warmth: number;
  in_flight: number;
  load: number;
  max_concurrent: number;
  latency_ms: number | null;
  models: {
    name: string;
    digest: string;
    size: number;
    loaded: { size_vram: number; expires_at: string } | null;
  }[];
  local: boolean;
}

export interface Backends {
  backends: Backend[];
}

export interface Model {
  name: string;
  /** The digest of the newest copy. */
  digest: string;
  size: number;
  copies: { backend: string; node_id: string; loaded: boolean; digest: string }[];
  wanted_copies: number;
}

export interface Models {
  models: Model[];
}

/** Statistics of this node for the last minute. Null if there was nothing to measure. */
export interface InferenceStats {
  queued: number;
  in_flight: number;
  requests_per_second: number;
  tokens_per_second: number;
  time_to_first_token_ms: { p50: number | null; p95: number | null };
  overhead_ms: { p50: number | null; p99: number | null };
  retries: number;
  cut_streams: number;
}

/** The replication progress of each member. */
export interface Replication {
  leader: string | null;
  term: number;
  members: {
    node_id: string;
    role: string;
    state: "in-sync" | "catching-up" | "unreachable" | "joining";
    lag_entries: number | null;
    revision: number | null;
    size_bytes: number | null;
  }[];
}

export interface Conditions {
  answered_by: string;
  findings: { condition: string; node: string | null; confidence: number; evidence: string[]; since: string }[];
  backups: { last_success: string | null; covered_until: string | null; last_verified: string | null } | null;
}

export interface Integrity {
  status: "consistent" | "divergent" | "unknown";
  reason: string | null;
  checked_at: string;
  revision: number | null;
  members: { node_id: string; state: string; hash: string | null }[];
}

export interface ClusterEvents {
  events: ({ sequence: number; type: string; at: string } & Record<string, unknown>)[];
}

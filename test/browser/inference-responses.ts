/** API responses for a fake fleet of model servers of any size. */
import type { Backend, InferenceStats, Model } from "../../node-runtime/status-page/workloads/responses.ts";
import type { StubResponses } from "./stub-node.ts";

const families = [
  "llama3.2",
  "qwen2.5-coder",
  "gemma3",
  "mistral-small",
  "deepseek-r1",
  "phi4",
  "all-minilm",
  "granite3.3",
];
const sizes = ["1b", "3b", "8b", "14b", "32b"];
const gibibyte = 1024 ** 3;

/** Deterministic. */
function fakeDigest(text: string): string {
  return Buffer.from(text).toString("hex").padEnd(64, "0").slice(0, 64);
}

/** Returns model names: `llama3.2:1b`, `qwen2.5-coder:1b`, … */
function modelNames(count: number): string[] {
  return Array.from({ length: count }, (_, index) => {
    const family = families[index % families.length] ?? "";
    return `${family}:${sizes[Math.floor(index / families.length) % sizes.length] ?? ""}`;
  });
}

/** Creates model servers and models. Each model is on two servers, and some copies are loaded. */
export function createFleet(nodes: number, models: number): { backends: Backend[]; models: Model[] } {
  const ids = Array.from({ length: nodes }, (_, index) => `ollamamax-dev-${index + 1}/local`);
  const listed = modelNames(models).map((name, index): Model => {
    const wanted = Math.min(2, nodes);
    const holders = ids.filter((_id, position) => (position - index * 3 + nodes * models) % nodes < wanted);
    return {
      name,
      digest: fakeDigest(name),
      size: Math.round((0.3 + ((index * 7) % 13)) * gibibyte),
      details: {},
      wanted_copies: wanted,
      copies: holders.map((id, position) => ({
        backend: id,
        node_id: id.split("/")[0] ?? "",
        loaded: (index + position) % 3 === 0,
        digest: fakeDigest(name),
      })),
    };
  });
  const backends = ids.map((id, position): Backend => {
    const own = listed.flatMap(({ name, digest, size, copies }) =>
      copies.filter(({ backend }) => backend === id).map(({ loaded }) => ({ name, digest, size, loaded })),
    );
    return {
      id,
      node_id: id.split("/")[0] ?? "",
      name: "local",
      url: "http://127.0.0.1:11434",
      api: "ollama",
      tier: 1,
      weight: 1,
      via: "node",
      version: "0.9.6",
      healthy: true,
      reason: null,
      draining: false,
      breaker: "closed",
      warmth: 1,
      in_flight: position % 2,
      load: position % 5,
      max_concurrent: 4,
      latency_ms: 32.4 + position * 11,
      models: own.map(({ loaded, ...rest }) => ({
        ...rest,
        loaded: loaded ? { size_vram: Math.round(rest.size * 1.2), expires_at: "2026-01-01T00:00:00Z" } : null,
      })),
      local: position === 0,
    };
  });
  return { backends, models: listed };
}

export const busy: InferenceStats = {
  queued: 3,
  in_flight: 11,
  requests_per_second: 42.7,
  tokens_per_second: 1_873,
  time_to_first_token_ms: { p50: 87.3, p95: 1_240 },
  overhead_ms: { p50: 0.31, p99: 1.92 },
  retries: 2,
  cut_streams: 0,
};

export const idle: InferenceStats = {
  queued: 0,
  in_flight: 0,
  requests_per_second: 0,
  tokens_per_second: 0,
  time_to_first_token_ms: { p50: null, p95: null },
  overhead_ms: { p50: null, p99: null },
  retries: 0,
  cut_streams: 0,
};

/** Returns all responses that the page requests from an ollamamax node. */
export function createResponses(
  { backends, models }: { backends: readonly Backend[]; models: readonly Model[] },
  stats: InferenceStats,
): StubResponses {
  const id = "ollamamax-dev-1";
  const times = Array.from({ length: 30 }, (_, index) => new Date(Date.now() - (30 - index) * 5_000).toISOString());
  const column = (of: (index: number) => number) => times.map((_time, index) => of(index));
  const ok = (body: unknown) => ({ status: 200, body });
  return {
    "/api/v1/ready": ok({
      ready: true,
      node_id: id,
      system: "ollamamax",
      reasons: [],
      config: { checksum: "c".repeat(64), generation: 1, last_reload: null },
      started_at: "2026-01-01T00:00:00Z",
      version: "0.1.0",
    }),
    "/api/v1/health/detailed": ok({
      status: "healthy",
      reasons: [],
      uptime_seconds: 4_321,
      phase: "ready",
      checks: [{ name: "store", status: "healthy", details: { commit_p99_ms: 3.2 } }],
      activity: {},
    }),
    "/api/v1/load": ok({
      interval_seconds: 5,
      window_seconds: 900,
      times,
      requests_per_second: column((index) => 40 + 8 * Math.sin(index / 3)),
      error_share: column(() => 0),
      latency_p50_ms: column((index) => 20 + index),
      latency_p95_ms: column((index) => 50 + 2 * index),
      commits_per_second: column(() => 0.2),
      cpu_share: column((index) => 0.2 + 0.05 * Math.sin(index)),
      rss_bytes: column(() => 96 * 1024 ** 2),
      event_loop_mean_delay_ms: column(() => 0.4),
      event_loop_maximum_delay_ms: column((index) => 3 + (index % 4)),
      tasks: null,
    }),
    "/api/status": ok({
      name: id,
      cluster: "ollamamax-dev",
      role: "leader",
      current_leader: id,
      term: 3,
      commit_index: 812,
      engine: "etcd",
      members: [{ node_id: id, role: "leader", self: true }],
    }),
    "/api/v1/nodes": ok({
      nodes: [
        {
          self: true,
          role: "member",
          address: "127.0.0.1:8080",
          region: null,
          zone: null,
          rack: null,
          labels: {},
          peer_id: null,
        },
      ],
    }),
    "/api/v1/cluster/replication": ok({ leader: id, term: 3, members: [] }),
    "/api/v1/cluster/conditions": ok({ answered_by: id, findings: [], backups: null }),
    "/api/v1/cluster/events": ok({ events: [] }),
    "/api/v1/cluster/integrity": ok({
      status: "unknown",
      reason: "fewer than two members could be compared",
      checked_at: times.at(-1),
      revision: null,
      members: [],
    }),
    "/api/v1/version": ok({ version: "0.1.0", node: "24.21.0", sqlite: "3.50.0" }),
    "/api/v1/config": ok({ config: { system: "ollamamax" }, checksum: "c".repeat(64), generation: 1, file: null }),
    "/api/v1/inference/backends": ok({ backends }),
    "/api/v1/inference/models": ok({ models }),
    "/api/v1/inference/stats": ok(stats),
  };
}

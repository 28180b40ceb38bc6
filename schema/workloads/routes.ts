/** Metadata about a workload's HTTP routes, for the load balancer, the SLOs and the API documents. */
import type { ClusterSpec } from "../cluster-spec.ts";

/** Requests that hold a connection for long. Each pool has a limit of the same name in `load_balancer.connections`. */
export type LongLivedPool = "longPolls" | "streams" | "transfers";

/** Marks a 200 response that replaces an error, and has its status and code. Metrics and logs record that status. */
export const suppressedErrorHeader = "x-quorumkit-suppressed-error";

/** How the load balancer proxies one class of requests. */
export interface RouteClass {
  /** The `kind` label in the load balancer's metrics and access log. */
  kind: string;
  /** Whether requests go to the leader or to any ready node. */
  upstream: "leader" | "any";
  /**
   * When a request is retried on another node. `unsent`: only after a connection error or timeout; every response is final.
   * `idempotent`: also after a 502, 503 or 504, even for a conditional PUT or DELETE. A POST or PATCH is never sent twice.
   * `never`: not even after a connection error. Only this keeps nginx from resending a small PUT whose connection broke.
   * `always`: even a POST, after a broken connection or a 503, however long it has run.
   */
  retry: "never" | "unsent" | "idempotent" | "always";
  /** Replaces the load balancer's own 429, 502, 503 and 504 responses, with status 200 and after a pause. The body is JSON. */
  fallback?: { contentType: string; body: object };
  /** Default: the class shares the capacity of short requests. */
  pool?: LongLivedPool;
  /** By default, excess requests get 429. With either value, `connections.per_client` and `per_node` do not apply. */
  rateLimit?: "exempt" | "delayed";
  /** Which directions are not buffered. Streams are left out of the load balancer's latency histogram. */
  streaming?: "response" | "both";
  /** Whether responses are large enough to pay for a larger buffer. It needs `pool` and `streaming`. */
  largeResponses?: true;
  /** The idle timeout while sending or reading. Default: `load_balancer.timeouts.send` and `read`. */
  timeout?: (spec: ClusterSpec) => string;
  /** Replaces `load_balancer.max_body_size`. */
  maxBody?: {
    size: (spec: ClusterSpec) => string;
    /** A regular expression for the start of the path: nginx checks Content-Length before it has chosen a class. */
    path: string;
    /** How a 413 response names the limit. Omitted for the size 0, which means no limit. */
    description?: string;
  };
}

/** Route classes, and the requests that belong to them. */
export interface RouteTable {
  /** By name: lowercase letters, and not the name of a built-in route of the load balancer such as `read` or `write`. */
  classes: Readonly<Record<string, RouteClass>>;
  /**
   * The first match wins. `path` is a regular expression for the start of the path. Without `methods`, all match.
   * The class may also be `search`, the load balancer's route with its own rate limit and cache.
   */
  matches: readonly {
    methods?: readonly ("GET" | "HEAD" | "POST" | "PUT" | "PATCH" | "DELETE")[];
    path: string;
    class: string;
  }[];
  /**
   * For a protocol that names the operation of a POST request in a header. It applies to requests that would otherwise be
   * ordinary writes. `url` is a regular expression for the whole raw URL, and `value` for the start of the header.
   */
  operations?: { url: string; header: string; matches: readonly { value: string; class: string }[] };
}

/** The HTTP routes of a workload. By default, reads go to any node and writes to the leader. */
export interface WorkloadRoutes {
  /** Requests that need something other than the default. Admin paths take precedence. */
  table?: RouteTable;
  /** Applies on every system, after `table` and the rules for reads. A class in `table` replaces one of the same name. */
  globalTable?: RouteTable;
  /**
   * Adds an `error` field with the detail to the load balancer's error responses. Under `path`, it is wrapped in `open` and
   * `close`.
   */
  errorField?: { path: string; open: string; close: string };
  /** Under `path`, the load balancer's error responses are this JSON document instead of a problem document. */
  errorDocument?: { path: string; format: (status: number, detail: string) => object };
  /** Replaces the body of the load balancer's 429 response. `value` is a regular expression for the start of the header. */
  rateLimitError?: { header: string; value: string; document: object };
  /** Regular expressions for routes that the latency SLO ignores, because the client or an engine decides how long they take. */
  untimed?: readonly string[];
  /** Regular expressions for routes by which nodes forward requests. SLOs count a request only where it arrived. */
  forwarded?: readonly string[];
  /** The name of its OpenAPI document in docs/. */
  openApiFile?: string;
}

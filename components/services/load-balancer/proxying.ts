/** Directives for proxying a request to a node. */
import { parseDuration, type ClusterSpec } from "@quorumkit/schema";
import type { Upstream } from "./pools.ts";
import type { BalancedNode, BalancerLayout } from "./topology.ts";
import { milliseconds, quotePath } from "./syntax.ts";
import { traceHeaders } from "./tracing.ts";

type Spec = Pick<ClusterSpec, "loadBalancer">;

export function proxyPass(upstream: Upstream, nodes: readonly BalancedNode[]): string {
  return `proxy_pass ${nodes.some(({ secure }) => secure) ? "https" : "http"}://${upstream};`;
}

/** Returns the directives of the http block that apply to every request. */
export function proxyDefaults(spec: ClusterSpec, nodes: readonly BalancedNode[], layout: BalancerLayout): string[] {
  const { timeouts, requestBuffering } = spec.loadBalancer;
  return [
    "proxy_http_version 1.1;",
    ...requestHeaders(spec),
    `proxy_connect_timeout ${milliseconds(timeouts.connect)};`,
    `proxy_send_timeout ${milliseconds(timeouts.send)};`,
    `proxy_read_timeout ${milliseconds(timeouts.read)};`,
    `proxy_request_buffering ${requestBuffering ? "on" : "off"};`,
    "client_body_buffer_size 128k;",
    "proxy_buffer_size 16k;",
    "proxy_buffers 16 16k;",
    "proxy_busy_buffers_size 64k;",
    // Larger responses apply backpressure to the node instead of spilling to the container's scarce disk.
    "proxy_max_temp_file_size 0;",
    "proxy_redirect off;",
    ...(nodes.some(({ secure }) => secure) ? nodeTls(layout) : []),
  ];
}

/** Each response holds one buffer of this size while it streams. */
export const largeBufferKibibytes = 256;

/** nginx uses only the first of these without buffering, but it checks that the others fit. */
export const largeBuffers = [
  `proxy_buffer_size ${largeBufferKibibytes}k;`,
  `proxy_buffers 4 ${largeBufferKibibytes}k;`,
  `proxy_busy_buffers_size ${largeBufferKibibytes}k;`,
];

/**
 * Returns the headers sent to the node. The load balancer is the outermost proxy, so it overwrites a client's forwarding
 * headers to prevent address spoofing. A location that sets its own headers must repeat these.
 */
export function requestHeaders(spec: Pick<ClusterSpec, "monitoring">): string[] {
  return [
    "proxy_set_header Host $host;",
    "proxy_set_header X-Real-IP $remote_addr;",
    "proxy_set_header X-Forwarded-For $remote_addr;",
    "proxy_set_header X-Forwarded-Proto $scheme;",
    "proxy_set_header X-Forwarded-Host $host;",
    "proxy_set_header X-Forwarded-Port $server_port;",
    // The address as the client has spelled it, for URLs in the response to that client.
    "proxy_set_header X-Quorumkit-Origin $client_scheme://$http_host;",
    `proxy_set_header Forwarded "";`,
    "proxy_set_header X-Request-Id $answer_request_id;",
    ...traceHeaders(spec),
    // Keeps the upstream connection alive.
    `proxy_set_header Connection "";`,
  ];
}

/** Returns the headers added to every response. They replace the node's headers of the same name. */
export function responseHeaders({ loadBalancer }: Spec): string[] {
  return [
    "add_header X-Request-Id $answer_request_id always;",
    ...(loadBalancer.securityHeaders
      ? ["add_header X-Frame-Options DENY always;", "add_header X-Content-Type-Options nosniff always;"]
      : []),
  ];
}

/** Like {@link responseHeaders} for a proxied response: it also hides the node's headers of the same names. */
export function proxiedHeaders(spec: Spec): string[] {
  const security = ["proxy_hide_header X-Frame-Options;", "proxy_hide_header X-Content-Type-Options;"];
  return [
    "proxy_hide_header X-Request-Id;",
    ...(spec.loadBalancer.securityHeaders ? security : []),
    ...responseHeaders(spec),
  ];
}

/** Retries a read on another node after any failure, including a 502, 503 or 504 response. */
export function retryReads({ loadBalancer: { timeouts } }: Spec): string[] {
  const limit = parseDuration(timeouts.connect) + parseDuration(timeouts.read);
  return [
    "proxy_next_upstream error timeout http_502 http_503 http_504;",
    `proxy_next_upstream_timeout ${Math.round(limit)}ms;`,
  ];
}

/**
 * Retries POST and PATCH on another node only if nothing was sent yet. That is nginx's default without `non_idempotent`,
 * which is never set here.
 *
 * Unconditional PUT and DELETE are idempotent and are retried as HTTP allows (RFC 9110, 9.2.2), even if the node reports
 * `outcome: unknown`. A DELETE that is applied twice returns 404.
 *
 * An attempt that was delayed in the network can still be applied after its retry and overwrite another client's write. To
 * prevent that, a client sends If-Match or compare_revision; such requests are never retried.
 *
 * The time limit allows a second wait for a connection, but not for a response.
 */
export function retryWrites(spec: Spec): string[] {
  return ["proxy_next_upstream error timeout http_502 http_503 http_504;", connectRetryTimeout(spec)];
}

function connectRetryTimeout({ loadBalancer: { timeouts } }: Spec): string {
  const { connect, read, send } = timeouts;
  const limit = Math.min(parseDuration(connect) + 1_000, parseDuration(read), parseDuration(send));
  return `proxy_next_upstream_timeout ${Math.max(1, Math.round(limit))}ms;`;
}

/**
 * Retries on another node only if the connection failed; every response is passed through. nginx also retries an idempotent
 * request if its connection broke, which is harmless.
 */
export function retryUnsent(spec: Spec): string[] {
  return ["proxy_next_upstream error timeout;", connectRetryTimeout(spec)];
}

/**
 * A conditional write must not be retried: its own first change would fail the condition, and the client would see a false
 * conflict. nginx would retry PUT and DELETE, so retries are off. `@unsent` tries another node only if no bytes were sent.
 */
export const neverRetry = "proxy_next_upstream off;";

function nodeTls(layout: BalancerLayout): string[] {
  const { nodeAuthority: nodeCa } = layout;
  return [
    "proxy_ssl_protocols TLSv1.2 TLSv1.3;",
    "proxy_ssl_session_reuse on;",
    ...(nodeCa === undefined
      ? ["proxy_ssl_verify off;"]
      : [
          "proxy_ssl_verify on;",
          "proxy_ssl_verify_depth 4;",
          `proxy_ssl_trusted_certificate ${quotePath("the nodes' authority", nodeCa.file)};`,
          "proxy_ssl_server_name on;",
          `proxy_ssl_name ${nodeCa.name};`,
        ]),
  ];
}

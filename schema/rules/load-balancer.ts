/** Validation rules for the load balancer. */
import type { ClusterSpec } from "../cluster-spec.ts";
import { parseDuration } from "../kit/duration.ts";
import { type Rule, violationIf } from "./rule.ts";

const base = "loadBalancer";

export const loadBalancerRules: readonly Rule<ClusterSpec>[] = [
  {
    id: "load-balancer-tls-needs-certificate",
    severity: "error",
    description: "A load balancer has a certificate with its key, or neither: then the kit issues one where TLS is on.",
    reads: [`${base}.tls`],
    check: ({ loadBalancer: { tls } }) =>
      (["certFile", "keyFile"] as const)
        .filter((file) => tls.enabled && tls[file] === undefined && (tls.certFile ?? tls.keyFile) !== undefined)
        .map((file) => ({
          path: `${base}.tls.${file}`,
          message: "a certificate and its key are given together",
          want: "the path of a PEM file, or neither: then the kit issues a certificate",
        })),
    counterexample: { load_balancer: { tls: { enabled: true, cert_file: "/etc/nginx/ssl/server.crt" } } },
  },
  {
    id: "load-balancer-ports-differ",
    severity: "error",
    description: "HTTP and HTTPS have a port each.",
    reads: [`${base}.httpPort`, `${base}.httpsPort`],
    check: ({ loadBalancer: { httpPort, httpsPort } }) =>
      violationIf(httpPort === httpsPort, {
        path: `${base}.httpsPort`,
        message: "http_port and https_port are the same",
        want: "two different ports",
      }),
    counterexample: { load_balancer: { https_port: 80 } },
  },
  {
    id: "health-check-timeout-within-interval",
    severity: "error",
    description: "A health check is over before the next one starts.",
    reads: [`${base}.healthCheck`],
    check: ({ loadBalancer: { healthCheck } }) =>
      violationIf(parseDuration(healthCheck.timeout) > parseDuration(healthCheck.interval), {
        path: `${base}.healthCheck.timeout`,
        message: "timeout must be at most interval",
        want: `at most the ${healthCheck.interval} of load_balancer.health_check.interval`,
      }),
    counterexample: { load_balancer: { health_check: { timeout: "2s" } } },
  },
  {
    id: "adaptive-strategies-differ",
    severity: "warning",
    description: "The adaptive strategy falls back to another strategy.",
    reads: [`${base}.adaptive`],
    check: ({ loadBalancer: { adaptive } }) =>
      violationIf(adaptive.primary === adaptive.fallback, {
        path: `${base}.adaptive.fallback`,
        message: "fallback is the same as primary, so it changes nothing",
        want: "another strategy",
      }),
    counterexample: { target: { kind: "compose" }, load_balancer: { adaptive: { primary: "least_connections" } } },
  },
  {
    id: "search-cache-outlives-answers",
    severity: "warning",
    description: "An answer isn't dropped from the cache before its time.",
    reads: [`${base}.cache`],
    check: ({ loadBalancer: { cache } }) =>
      violationIf(parseDuration(cache.inactive) < parseDuration(cache.ttl), {
        path: `${base}.cache.inactive`,
        message: "inactive should be at least ttl, or answers are dropped before their time",
        want: `at least the ${cache.ttl} of load_balancer.cache.ttl`,
      }),
    counterexample: { load_balancer: { cache: { inactive: "1m" } } },
  },
  {
    id: "admin-password-needs-tls",
    severity: "warning",
    description: "Passwords of basic auth go over TLS.",
    reads: [`${base}.access.adminPasswordFile`, `${base}.tls.enabled`],
    check: ({ loadBalancer: { access, tls } }) =>
      violationIf(access.adminPasswordFile !== undefined && !tls.enabled, {
        path: `${base}.access.adminPasswordFile`,
        message: "without TLS the admin password can be read on the way",
        want: "load_balancer.tls.enabled: true",
      }),
    counterexample: { load_balancer: { access: { admin_password_file: "/etc/nginx/.htpasswd" } } },
  },
];

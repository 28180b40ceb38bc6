/** Validation rules for the load balancer. */
import type { ClusterSpec } from "../cluster-spec.ts";
import { parseDuration } from "../kit/duration.ts";
import { type Rule, violationIf } from "./rule.ts";

const base = "loadBalancer";

export const loadBalancerRules: readonly Rule<ClusterSpec>[] = [
  {
    id: "load-balancer-tls-needs-certificate",
    severity: "error",
    description:
      "The load balancer's cert_file and key_file must be set together. If TLS is enabled and neither is set, quorumkit issues a certificate.",
    reads: [`${base}.tls`],
    check: ({ loadBalancer: { tls } }) =>
      (["certFile", "keyFile"] as const)
        .filter((file) => tls.enabled && tls[file] === undefined && (tls.certFile ?? tls.keyFile) !== undefined)
        .map((file) => ({
          path: `${base}.tls.${file}`,
          message: "cert_file and key_file must be set together",
          want: "the path of a PEM file, or neither option so that quorumkit issues a certificate",
        })),
    counterexample: { load_balancer: { tls: { enabled: true, cert_file: "/etc/nginx/ssl/server.crt" } } },
  },
  {
    id: "load-balancer-ports-differ",
    severity: "error",
    description: "The load balancer's http_port and https_port must differ.",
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
    description: "The health check timeout must not exceed the health check interval.",
    reads: [`${base}.healthCheck`],
    check: ({ loadBalancer: { healthCheck } }) =>
      violationIf(parseDuration(healthCheck.timeout) > parseDuration(healthCheck.interval), {
        path: `${base}.healthCheck.timeout`,
        message: "timeout must be at most interval",
        want: `at most ${healthCheck.interval} (load_balancer.health_check.interval)`,
      }),
    counterexample: { load_balancer: { health_check: { timeout: "2s" } } },
  },
  {
    id: "adaptive-strategies-differ",
    severity: "warning",
    description: "The fallback of the adaptive strategy should differ from its primary strategy.",
    reads: [`${base}.adaptive`],
    check: ({ loadBalancer: { adaptive } }) =>
      violationIf(adaptive.primary === adaptive.fallback, {
        path: `${base}.adaptive.fallback`,
        message: "fallback is the same as primary, so it has no effect",
        want: "a different strategy",
      }),
    counterexample: { target: { kind: "compose" }, load_balancer: { adaptive: { primary: "least_connections" } } },
  },
  {
    id: "search-cache-outlives-answers",
    severity: "warning",
    description: "The search cache's inactive should be at least its ttl, or responses are evicted before they expire.",
    reads: [`${base}.cache`],
    check: ({ loadBalancer: { cache } }) =>
      violationIf(parseDuration(cache.inactive) < parseDuration(cache.ttl), {
        path: `${base}.cache.inactive`,
        message: "inactive should be at least ttl, or responses are evicted before they expire",
        want: `at least ${cache.ttl} (load_balancer.cache.ttl)`,
      }),
    counterexample: { load_balancer: { cache: { inactive: "1m" } } },
  },
  {
    id: "admin-password-needs-tls",
    severity: "warning",
    description: "Basic authentication should be used only with TLS.",
    reads: [`${base}.access.adminPasswordFile`, `${base}.tls.enabled`],
    check: ({ loadBalancer: { access, tls } }) =>
      violationIf(access.adminPasswordFile !== undefined && !tls.enabled, {
        path: `${base}.access.adminPasswordFile`,
        message: "without TLS, the admin password is sent in plain text",
        want: "load_balancer.tls.enabled: true",
      }),
    counterexample: { load_balancer: { access: { admin_password_file: "/etc/nginx/.htpasswd" } } },
  },
];

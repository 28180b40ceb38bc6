/** Validation rules for an API that other hosts can reach. */
import type { ClusterSpec } from "../cluster-spec.ts";
import { isLoopback } from "../concerns/loopback.ts";
import type { NodeConfig } from "../node-config.ts";
import { clientTlsOf, secureDefaults, getNetworkExposure } from "../reach.ts";
import { type Rule, violationIf } from "./rule.ts";
import { hasCredential } from "./security.ts";

/** A node config has its listen address, but reveals a proxy in front of it only if it declares one. */
type Scope = Pick<NodeConfig, "api" | "security"> & Partial<Pick<ClusterSpec, "target" | "loadBalancer">>;

const reads = ["api", "target", "loadBalancer.enabled", "loadBalancer.serviceType", "security"];

/** Returns the option that enables client TLS, if TLS should be on but is off. */
function missingTls({ api, target, loadBalancer }: Scope): "api.tls.enabled" | "loadBalancer.tls.enabled" | undefined {
  if (target === undefined || loadBalancer === undefined) {
    return isLoopback(api.host) || api.tls.enabled || api.trustedProxies.length > 0 ? undefined : "api.tls.enabled";
  }
  const spec = { api, target, loadBalancer };
  const section = clientTlsOf(spec);
  return section in secureDefaults(spec) && !spec[section].tls.enabled ? `${section}.tls.enabled` : undefined;
}

function isExposed({ api, target, loadBalancer }: Scope): boolean {
  return target === undefined || loadBalancer === undefined
    ? !isLoopback(api.host)
    : getNetworkExposure({ api, target, loadBalancer }) !== "machine";
}

export const exposureRules: readonly Rule<Scope>[] = [
  {
    id: "reachable-api-needs-authentication",
    severity: "warning",
    description: "An API that other hosts can reach should require authentication.",
    reads,
    check: (scope) =>
      violationIf(isExposed(scope) && !scope.security.auth.enabled, {
        path: "security.auth.enabled",
        message:
          "any client that can reach the API can read and write all data" +
          (scope.target === undefined && !hasCredential(scope.security) ? "; its admin paths are closed" : ""),
        want: "true, or an API that listens only on localhost",
      }),
    counterexample: { api: { host: "0.0.0.0" }, security: { auth: { enabled: false } } },
  },
  {
    id: "reachable-api-needs-tls",
    severity: "warning",
    description: "Clients on other hosts should use TLS, either to the API or to a proxy in front of it.",
    reads: [...reads, "loadBalancer.tls.enabled"],
    check: (scope) => {
      const path = missingTls(scope);
      const message = "credentials and data are sent to the API unencrypted";
      return path === undefined ? [] : [{ path, message, want: "true, or an API that listens only on localhost" }];
    },
    counterexample: { api: { host: "0.0.0.0", tls: { enabled: false } } },
  },
];

/** Only for node configs, because a cluster gets a generated admin token if it has none. */
export const nodeExposureRules: readonly Rule<NodeConfig>[] = [
  {
    id: "authentication-needs-a-credential",
    severity: "error",
    description: "If authentication is enabled, at least one credential must be configured.",
    reads: ["security"],
    check: ({ security: value }) =>
      violationIf(value.auth.enabled && !hasCredential(value), {
        path: "security.auth.enabled",
        message: "authentication is enabled, but no credential is configured",
        want: "a jwt or oauth2 provider, an API key or an admin token; or false",
      }),
    counterexample: { security: { auth: { enabled: true } } },
  },
];

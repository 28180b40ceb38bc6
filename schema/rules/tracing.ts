/** Validation rules for tracing. */
import type { ClusterSpec } from "../cluster-spec.ts";
import { isLoopback } from "../concerns/loopback.ts";
import { serviceTargets } from "../kit/option.ts";
import { type Rule, violationIf } from "./rule.ts";

export const tracingRules: readonly Rule<ClusterSpec>[] = [
  {
    id: "trace-collector-is-reachable",
    severity: "warning",
    description: "In containers, the tracing endpoint is not a loopback address.",
    reads: ["monitoring.tracing.enabled", "monitoring.tracing.endpoint", "target.kind"],
    check: ({ monitoring: { tracing }, target }) =>
      violationIf(
        tracing.enabled &&
          serviceTargets.some((kind) => kind === target.kind) &&
          isLoopback(URL.parse(tracing.endpoint)?.hostname ?? ""),
        {
          path: "monitoring.tracing.endpoint",
          message: `${tracing.endpoint} is each container's own address, so spans are lost unless a collector runs as a sidecar`,
          want: "the URL of a collector that the containers can reach, for example http://jaeger:4318",
        },
      ),
    counterexample: { target: { kind: "compose" }, monitoring: { tracing: { enabled: true } } },
  },
];

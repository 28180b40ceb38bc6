/** Validation rules for the monitoring services and tracing. */
import type { ClusterSpec } from "../cluster-spec.ts";
import { isLoopback } from "../concerns/loopback.ts";
import { serviceTargets } from "../kit/option.ts";
import { type Rule, violationIf } from "./rule.ts";

const receivers = "observability.alertmanager.receivers";

export const observabilityRules: readonly Rule<ClusterSpec>[] = [
  {
    id: "receiver-has-its-destination",
    severity: "error",
    description: "A webhook or slack receiver requires url, and a pagerduty receiver requires key.",
    reads: [receivers],
    check: ({ observability: { alertmanager } }) =>
      alertmanager.receivers.flatMap((receiver, index) => {
        const needed = receiver.type === "pagerduty" ? "key" : "url";
        if (receiver[needed] !== undefined) return [];
        const message = `receiver ${receiver.name} is of type ${receiver.type} and has no ${needed}`;
        return [{ path: `${receivers}[${index}].${needed}`, message, want: `a ${needed}` }];
      }),
    counterexample: { observability: { alertmanager: { receivers: [{ name: "on-call" }] } } },
  },
  {
    id: "receiver-names-differ",
    severity: "error",
    description: "Receiver names must be unique.",
    reads: [receivers],
    check: ({ observability: { alertmanager } }) =>
      alertmanager.receivers.flatMap(({ name }, index) => {
        const first = alertmanager.receivers.findIndex((other) => other.name === name);
        if (first === index) return [];
        const message = `receivers ${first + 1} and ${index + 1} are both named ${name}`;
        return [{ path: `${receivers}[${index}].name`, message, want: "a unique name" }];
      }),
    counterexample: {
      observability: {
        alertmanager: {
          receivers: [
            { name: "on-call", url: "https://example.com/a" },
            { name: "on-call", url: "https://example.com/b" },
          ],
        },
      },
    },
  },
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

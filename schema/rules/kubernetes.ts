/** Validation rules for the Kubernetes target. */
import type { ClusterSpec } from "../cluster-spec.ts";
import { leastStopSeconds, stopPhasesSeconds } from "../concerns/kubernetes.ts";
import { formatDuration, parseDuration } from "../kit/duration.ts";
import { clientTlsOf } from "../reach.ts";
import { type Rule, violationIf } from "./rule.ts";

const base = "target.kubernetes";

export const kubernetesRules: readonly Rule<ClusterSpec>[] = [
  {
    id: "kubernetes-stop-fits",
    severity: "warning",
    description:
      "On Kubernetes stop_timeout has room for the last requests, api.drain_timeout and the stop of the node after that.",
    reads: ["target.kind", `${base}.stopTimeout`, "api.drainTimeout"],
    check: ({ api, target: { kind, kubernetes } }) => {
      const min = parseDuration(api.drainTimeout) + (leastStopSeconds + stopPhasesSeconds) * 1_000;
      if (kind !== "kubernetes" || parseDuration(kubernetes.stopTimeout) >= min) return [];
      return [
        {
          path: `${base}.stopTimeout`,
          message: `target.kubernetes.stop_timeout ${kubernetes.stopTimeout} may end while a node still stops: it is killed then`,
          want: `at least ${formatDuration(min)}, or a shorter api.drain_timeout`,
        },
      ];
    },
    counterexample: { target: { kind: "kubernetes", kubernetes: { stop_timeout: "1m" } } },
  },
  {
    id: "cpu-limit-leaves-time-for-heartbeats",
    severity: "warning",
    description: "Where limit_cpu holds members to a CPU limit, election_timeout is at least 1s.",
    reads: ["target.kind", `${base}.limitCpu`, "consensus.electionTimeout"],
    check: ({ consensus: { electionTimeout }, target: { kind, kubernetes } }) =>
      violationIf(kind === "kubernetes" && kubernetes.limitCpu && parseDuration(electionTimeout) < 1_000, {
        path: `${base}.limitCpu`,
        message: `members that have used up their CPU limit send heartbeats late, and consensus.election_timeout is ${electionTimeout}: the leader may change under load`,
        want: "false, or an election_timeout of at least 1s",
      }),
    counterexample: {
      consensus: { election_timeout: "500ms", heartbeat_interval: "50ms" },
      target: { kind: "kubernetes", kubernetes: { limit_cpu: true } },
    },
  },
  {
    id: "ingress-is-the-only-way-in",
    severity: "warning",
    description: "What an Ingress or an HTTPRoute shows with TLS has no address of its own without it.",
    reads: ["api", "target", "loadBalancer.enabled", "loadBalancer.serviceType", "loadBalancer.tls.enabled"],
    check: (spec) =>
      violationIf(
        spec.target.kind === "kubernetes" &&
          spec.target.kubernetes.ingress.kind !== "none" &&
          spec.loadBalancer.serviceType === "LoadBalancer" &&
          !spec[clientTlsOf(spec)].tls.enabled,
        {
          path: "loadBalancer.serviceType",
          message: `beside the ${spec.target.kubernetes.ingress.kind}, a Service of type LoadBalancer takes credentials over plain HTTP`,
          want: "ClusterIP",
        },
      ),
    counterexample: {
      target: { kind: "kubernetes", kubernetes: { ingress: { kind: "ingress", host: "a.example.com" } } },
    },
  },
];

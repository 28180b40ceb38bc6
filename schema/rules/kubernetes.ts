/** Validation rules for the Kubernetes target. */
import type { ClusterSpec } from "../cluster-spec.ts";
import { minStopDelaySeconds, stopPhasesSeconds } from "../concerns/kubernetes.ts";
import { formatDuration, parseDuration } from "../kit/duration.ts";
import { clientTlsOf } from "../reach.ts";
import { type Rule, violationIf } from "./rule.ts";

const base = "target.kubernetes";

/** Services, network policies and the rolling update select or compare pods by these keys. */
const reservedKey =
  /^(?:quorumkit\.io\/.*|app\.kubernetes\.io\/(?:name|instance|component|part-of|managed-by)|controller-revision-hash|pod-template-hash)$/;

export const kubernetesRules: readonly Rule<ClusterSpec>[] = [
  {
    id: "pod-metadata-is-not-reserved",
    severity: "error",
    description: "Pod labels and annotations must not use the keys that quorumkit or Kubernetes sets.",
    reads: [`${base}.podLabels`, `${base}.podAnnotations`],
    check: ({ target: { kubernetes } }) =>
      (["podLabels", "podAnnotations"] as const).flatMap((name) =>
        Object.keys(kubernetes[name])
          .filter((key) => reservedKey.test(key))
          .map((key) => ({
            path: `${base}.${name}`,
            message: `the key ${key} is reserved, because quorumkit or Kubernetes sets it on pods`,
            want: "a different key",
          })),
      ),
    counterexample: { target: { kind: "kubernetes", kubernetes: { pod_labels: { "quorumkit.io/node": "true" } } } },
  },
  {
    id: "kubernetes-stop-fits",
    severity: "warning",
    description:
      "On Kubernetes, stop_timeout should cover the last incoming requests, api.drain_timeout and the node's shutdown.",
    reads: ["target.kind", `${base}.stopTimeout`, "api.drainTimeout"],
    check: ({ api, target: { kind, kubernetes } }) => {
      const min = parseDuration(api.drainTimeout) + (minStopDelaySeconds + stopPhasesSeconds) * 1_000;
      return violationIf(kind === "kubernetes" && parseDuration(kubernetes.stopTimeout) < min, {
        path: `${base}.stopTimeout`,
        message: `target.kubernetes.stop_timeout ${kubernetes.stopTimeout} is too short: a node may be killed while it is still shutting down`,
        want: `at least ${formatDuration(min)}, or a shorter api.drain_timeout`,
      });
    },
    counterexample: { target: { kind: "kubernetes", kubernetes: { stop_timeout: "1m" } } },
  },
  {
    id: "cpu-limit-leaves-time-for-heartbeats",
    severity: "warning",
    description: "If limit_cpu applies a CPU limit to members, election_timeout should be at least 1s.",
    reads: ["target.kind", `${base}.limitCpu`, "consensus.electionTimeout"],
    check: ({ consensus: { electionTimeout }, target: { kind, kubernetes } }) =>
      violationIf(kind === "kubernetes" && kubernetes.limitCpu && parseDuration(electionTimeout) < 1_000, {
        path: `${base}.limitCpu`,
        message: `CPU-throttled members send heartbeats late, and consensus.election_timeout is only ${electionTimeout}, so the leader may change under load`,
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
    description:
      "An API that is exposed through an Ingress or HTTPRoute should not also have a LoadBalancer Service without TLS.",
    reads: ["api", "target", "loadBalancer.enabled", "loadBalancer.serviceType", "loadBalancer.tls.enabled"],
    check: (spec) =>
      violationIf(
        spec.target.kind === "kubernetes" &&
          spec.target.kubernetes.ingress.kind !== "none" &&
          spec.loadBalancer.serviceType === "LoadBalancer" &&
          !spec[clientTlsOf(spec)].tls.enabled,
        {
          path: "loadBalancer.serviceType",
          message: `a Service of type LoadBalancer bypasses the ${spec.target.kubernetes.ingress.kind} and accepts credentials over plain HTTP`,
          want: "ClusterIP",
        },
      ),
    counterexample: {
      target: { kind: "kubernetes", kubernetes: { ingress: { kind: "ingress", host: "a.example.com" } } },
    },
  },
];

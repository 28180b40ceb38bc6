/** Validation rules for members and the consensus engine. */
import { engineOf } from "../concerns/consensus.ts";
import { formatDuration, parseDuration } from "../kit/duration.ts";
import type { ClusterSpec } from "../cluster-spec.ts";
import type { SharedConfig } from "../sections.ts";
import { listClusterSizes } from "./member-counts.ts";
import { type Rule, violationIf } from "./rule.ts";

/** A node config has no node counts, so checks that need them apply only to the cluster spec. */
export interface SharedScope extends SharedConfig {
  members?: number;
  gateways?: number;
  regions?: ClusterSpec["regions"];
}

const base = "consensus";
const nodeCounts = ["members", "gateways"];

export function knownEngine(scope: SharedScope): "embedded" | "etcd" | undefined {
  if (scope.members === undefined) return scope.consensus.engine;
  // A region uses etcd even if it has one member.
  if (scope.regions?.mode !== undefined) return scope.consensus.engine ?? "etcd";
  return engineOf(scope.consensus, scope.members, scope.gateways);
}

export const consensusRules: readonly Rule<SharedScope>[] = [
  {
    id: "election-timeout-at-least-five-heartbeats",
    severity: "error",
    description: "election_timeout must be at least 5x heartbeat_interval, or etcd does not start.",
    reads: [`${base}.electionTimeout`, `${base}.heartbeatInterval`],
    check: ({ consensus: { electionTimeout, heartbeatInterval } }) => {
      const min = 5 * parseDuration(heartbeatInterval);
      return violationIf(parseDuration(electionTimeout) < min, {
        path: `${base}.electionTimeout`,
        message: `consensus.election_timeout ${electionTimeout} must be at least 5x consensus.heartbeat_interval ${heartbeatInterval}`,
        want: `at least ${formatDuration(min)}, or a shorter heartbeat_interval`,
      });
    },
    counterexample: { consensus: { election_timeout: "4s", heartbeat_interval: "1s" } },
  },
  {
    id: "members-odd",
    severity: "error",
    description:
      "A cluster must have 1, 3, 5 or 7 members. An even number tolerates no more failures than the next lower odd number.",
    reads: ["members"],
    check: ({ members = 1 }) =>
      violationIf(members % 2 === 0, {
        path: "members",
        message: `${members} members tolerate no more failures than ${members - 1}, and need a larger quorum`,
        want: "1, 3, 5 or 7; add further nodes as gateways",
      }),
    counterexample: { members: 4 },
  },
  {
    id: "cluster-size-is-members",
    severity: "error",
    description: "If consensus.cluster_size is set, it must equal members, or in standby mode the members of a region.",
    reads: [`${base}.clusterSize`, "members"],
    check: ({ consensus: { clusterSize }, members, regions }) => {
      if (clusterSize === undefined || members === undefined) return [];
      return violationIf(![members, ...listClusterSizes({ members, regions })].includes(clusterSize), {
        path: `${base}.clusterSize`,
        message: `consensus.cluster_size expects ${clusterSize} members, but members is ${members}`,
        want: `${members}, or members: ${clusterSize}`,
      });
    },
    counterexample: { consensus: { cluster_size: 3 } },
  },
  {
    id: "embedded-engine-needs-a-lone-node",
    severity: "error",
    description: "The embedded engine supports only one member and no gateways. More nodes require etcd.",
    reads: [`${base}.engine`, ...nodeCounts],
    check: ({ consensus: { engine }, members = 1, gateways = 0 }) =>
      violationIf(engine === "embedded" && members + gateways > 1, {
        path: `${base}.engine`,
        message: `the embedded engine supports only a single node, but there are ${members} members and ${gateways} gateways`,
        want: "etcd, or one member and no gateways",
      }),
    counterexample: { members: 3, consensus: { engine: "embedded" } },
  },
  {
    id: "external-mode-is-etcd",
    severity: "error",
    description: "External mode requires the etcd engine.",
    reads: [`${base}.engine`, `${base}.mode`],
    check: ({ consensus: { engine, mode } }) =>
      violationIf(mode === "external" && engine === "embedded", {
        path: `${base}.engine`,
        message: "the embedded engine cannot be external",
        want: "etcd, or mode: managed",
      }),
    counterexample: {
      consensus: { engine: "embedded", mode: "external", endpoints: ["http://127.0.0.1:2379"] },
    },
  },
  {
    id: "external-mode-needs-endpoints",
    severity: "error",
    description: "consensus.endpoints is required for an external etcd and not allowed for a managed one.",
    reads: [`${base}.mode`, `${base}.endpoints`],
    check: ({ consensus: { mode, endpoints } }) => {
      if (mode === "external" && endpoints.length === 0) {
        const want = "at least one client URL, for example https://etcd-1:2379";
        return [{ path: `${base}.endpoints`, message: "external mode requires consensus.endpoints", want }];
      }
      if (mode === "managed" && endpoints.length > 0) {
        const message = "consensus.endpoints applies only to external mode; a managed etcd is found automatically";
        return [{ path: `${base}.endpoints`, message, want: "no endpoints, or mode: external" }];
      }
      return [];
    },
    counterexample: { consensus: { mode: "external" } },
  },
  {
    id: "consensus-tls-matches-endpoints",
    severity: "error",
    description: "consensus.tls must be enabled if the endpoints use https, and disabled otherwise.",
    reads: [`${base}.tls.enabled`, `${base}.endpoints`],
    check: ({ consensus: { endpoints, tls } }) => {
      if (tls.enabled && endpoints.length === 0) {
        const message = "consensus.tls is for external endpoints; a managed etcd uses p2p.tls";
        return [{ path: `${base}.tls.enabled`, message, want: "false" }];
      }
      return endpoints.flatMap((url, position) =>
        violationIf(url.startsWith("https:") !== tls.enabled, {
          path: `${base}.endpoints.${position}`,
          message: `consensus.tls.enabled is ${tls.enabled}, but the endpoint ${tls.enabled ? "does not use https" : "uses https"}`,
          want: `${tls.enabled ? "https" : "http"}://…, or consensus.tls.enabled: ${!tls.enabled}`,
        }),
      );
    },
    counterexample: { consensus: { mode: "external", endpoints: ["https://127.0.0.1:2379"] } },
  },
  {
    id: "external-etcd-is-verified",
    severity: "warning",
    description: "consensus.tls.verify_peer should be true, or any server on the network path can pose as etcd.",
    reads: [`${base}.tls.enabled`, `${base}.tls.verifyPeer`],
    check: ({ consensus: { tls } }) =>
      violationIf(tls.enabled && !tls.verifyPeer, {
        path: `${base}.tls.verifyPeer`,
        message: "etcd's certificate is not verified, so an attacker on the network can read and change all data",
        want: "true, with ca_file for a private CA",
      }),
    counterexample: {
      consensus: {
        mode: "external",
        endpoints: ["https://127.0.0.1:2379"],
        tls: { enabled: true, verify_peer: false },
      },
    },
  },
  {
    id: "engine-ports-need-managed-etcd",
    severity: "error",
    description: "consensus.client_port and peer_port may be set only for a managed etcd.",
    reads: [`${base}.engine`, `${base}.mode`, `${base}.clientPort`, `${base}.peerPort`, ...nodeCounts],
    check: (scope) => {
      const { mode, clientPort, peerPort } = scope.consensus;
      const engine = knownEngine(scope);
      if (mode === "managed" && engine !== "embedded") return [];
      const reason = mode === "external" ? "in external mode" : "with the embedded engine";
      const given = Object.entries({ clientPort, peerPort }).filter(([, port]) => port !== undefined);
      return given.map(([name, port]) => ({
        path: `${base}.${name}`,
        message: `nothing listens on port ${port ?? ""} ${reason}`,
        want: "no port, or a managed etcd (engine: etcd)",
      }));
    },
    counterexample: { consensus: { peer_port: 9000 } },
  },
  {
    id: "log-holds-a-snapshot-interval",
    severity: "error",
    description:
      "max_log_size must be at least snapshot_threshold, because log entries are kept until a snapshot includes them.",
    reads: [`${base}.maxLogSize`, `${base}.snapshotThreshold`],
    check: ({ consensus: { maxLogSize, snapshotThreshold } }) =>
      violationIf(maxLogSize < snapshotThreshold, {
        path: `${base}.maxLogSize`,
        message: `consensus.max_log_size ${maxLogSize} must be at least consensus.snapshot_threshold ${snapshotThreshold}`,
        want: `at least ${snapshotThreshold}, or a lower snapshot_threshold`,
      }),
    counterexample: { consensus: { snapshot_threshold: 20_000 } },
  },
];

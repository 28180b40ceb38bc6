/** Validation rules for what a node needs to find and authenticate its peers. */
import { isLoopback } from "../concerns/loopback.ts";
import type { NodeConfig } from "../node-config.ts";
import { type Rule, violationIf } from "./rule.ts";

/** Whether the node is, or will become, a member of a multi-member managed etcd. */
function isManagedMember({ cluster, consensus, node }: NodeConfig): boolean {
  const hasPeers = cluster.peers.length > 0 || cluster.joinAddress !== undefined;
  return hasPeers && node.role === "member" && consensus.mode === "managed" && consensus.engine !== "embedded";
}

const managedMemberPaths = ["cluster", "consensus.engine", "consensus.mode", "node.role"];
const token = "TPnJZ0k3v8Qy1mXc5RfW7sLbHd2aGe4u";

export const membershipRules: readonly Rule<NodeConfig>[] = [
  {
    id: "managed-members-need-a-join-token",
    severity: "error",
    description: "Members of a managed etcd require a join token to authenticate each other.",
    reads: managedMemberPaths,
    check: (scope) =>
      violationIf(
        isManagedMember(scope) && scope.cluster.joinToken === undefined && scope.cluster.joinTokenFile === undefined,
        {
          path: "cluster.joinTokenFile",
          message: "a member of a managed etcd cluster requires the cluster's join token",
          want: "cluster.join_token_file, cluster.join_token or QUORUMKIT_JOIN_TOKEN",
        },
      ),
    counterexample: { cluster: { join_address: "http://127.0.0.1:8090" } },
  },
  {
    id: "one-join-token",
    severity: "error",
    description: "cluster.join_token and join_token_file are mutually exclusive.",
    reads: ["cluster.joinToken", "cluster.joinTokenFile"],
    check: ({ cluster: { joinToken, joinTokenFile } }) =>
      violationIf(joinToken !== undefined && joinTokenFile !== undefined, {
        path: "cluster.joinTokenFile",
        message: "join_token and join_token_file are mutually exclusive",
        want: "only one of them",
      }),
    counterexample: { cluster: { join_token: token, join_token_file: "/etc/quorumkit/join-token" } },
  },
  {
    id: "reachable-members-need-tls",
    severity: "error",
    description: "Members that communicate over a network require mTLS, because etcd otherwise accepts any client.",
    reads: [...managedMemberPaths, "api.host", "p2p.tls.enabled"],
    check: (scope) =>
      violationIf(isManagedMember(scope) && !isLoopback(scope.api.host) && !scope.p2p.tls.enabled, {
        path: "p2p.tls.enabled",
        message: `members that listen on ${scope.api.host} require TLS certificates for the traffic between them`,
        want: "true with cert_file, key_file and ca_file; or api.host: 127.0.0.1",
      }),
    counterexample: {
      api: { host: "0.0.0.0" },
      security: { admin_token: "T6b1uJ0aVq8Zc3Xe", auth: { enabled: true } },
      cluster: { join_address: "http://127.0.0.1:8090", join_token: token },
    },
  },
  {
    id: "known-members-odd",
    severity: "error",
    description: "A node config must describe 1, 3, 5 or 7 members, counting the node and its peers.",
    reads: ["cluster.peers", "cluster.joinAddress", "node.role"],
    check: ({ cluster: { peers, joinAddress }, node }) => {
      const members = peers.filter(({ role }) => role === "member").length + (node.role === "member" ? 1 : 0);
      return violationIf(joinAddress === undefined && peers.length > 0 && (members % 2 !== 1 || members > 7), {
        path: "cluster.peers",
        message: `${members} members tolerate no more failures than ${members - 1}, and need a larger quorum`,
        want: "1, 3, 5 or 7 members, including this node; add further nodes as gateways",
      });
    },
    counterexample: { cluster: { peers: [{ id: "node-2", host: "127.0.0.1", port: 8090 }], join_token: token } },
  },
];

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
    description: "Members of a managed etcd prove to each other by a join token that they belong together.",
    reads: managedMemberPaths,
    check: (scope) =>
      violationIf(
        isManagedMember(scope) && scope.cluster.joinToken === undefined && scope.cluster.joinTokenFile === undefined,
        {
          path: "cluster.joinTokenFile",
          message: "a member of a managed cluster needs the join token that its nodes share",
          want: "cluster.join_token_file, cluster.join_token or QUORUMKIT_JOIN_TOKEN",
        },
      ),
    counterexample: { cluster: { join_address: "http://127.0.0.1:8090" } },
  },
  {
    id: "one-join-token",
    severity: "error",
    description: "The join token is given as itself or as a file, not both.",
    reads: ["cluster.joinToken", "cluster.joinTokenFile"],
    check: ({ cluster: { joinToken, joinTokenFile } }) =>
      violationIf(joinToken !== undefined && joinTokenFile !== undefined, {
        path: "cluster.joinTokenFile",
        message: "join_token and join_token_file exclude each other",
        want: "one of the two",
      }),
    counterexample: { cluster: { join_token: token, join_token_file: "/etc/quorumkit/join-token" } },
  },
  {
    id: "reachable-members-need-tls",
    severity: "error",
    description:
      "Members that reach each other over a network show certificates: etcd takes orders from whoever connects.",
    reads: [...managedMemberPaths, "api.host", "p2p.tls.enabled"],
    check: (scope) =>
      violationIf(isManagedMember(scope) && !isLoopback(scope.api.host) && !scope.p2p.tls.enabled, {
        path: "p2p.tls.enabled",
        message: `members that listen on ${scope.api.host} need certificates for the traffic between them`,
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
    description: "A node and the members among its peers are 1, 3, 5 or 7.",
    reads: ["cluster.peers", "cluster.joinAddress", "node.role"],
    check: ({ cluster: { peers, joinAddress }, node }) => {
      const members = peers.filter(({ role }) => role === "member").length + (node.role === "member" ? 1 : 0);
      return violationIf(joinAddress === undefined && peers.length > 0 && (members % 2 !== 1 || members > 7), {
        path: "cluster.peers",
        message: `${members} members survive no more failures than ${members - 1} do, and a majority of them is larger`,
        want: "1, 3, 5 or 7 members, this node included; nodes beyond that are gateways",
      });
    },
    counterexample: { cluster: { peers: [{ id: "node-2", host: "127.0.0.1", port: 8090 }], join_token: token } },
  },
];

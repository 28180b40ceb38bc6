/** Checks the members of a cluster, and the health checks of the node that responds. */
import { checkListSchema, detailedResponse } from "@quorumkit/schema/internal/node-api/node.ts";
import { clusterHealthResponse } from "@quorumkit/schema/internal/node-api/cluster.ts";
import { getCurrentRegion } from "@quorumkit/components/internal/plan/regions/hosts.ts";
import { count } from "../../options.ts";
import type { Finding } from "../checks.ts";
import type { Endpoint } from "./client.ts";
import { type CheckContext, peeringFix, requestFailed } from "./context.ts";
import type { DeployedCluster } from "./state.ts";

const member = clusterHealthResponse.shape.members.element.pick({ node_id: true, reachable: true, healthy: true });
const clusterHealth = clusterHealthResponse.pick({ leader: true }).extend({ members: member.array() });
const nodeHealth = detailedResponse.pick({ node_id: true }).extend({ checks: checkListSchema });

export async function checkMembers(
  endpoint: Endpoint,
  { spec, nodeIds }: DeployedCluster,
  { client, stack }: CheckContext,
): Promise<Finding> {
  const name = "Members";
  const isLocal = spec.target.kind === "single-node" || spec.target.kind === "local-cluster";
  const fix = `npx quorumkit ${isLocal ? "start" : "recover"} --stack ${stack}`;
  try {
    const { leader, members } = await client.json(endpoint, "/api/v1/cluster/health", clusterHealth);
    const unhealthy = members.filter(({ healthy }) => !healthy);
    const expected = spec.regions.mode === "standby" ? (getCurrentRegion(spec.regions)?.members ?? 1) : spec.members;
    const isShort = spec.consensus.mode === "managed" && members.length < expected;
    const problems = [
      ...(isShort ? [`the cluster has ${count(members.length, "member")} instead of ${expected}`] : []),
      ...(leader === null ? ["the cluster has no leader"] : []),
      ...unhealthy.map(({ node_id: id, reachable }) => `${id} is ${reachable ? "unhealthy" : "unreachable"}`),
    ];
    if (problems.length === 0) {
      return { name, state: "ok", found: `${count(members.length, "healthy member")}, the leader is ${leader ?? ""}` };
    }
    const isRemote = spec.regions.mode === "stretched" && unhealthy.every(({ node_id: id }) => !nodeIds.includes(id));
    return { name, state: "failed", found: problems.join("; "), fix: isRemote ? peeringFix : fix };
  } catch (error) {
    return requestFailed(name, error, spec.regions.mode === "stretched" ? peeringFix : fix);
  }
}

/** These include the workload's own checks, such as those of its model servers or its vector engine. */
export async function checkNodeHealth(endpoint: Endpoint, { client }: CheckContext): Promise<Finding> {
  const name = "Health checks";
  const fix = "see the node's log, and GET /api/v1/health/detailed";
  try {
    const { node_id: id, checks } = await client.json(endpoint, "/api/v1/health/detailed", nodeHealth);
    const failing = checks.filter(({ status }) => status !== "healthy");
    if (failing.length === 0) {
      const notices = checks.flatMap(({ reason }) => reason ?? []);
      return { name, state: "ok", found: [`${id} passes ${count(checks.length, "check")}`, ...notices].join("; ") };
    }
    const found = `${id}: ${failing.map((check) => `${check.name} is ${check.status} (${check.reason ?? "no reason given"})`).join("; ")}`;
    return { name, state: failing.some(({ status }) => status === "unhealthy") ? "failed" : "warning", found, fix };
  } catch (error) {
    return requestFailed(name, error, fix);
  }
}

/** `quorumkit recover` without a subcommand. */
import { diagnosisResult } from "@quorumkit/schema/internal/recovery.ts";
import { docsPath } from "../docs.ts";
import { recommend } from "./decisions.ts";
import {
  type ClusterHandle,
  describeData,
  inspectMembers,
  type MemberStatus,
  probeCluster,
  runRecover,
} from "./members.ts";

/** @returns whether the cluster is healthy */
export async function diagnose(cluster: ClusterHandle, print: (line: string) => void): Promise<boolean> {
  const { members, problems } = await probeCluster(cluster);
  for (const member of members) print(describeStatus(member));
  const ready = members.find(({ state }) => state === "ready");
  const findings = ready === undefined ? [] : await fetchFindings(cluster, ready.id);
  for (const finding of findings) print(finding);
  if (problems.length === 0 && findings.length === 0) {
    print(`${cluster.deployed.cluster} is healthy.`);
    return true;
  }
  // The status lines already explain members that are not ready.
  if (members.every(({ state }) => state === "ready")) for (const problem of problems) print(problem);
  if (problems.length > 0 && members.length > 1) {
    const data = await inspectMembers(cluster);
    for (const each of data) print(`${each.id} has ${describeData(each)}.`);
    print(recommend(members, data));
  }
  print(`${cluster.deployed.cluster} is not healthy. See ${docsPath("runbooks/procedures/README.md")}`);
  return false;
}

function describeStatus({ id, state, reasons, view }: MemberStatus): string {
  if (view !== undefined) return `${id} is ready in cluster ${view.clusterId}, leader ${view.leader ?? "unknown"}.`;
  return `${id} is ${state}${reasons.length === 0 ? "" : `: ${reasons.join("; ")}`}.`;
}

/** The node's own diagnosis finds what readiness does not show, such as diverged data. */
async function fetchFindings({ platform }: ClusterHandle, member: string): Promise<string[]> {
  const { stdout, stderr } = await runRecover(platform.exec, member, []);
  try {
    const { findings, unchecked } = diagnosisResult.parse(JSON.parse(stdout));
    return [
      ...findings.map(({ condition, node, evidence }) => `${condition} (${node ?? "cluster"}): ${evidence.join("; ")}`),
      ...unchecked.map((reason) => `Not checked: ${reason}`),
    ];
  } catch {
    return [`The diagnosis on ${member} failed: ${stderr.trim()}`];
  }
}

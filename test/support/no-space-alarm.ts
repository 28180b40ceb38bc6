import { raiseAlarm } from "../../node-runtime/cluster/testing/raise-alarm.ts";
import type { RunningCluster } from "./running-cluster.ts";

/** Raises the alarm as a fragmented database would. Nodes reject writes too early to cause it reliably. */
export async function raiseNoSpaceAlarm(cluster: RunningCluster): Promise<void> {
  const { members } = await cluster.expectOk("node-1", "/api/v1/cluster/members");
  const [{ member_id: id }] = members as [{ member_id: string }];
  await raiseAlarm(cluster.setup("node-1").engineUrl, BigInt(`0x${id}`).toString(), "NOSPACE");
}

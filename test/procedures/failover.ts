/** The switchover and the manual failover of docs/regions.md. Pulumi deploys regions only to Kubernetes, so these have config files. */
import type { TestContext } from "node:test";
import type { SystemName } from "@quorumkit/schema";
import type { RegionStatus } from "../../node-runtime/regions/schemas.ts";
import { findCommands } from "../support/markdown.ts";
import { createCluster, createNodeSetup } from "../support/running-cluster.ts";
import { apiKey, Cluster, connect } from "./cluster.ts";
import { checkProcedure, initialRecords, setUpWorkload } from "./deployment.ts";
import { Load } from "./load.ts";
import { crash, destroyDisks, type ProcessMember, start } from "./processes.ts";
import { createOperatorProject } from "./project.ts";

class Region extends Cluster<ProcessMember> {
  readonly destroyDisks = destroyDisks;
}

export async function checkFailover(t: TestContext, system: SystemName): Promise<void> {
  await using cleanup = new AsyncDisposableStack();
  const { fixture, options } = await setUpWorkload(cleanup, system);
  const { primary, standby } = await startRegions(cleanup, options);
  const load = new Load(fixture, () => [...primary.members, ...standby.members].map(connect));
  await load.write(initialRecords);
  await standby.poll<RegionStatus>(
    "/api/v1/regions/status",
    (status) => status.failover_armed && status.position !== null,
  );
  const follow = (command: string): Promise<void> => {
    const commands = findCommands("regions", command).replaceAll(" --ca-file ca.crt", "");
    return standby.shell(`export QUORUMKIT_ADMIN_TOKEN=${apiKey}\nurl=${standby.first.url}\n${commands}`);
  };

  await checkProcedure(t, standby, load, async () => {
    await follow("regions switch");
    // Replication is asynchronous, so a failover may lose the writes after the marker.
    const replicated = load.count;
    await primary.writeMarker();
    await standby.poll("/api/v1/kv/marker?consistency=stale");
    await destroyDisks(primary.members);
    load.allowLoss(replicated);
    await follow("regions fail-over");
    return standby.findLeader();
  });
}

/** Starts two regions of three members, and a witness. */
async function startRegions(cleanup: AsyncDisposableStack, options: Parameters<typeof createCluster>[1]) {
  const project = await createOperatorProject(cleanup);
  const security = { admin_token: apiKey };
  const config = { ...options, security, consensus: { election_timeout: "5s", heartbeat_interval: "1s" } };
  const witness = cleanup.adopt(await createNodeSetup({ security }), ({ remove }) => remove());
  const west = cleanup.adopt(await createCluster(3, config), ({ remove }) => remove());
  const east = cleanup.adopt(await createCluster(3, config), ({ remove }) => remove());
  const nodes = [witness, ...west.members, ...east.members];
  cleanup.defer(() => crash(nodes));
  const regions = Object.entries({ "us-west": west, "us-east": east });
  const topology = {
    mode: "standby",
    primary: "us-west",
    regions: regions.map(([name, { members }]) => ({ name, url: members[0]?.url })),
    witnesses: [witness.url],
    witness_token: apiKey,
    disaster_recovery: { automated_failover: false },
  };
  for (const [region, { members }] of regions) {
    for (const member of members) await member.write({ multi_region: { ...topology, region } });
  }
  const primary = new Region(project, west.members);
  await start(primary, nodes);
  return { primary, standby: new Region(project, east.members) };
}

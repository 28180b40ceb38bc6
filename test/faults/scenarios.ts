/** The key-value scenarios of `npm run test:system -- faults`. */
import type { Consistency } from "./clients.ts";
import type { ClusterOptions } from "./cluster.ts";
import * as corruption from "./corruption-faults.ts";
import * as disks from "./disk-faults.ts";
import * as faults from "./faults.ts";
import type { Fault } from "./faults.ts";
import * as hosts from "./host-faults.ts";
import * as workloads from "./workloads.ts";
import type { Workload } from "./workloads.ts";

/** A cluster, its load and the faults to inject. */
export interface Scenario {
  name: string;
  members: 3 | 5;
  /** A key-value workload, or the task queue. */
  workload: Workload | "tasks";
  clients: number;
  /** Additional cluster options. */
  cluster?: Pick<ClusterOptions, "disk" | "memoryGroups" | "more">;
  /** Each is injected at least once, in an order that depends on the seed. */
  faults: readonly Fault[];
  /** Read consistency. With stale reads the checker must find a violation, which proves that it can. */
  consistency: Consistency;
}

const defaults = { members: 3, clients: 12, consistency: "linearizable" } as const;

/** Fits two 64 MB segments of etcd's WAL, plus the database. */
const disk = "224m";

export const scenarios: readonly Scenario[] = [
  {
    ...defaults,
    name: "three members crash",
    workload: workloads.registers,
    faults: [faults.killLeader, faults.killFollower, faults.killEngine, faults.killNodeOnly],
  },
  {
    ...defaults,
    name: "three members hang",
    workload: workloads.registers,
    faults: [faults.pauseLeader, faults.pauseFollower],
  },
  {
    ...defaults,
    name: "three members are cut off",
    workload: workloads.registers,
    faults: [faults.isolateLeader, faults.isolateFollower, faults.deafLeader, faults.muteLeader],
  },
  {
    ...defaults,
    name: "three members are operated on",
    workload: workloads.creation,
    clients: 6,
    faults: [faults.rollingRestart, faults.replaceMember],
  },
  {
    ...defaults,
    name: "five members, everything",
    members: 5,
    workload: workloads.contention,
    clients: 10,
    faults: [faults.killMinority, faults.pauseLeader, faults.split, faults.bridge, faults.replaceMember],
  },
  {
    ...defaults,
    name: "three members with bad disks",
    workload: workloads.registers,
    cluster: { disk },
    faults: [disks.fullDiskOfLeader, disks.fullDiskOfFollower, disks.slowDiskOfLeader, disks.slowDiskOfFollower],
  },
  {
    ...defaults,
    name: "three members with damaged files",
    workload: workloads.creation,
    clients: 6,
    faults: [corruption.corruptedDatabase, corruption.alteredRecords, corruption.corruptedWal],
  },
  {
    ...defaults,
    name: "three members on sick machines",
    workload: workloads.registers,
    cluster: { memoryGroups: true },
    faults: [hosts.clockAhead, hosts.clockBack, hosts.memoryPressure, hosts.outOfMemory, hosts.stalls, hosts.flapping],
  },
  {
    ...defaults,
    name: "five members with bad disks, damaged files and sick machines",
    members: 5,
    workload: workloads.contention,
    clients: 10,
    cluster: { disk, memoryGroups: true },
    faults: [
      disks.fullDiskOfLeader,
      disks.slowDiskOfLeader,
      corruption.corruptedDatabase,
      corruption.alteredRecords,
      corruption.corruptedWal,
      hosts.clockAhead,
      hosts.clockBack,
      hosts.outOfMemory,
      hosts.stalls,
      hosts.flapping,
    ],
  },
  {
    ...defaults,
    name: "stale reads are found out",
    workload: workloads.freshness,
    faults: [faults.isolateFollower],
    consistency: "stale",
  },
];

/** The sections shared by the cluster spec and the node config. */
import type { z } from "zod";
import { api } from "./concerns/api.ts";
import { backup, recovery } from "./concerns/backup.ts";
import { consensus } from "./concerns/consensus.ts";
import { faultTolerance } from "./concerns/fault-tolerance.ts";
import { monitoring } from "./concerns/monitoring.ts";
import { network } from "./concerns/networking.ts";
import { p2p } from "./concerns/p2p.ts";
import { replication } from "./concerns/replication.ts";
import { gc, resources } from "./concerns/resources.ts";
import { restore } from "./concerns/restore.ts";
import { security } from "./concerns/security.ts";
import { storage } from "./concerns/storage.ts";
import { type RegisteredWorkload, type SystemName, workloads } from "./workloads/index.ts";

type WorkloadSections = { [Each in RegisteredWorkload as Each["name"]]: z.ZodPrefault<Each["options"]> };

type ClusterOptions = Extract<RegisteredWorkload, { clusterOptions: object }>["clusterOptions"];

type KeysOf<Union> = Union extends unknown ? keyof Union : never;

type WorkloadClusterSections = {
  [Name in KeysOf<ClusterOptions>]: z.ZodPrefault<Extract<ClusterOptions, Record<Name, z.ZodObject>>[Name]>;
};

function withDefaults(sections: [string, z.ZodObject][]): Record<string, z.ZodType> {
  return Object.fromEntries(sections.map(([name, options]) => [name, options.prefault({})]));
}

/** The sections that workloads add to the cluster spec only. */
export const workloadClusterSections = withDefaults(
  workloads.flatMap(({ clusterOptions = {} }) => Object.entries(clusterOptions)),
) as WorkloadClusterSections;

/** In the order of the reference pages. An omitted section gets its defaults. */
export const sharedSections = {
  api: api.prefault({}),
  p2p: p2p.prefault({}),
  consensus: consensus.prefault({}),
  faultTolerance: faultTolerance.prefault({}),
  storage: storage.prefault({}),
  replication: replication.prefault({}),
  security: security.prefault({}),
  network: network.prefault({}),
  monitoring: monitoring.prefault({}),
  backup: backup.prefault({}),
  restore: restore.optional(),
  recovery: recovery.prefault({}),
  resources: resources.prefault({}),
  gc: gc.prefault({}),
  ...(withDefaults(workloads.map(({ name, options }) => [name, options])) as WorkloadSections),
};

export type SharedConfig = z.output<z.ZodObject<typeof sharedSections>> & { system: SystemName };

/** The sections that a cluster spec and a node config have in common: what a node needs to know, said once. */
import { api } from "./concerns/api.ts";
import { artifacts } from "./workloads/artifacts/options.ts";
import { backup, recovery } from "./concerns/backup.ts";
import { consensus } from "./concerns/consensus.ts";
import { faultTolerance } from "./concerns/fault-tolerance.ts";
import { inference } from "./workloads/inference/options.ts";
import { monitoring } from "./concerns/monitoring.ts";
import { network } from "./concerns/networking.ts";
import { p2p } from "./concerns/p2p.ts";
import { replication } from "./concerns/replication.ts";
import { gc, resources } from "./concerns/resources.ts";
import { restore } from "./concerns/restore.ts";
import { security } from "./concerns/security.ts";
import { storage } from "./concerns/storage.ts";
import { tasks } from "./workloads/tasks/options.ts";
import { vectors } from "./workloads/vectors/options.ts";

/** In the order of the reference pages. An absent section has its defaults. */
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
  tasks: tasks.prefault({}),
  inference: inference.prefault({}),
  vectors: vectors.prefault({}),
  artifacts: artifacts.prefault({}),
};

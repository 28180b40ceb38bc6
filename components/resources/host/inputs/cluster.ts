/** The inputs of the resources in ../cluster.ts. */
import * as z from "zod";
import { absolutePathInput, defineInputs, durationInput, joinTokenInputs } from "./common.ts";
import { awayInput, sshAccessInputs } from "./ssh.ts";

export const clusterMembersInputs = defineInputs({
  /** Name of the cluster. It identifies the resource. */
  cluster: z.string().min(1),
  /** The members: their ids, API addresses, expected config checksums, and how to reach their hosts if those are remote. */
  nodes: z
    .array(
      z.object({
        id: z.string().min(1),
        address: z.url(),
        checksum: z.string(),
        ssh: z.object({ ...sshAccessInputs }).optional(),
        ...awayInput,
      }),
    )
    .min(1),
  ...joinTokenInputs,
  /** How long to wait for the nodes to form a cluster. Default: `60s`. */
  readyTimeout: durationInput.default("60s"),
});

export const clusterPlacementInputs = defineInputs({
  /** Name of the cluster. A new resource uses it to find the cluster's existing directory. */
  cluster: z.string().min(1),
  /** The directory to use if the cluster has none yet. */
  directory: absolutePathInput,
  /** The current stack: `<project>/<stack>`. */
  stack: z.string().min(1),
  /** The stack to record as the origin if the cluster does not exist yet. */
  origin: z.string().min(1),
});

export const leaderLastInputs = defineInputs({
  /** Name of the cluster. It identifies the resource. */
  cluster: z.string().min(1),
  /**
   * The members in rollout order: their API addresses, containers, and desired `quorumkit.checksum` labels. A changed value
   * means that the container is replaced. For local processes: their config files, and the checksums of the options that
   * cannot be reloaded. For units on remote hosts: those checksums with the revisions of the units, and how to reach the hosts.
   */
  nodes: z
    .array(
      z.object({
        id: z.string().min(1),
        address: z.url(),
        container: z.string(),
        rolls: z.string(),
        ssh: z.object({ ...sshAccessInputs }).optional(),
        ...awayInput,
      }),
    )
    .min(1),
  /** Docker endpoint, as in DOCKER_HOST. If unset, the members are local processes. */
  dockerHost: z.string().min(1).optional(),
  ...joinTokenInputs,
});

/**
 * What holds for containers of the kit on every target: what a program may do there, and where a node has its things. Each
 * target says it in its own words; a systemd unit does in plan/systemd-unit.ts. Pure.
 */
import type { NodeConfig } from "@quorumkit/schema";
import { containerDataDirectory } from "@quorumkit/schema/internal/workloads.ts";
import { healthCheckCommand } from "../plan/endpoints.ts";
import type { PlannedService } from "../plan/service.ts";

/**
 * What keeps a program that was taken over from doing more harm than to its own data. Beside this it runs as the account of
 * its plan, which is never root, writes to its volumes and to directories in memory, and has limits.
 */
export const confinement = { readOnlyRoot: true, droppedCapabilities: ["ALL"] } as const;

/** The same in Docker's own words, for its API and for compose files. */
export const dockerWords = {
  securityOptions: ["no-new-privileges:true"],
  /**
   * Of a directory in memory, open to every account, as /tmp is. Any other may be missing in the image: then only its owner
   * can write there from the container's second start on, whatever the mode says, so it is given to the program's account.
   */
  memoryOptions: (path: string, size: string | number, { uid, gid }: PlannedService["user"]) =>
    `rw,noexec,nosuid,nodev,size=${size},mode=1777${path === "/tmp" ? "" : `,uid=${uid},gid=${gid}`}`,
  logDriver: "json-file",
  logOptions: { "max-size": "10m", "max-file": "5" },
} as const;

/** The account of node and load balancer, as in node-runtime/Dockerfile. */
export const nodeAccount = { uid: 10_001, gid: 10_001 } as const;

/** Where a node finds its config, and the files beside it. */
export const configDirectory = "/etc/quorumkit";

/**
 * Where copies lie of the files that a spec names, for the container that a directory of this machine is mounted in: not in
 * there, since containers read all that they see in it.
 */
export function copiesBeside(directory: string): string {
  return `${directory}.copies`;
}

/** Where it has its data. The image prepares it for the node's account: a volume elsewhere would be root's. */
export const dataDirectory = containerDataDirectory;

/** Directories in memory. */
export const nodeTemporary = [{ path: "/tmp", size: "64m" }];

/** Whether a node is alive. */
export function nodeHealthCheck(config: NodeConfig): PlannedService["healthCheck"] {
  return { command: healthCheckCommand(config), interval: "10s", timeout: "5s", startPeriod: "30s", retries: 3 };
}

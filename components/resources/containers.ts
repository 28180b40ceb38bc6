/**
 * Container hardening and paths that all targets share. Each target translates them to its own format; for systemd, see
 * plan/systemd-unit.ts. Pure.
 */
import type { NodeConfig } from "@quorumkit/schema";
import { containerDataDirectory } from "@quorumkit/schema/internal/workloads.ts";
import { healthCheckCommand } from "../plan/endpoints.ts";
import type { PlannedService } from "../plan/service.ts";

/**
 * Limits the damage from a compromised program to its own data. The program also runs as the non-root user in its plan,
 * writes only to its volumes and tmpfs mounts, and has resource limits.
 */
export const confinement = { readOnlyRoot: true, droppedCapabilities: ["ALL"] } as const;

/** The Docker form of these settings, for its API and for Compose files. */
export const dockerSettings = {
  securityOptions: ["no-new-privileges:true"],
  /**
   * Options of a tmpfs mount that is world-writable like /tmp. Other paths may be missing in the image. From the container's
   * second start on, only their owner can then write, regardless of the mode, so the program's user owns them.
   */
  memoryOptions: (path: string, size: string | number, { uid, gid }: PlannedService["user"]) =>
    `rw,noexec,nosuid,nodev,size=${size},mode=1777${path === "/tmp" ? "" : `,uid=${uid},gid=${gid}`}`,
  logDriver: "json-file",
  logOptions: { "max-size": "10m", "max-file": "5" },
} as const;

/** The user of the node and the load balancer, as in node-runtime/Dockerfile. */
export const nodeAccount = { uid: 10_001, gid: 10_001 } as const;

export const configDirectory = "/etc/quorumkit";

/**
 * Returns the directory for copies of the files that a spec refers to. It is next to the mounted host directory and not
 * inside it, because the container can read everything in the mount.
 */
export function getCopiesDirectory(directory: string): string {
  return `${directory}.copies`;
}

/** In the image, the node's user owns this path. A volume elsewhere would belong to root. */
export const dataDirectory = containerDataDirectory;

export const nodeTmpfs = [{ path: "/tmp", size: "64m" }];

export function nodeHealthCheck(config: NodeConfig): PlannedService["healthCheck"] {
  return { command: healthCheckCommand(config), interval: "10s", timeout: "5s", startPeriod: "30s", retries: 3 };
}

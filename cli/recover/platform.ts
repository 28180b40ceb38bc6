/** The operations that recovery needs from Docker, Kubernetes or systemd. */
import type { ClusterNode } from "@quorumkit/components/internal/provider/cluster/node-api.ts";

/** Receives the output of a command while it runs. */
export interface CommandOutput {
  stdout: (text: string) => void;
  stderr: (text: string) => void;
}

export interface Platform {
  /** Provides an address on this host for each member's API, whether or not the member is running. */
  withNodes: <Result>(work: (nodes: ClusterNode[]) => Promise<Result>) => Promise<Result>;
  /** Stops all members, and any one-off container that an interrupted run left behind. Idempotent. */
  stopAll: () => Promise<void>;
  /** Starts all members. Does not wait until they are ready. */
  startAll: () => Promise<void>;
  /** Returns when the member's old process has exited. */
  restart: (member: string) => Promise<void>;
  /** False if the member's volume does not exist or was never provisioned. */
  hasVolume: (member: string) => Promise<boolean>;
  /** Runs `quorumkit-node` in a one-off container with the member's image, config and volume. Returns the exit code. */
  runOneOff: (member: string, args: readonly string[], output: CommandOutput) => Promise<number>;
  /** Runs `quorumkit-node` in the member's running container. Returns the exit code. */
  exec: (member: string, args: readonly string[], output: CommandOutput) => Promise<number>;
}

export interface WaitOptions {
  /** The limit for each wait, in milliseconds. */
  timeout: number;
  signal: AbortSignal;
}

/** Marks one-off containers and pods. The value identifies the cluster. */
export const oneOffLabel = "quorumkit.io/recovery-of";

/** The `--config` options in the arguments of a member's container. */
export function configOptions(args: readonly string[]): string[] {
  return args.flatMap((arg, index) => (args[index - 1] === "--config" ? ["--config", arg] : []));
}

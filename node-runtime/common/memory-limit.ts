import { totalmem } from "node:os";

/** Returns the bytes that this process may use: its cgroup's limit, or the host's memory. */
export function getMemoryLimit(): number {
  return Math.min(totalmem(), process.constrainedMemory() || Infinity);
}

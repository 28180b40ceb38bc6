import { existsSync } from "node:fs";
import { mkdtemp } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";

const memory = "/dev/shm";

/**
 * A new directory, in memory where the system has that: a sync to a busy disk takes up to seconds, and what it is good for
 * only a crash of the machine would show.
 */
export function makeMemoryDirectory(): Promise<string> {
  return mkdtemp(join(existsSync(memory) ? memory : tmpdir(), "quorumkit-store-"));
}

import { existsSync } from "node:fs";
import { mkdtemp } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";

const memory = "/dev/shm";

/** Creates a directory, on tmpfs if available. An fsync to a busy disk can take seconds and matters only if the host crashes. */
export function createMemoryDirectory(): Promise<string> {
  return mkdtemp(join(existsSync(memory) ? memory : tmpdir(), "quorumkit-store-"));
}

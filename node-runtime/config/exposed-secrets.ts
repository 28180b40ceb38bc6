/** Finds world-readable config files that contain secrets. */
import { constants } from "node:fs";
import { stat } from "node:fs/promises";
import { fromWire, nodeConfigSchema, shellQuote } from "@quorumkit/schema";
import { holdsSecret } from "@quorumkit/schema/internal/kit/changes.ts";
import type { ConfigFile } from "./file.ts";
import { createFileProblem, type LocatedProblem } from "./problems.ts";

/** Returns a warning for each such file. Skips files that cannot be inspected. */
export async function findExposedSecrets(files: readonly ConfigFile[]): Promise<LocatedProblem[]> {
  const found = await Promise.all(
    files.map(async ({ path, value }) => hasSecrets(value) && (await isWorldReadable(path).catch(() => false))),
  );
  return files
    .filter((_file, position) => found[position])
    .map(({ path }) => ({
      ...createFileProblem(
        path,
        "contains secrets and is readable by every user on this host",
        `chmod 600 ${shellQuote(path)}`,
      ),
      severity: "warning",
      rule: "exposed-secrets",
    }));
}

function hasSecrets(wire: unknown): boolean {
  return holdsSecret(nodeConfigSchema, fromWire(nodeConfigSchema, wire).value);
}

/**
 * Ignores files of other users: in a container, a mounted file often belongs to a host user and is protected by its
 * directory on the host, which is not visible from inside.
 */
async function isWorldReadable(path: string): Promise<boolean> {
  const [file, root] = await Promise.all([stat(path), stat("/")]);
  const isOwn = file.uid === process.getuid?.() || (file.uid === 0 && file.dev === root.dev);
  return isOwn && (file.mode & constants.S_IROTH) !== 0;
}

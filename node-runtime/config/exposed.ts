/** Finds config files whose secrets everybody on the machine may read. */
import { constants } from "node:fs";
import { stat } from "node:fs/promises";
import { canonicalJson, fromWire, nodeConfigSchema, shellQuote, withoutSecrets } from "@quorumkit/schema";
import type { ConfigFile } from "./file.ts";
import { fileProblem, type LocatedProblem } from "./problems.ts";

/** A warning for each. Where nothing can be told of a file, nothing is said. */
export async function exposedFiles(files: readonly ConfigFile[]): Promise<LocatedProblem[]> {
  const found = await Promise.all(
    files.map(async ({ path, value }) => hasSecrets(value) && (await isOpenToAll(path).catch(() => false))),
  );
  return files
    .filter((_file, position) => found[position])
    .map(({ path }) => ({
      ...fileProblem(
        path,
        "has secrets in it, and every account of this machine may read it",
        `chmod 600 ${shellQuote(path)}`,
      ),
      severity: "warning",
      rule: "exposed-secrets",
    }));
}

function hasSecrets(wire: unknown): boolean {
  const { value } = fromWire(nodeConfigSchema, wire);
  return canonicalJson(withoutSecrets(nodeConfigSchema, value)) !== canonicalJson(value);
}

/**
 * In a container the file is mounted, and often of an account that only the host knows: what closes it is the folder that it
 * lies in there, which can't be seen from inside.
 */
async function isOpenToAll(path: string): Promise<boolean> {
  const [file, root] = await Promise.all([stat(path), stat("/")]);
  const isOwn = file.uid === process.getuid?.() || (file.uid === 0 && file.dev === root.dev);
  return isOwn && (file.mode & constants.S_IROTH) !== 0;
}

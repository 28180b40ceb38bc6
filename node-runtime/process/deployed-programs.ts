/** Lets commands in an operator's shell find the etcd and the engine that `pulumi up` started the node with. */
import { lstat } from "node:fs/promises";
import { join } from "node:path";
import type { NodeConfig } from "@quorumkit/schema";
import { enginePrograms, engineVariable } from "@quorumkit/schema/internal/workloads.ts";
import { tryReadText } from "../common/files.ts";
import { isExecutable } from "../common/programs.ts";

/** Sets each unset variable, such as QUORUMKIT_ETCD, to the path that the provider recorded in the data directory. */
export async function useDeployedPrograms(
  { dataDir }: Pick<NodeConfig["storage"], "dataDir">,
  environment: NodeJS.ProcessEnv = process.env,
): Promise<void> {
  for (const program of [{ name: "etcd" }, ...enginePrograms]) {
    const record = join(dataDir, `${program.name}-program`);
    const file = await lstat(record).catch(() => undefined);
    // Under sudo, a file of the node's user must not choose what root runs.
    if (file === undefined || file.uid !== process.getuid?.()) continue;
    const path = (await tryReadText(record))?.trim() ?? "";
    if (await isExecutable(path)) environment[engineVariable(program)] ||= path;
  }
}

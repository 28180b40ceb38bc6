/** Lets commands in an operator's shell find the etcd and the engine that `pulumi up` started the node with. */
import { lstat } from "node:fs/promises";
import { dirname, join } from "node:path";
import { isMap } from "@quorumkit/schema";
import { parseJson } from "@quorumkit/schema/internal/kit/json.ts";
import { enginePrograms, engineVariable } from "@quorumkit/schema/internal/workloads.ts";
import { isExecutable } from "@quorumkit/schema/internal/kit/find-on-path.ts";
import { tryReadText } from "../common/files.ts";

/** Sets each unset variable, such as QUORUMKIT_ETCD, to the path that the provider recorded beside the config file. */
export async function useDeployedPrograms(
  [configFile]: readonly string[],
  environment: NodeJS.ProcessEnv = process.env,
): Promise<void> {
  if (configFile === undefined) return;
  const file = join(dirname(configFile), "node.programs.json");
  const stats = await lstat(file).catch(() => undefined);
  // Another user's file must not choose what this user runs.
  if (stats === undefined || stats.uid !== process.getuid?.()) return;
  const recorded = parseJson((await tryReadText(file)) ?? "");
  for (const variable of ["QUORUMKIT_ETCD", ...enginePrograms.map(engineVariable)]) {
    const path = isMap(recorded) ? recorded[variable] : undefined;
    if (typeof path === "string" && isExecutable(path)) environment[variable] ||= path;
  }
}

/** Inputs and recorded state of `quorumkit:host:NodeProcess`. */
import { dirname, join } from "node:path";
import * as z from "zod";
import { nodeProcessInputs } from "../../resources/host/inputs/nodes.ts";
import type { ProcessFiles } from "./start.ts";

export type NodeProcessInputs = z.output<typeof nodeProcessInputs>;

export function getProcessFiles(configFile: string): ProcessFiles {
  const directory = dirname(configFile);
  return {
    configFile,
    logFile: join(directory, "node.log"),
    errorFile: join(directory, "node.stderr"),
    programsFile: join(directory, "node.programs.json"),
  };
}

/** Inputs and recorded state of `quorumkit:host:NodeProcess`. */
import { dirname, join } from "node:path";
import { z } from "zod";
import { absolutePathInput, durationInput } from "../core/inputs.ts";
import { filesInput } from "../node/config-file.ts";
import { configInputs } from "../node/inputs.ts";
import type { ProcessFiles } from "./start.ts";

export const nodeProcessInputs = z.object({
  /** Absolute path of the config file, which identifies the node. Logs are written next to it. */
  configFile: absolutePathInput,
  ...configInputs,
  startTimeout: durationInput.default("60s"),
  stopTimeout: durationInput.default("30s"),
  /** Contents of the files next to the config (join token, certificates), by name. */
  files: filesInput(["node.yaml", "node.log", "node.stderr", "node.programs.json"]),
  keepData: z.boolean().default(true),
  /** Directory of @quorumkit/node-runtime. Located automatically if unset. */
  runtime: absolutePathInput.optional(),
});

export type NodeProcessInputs = z.output<typeof nodeProcessInputs>;

/** The outputs that are recorded in addition to the inputs. */
export const nodeProcessOutputs = [
  "nodeId",
  "status",
  "pid",
  "processStartTime",
  "runtimeVersion",
  "address",
  "dataDirectory",
  "configChecksum",
  "logFile",
  // The ownership token, see core/ownership.ts. Older states do not have one.
  "owner",
];

export function getProcessFiles(configFile: string): ProcessFiles {
  const directory = dirname(configFile);
  return {
    configFile,
    logFile: join(directory, "node.log"),
    errorFile: join(directory, "node.stderr"),
    programsFile: join(directory, "node.programs.json"),
  };
}

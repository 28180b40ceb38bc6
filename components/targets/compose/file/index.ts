/** Renders a service plan as files for Docker Compose or Docker Swarm. */
export { composeFile, composeFileName, updateCommands } from "./compose-file.ts";
export {
  labelCommands,
  neededCores,
  type NodeRequests,
  stackFileName,
  swarmProblems,
  swarmStack,
  unpublishedPorts,
} from "./swarm-stack.ts";
export type { Materials, OutputFile, OutputFiles } from "./output-files.ts";

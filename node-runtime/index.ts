/** The quorumkit node, for programs and tests that run it in their own process. The command is `quorumkit-node`. */
export { ConfigError, describeLocated, type LocatedProblem } from "./config/problems.ts";
export { checkConfig, loadConfig } from "./config/load.ts";
export type { StartOptions } from "./node/core.ts";
export type { PortOverrides } from "./http/listeners.ts";
export { StartError } from "./common/phases.ts";
export { type RunningNode, startNode } from "./node/start.ts";
export { version } from "./node/version.ts";

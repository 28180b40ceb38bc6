import { ollamaTool } from "./inference/engine.mjs";
import { weaviateTool } from "./vectors/engine.mjs";

/**
 * The engines that the toolchain can download or build. Users install any other engine themselves. These are separate from
 * the declarations in `schema/workloads/` because the installer runs before any package is installed.
 *
 * @type {readonly import("../tools.mjs").EngineTool[]}
 */
export const engineTools = [ollamaTool, weaviateTool];

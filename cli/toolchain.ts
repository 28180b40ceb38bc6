/** The scripts of the toolchain, which the commands load when they run. */
export { load as loadScript, type Scripts } from "@quorumkit/toolchain/installer/scripts.ts";

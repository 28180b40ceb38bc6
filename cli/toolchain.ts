/** Toolchain scripts, which commands load lazily. */
export { load as loadScript, type Scripts } from "@quorumkit/toolchain/installer/scripts.ts";

/** What tests use of toolchain/: programs that are found, downloaded or built once, and the cache that they are in. */
import { dirname, join } from "node:path";
import { toolsDirectory } from "../../toolchain/installer/cache.mjs";
import { provideEngine } from "../../toolchain/installer/provide.mjs";
import { ollamaTool } from "../../toolchain/installer/workloads/inference/engine.mjs";

export { contentKey, publishDirectory, withLock } from "../../toolchain/installer/cache.mjs";
export { ensureDebianPackages } from "../../toolchain/installer/debian.mjs";
export { root } from "../../toolchain/installer/environment.mjs";
export { provideEtcd, provideTools } from "../../toolchain/installer/provide.mjs";
export { provideActionlint, provideChecker, provideVersitygw } from "../../toolchain/testing/needs.mjs";

export function provideOllama(): Promise<string> {
  return provideEngine(ollamaTool);
}

/** A folder for one kind of thing that tests make once, beside the tools that were downloaded or built. */
export function cacheDirectory(kind: string): string {
  return join(dirname(toolsDirectory()), kind);
}

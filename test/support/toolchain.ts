/** The parts of toolchain/ that tests use: tools that are found, downloaded or built once, and their cache. */
import { dirname, join } from "node:path";
import { toolsDirectory } from "../../toolchain/installer/cache.mjs";
import { ensureEngine } from "../../toolchain/installer/provide.mjs";
import { ollamaTool } from "../../toolchain/installer/workloads/inference/engine.mjs";

export { contentKey, publishDirectory, withLock } from "../../toolchain/installer/cache.mjs";
export { ensureDebianPackages } from "../../toolchain/testing/debian.mjs";
export { root } from "../../toolchain/installer/environment.mjs";
export { ensureEtcd, ensureTools } from "../../toolchain/installer/provide.mjs";
export { ensureCfnLint, ensureOpenTofu } from "../../toolchain/testing/aws.mjs";
export { providePython } from "../../toolchain/testing/python.mjs";
export { ensureSchemathesis } from "../../toolchain/testing/schemathesis.mjs";
export {
  ensureActionlint,
  ensureChecker,
  ensureConformance,
  ensureJaeger,
  ensureOras,
  ensurePrometheus,
  ensureRedis,
  ensureVersitygw,
  provideLlamaServer,
} from "../../toolchain/testing/needs.mjs";

export function provideOllama(): Promise<string> {
  return ensureEngine(ollamaTool);
}

/** Returns the cache folder for one kind of test artifact, next to the cached tools. */
export function cacheDirectory(kind: string): string {
  return join(dirname(toolsDirectory()), kind);
}

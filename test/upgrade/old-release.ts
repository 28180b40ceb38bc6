/** The releases that the upgrade tests start from. As a program, it caches their packages and engines, because the tests have no network. */
import { join } from "node:path";
import { run } from "../support/command.ts";
import { temporaryFolder } from "../support/temporary.ts";
import { ensureReleasedPackage, extractCommit } from "./released-package.ts";

const commit = "e01566e1917596378fbe75f417d8af6d11fdf806";

export function ensureOldPackage(): Promise<string> {
  return ensureReleasedPackage(commit);
}

/** The last release that did not mark its data. It has the same engines as this checkout. */
export function ensureUnmarkedPackage(): Promise<string> {
  return ensureReleasedPackage("24df093be7dbeb727f790bc53a59b7bd4e106a43");
}

if (import.meta.main) {
  await ensureOldPackage();
  await ensureUnmarkedPackage();
  using checkout = temporaryFolder();
  await extractCommit(commit, checkout.path);
  const installer = JSON.stringify(join(checkout.path, "toolchain/installer/provide.mjs"));
  const script = `await (await import(${installer})).ensurePrograms(["etcd", "weaviate"])`;
  const env = { ...process.env, QUORUMKIT_ETCD: undefined, QUORUMKIT_WEAVIATE: undefined };
  await run(process.execPath, ["--input-type=module", "--eval", script], { env, timeout: 3_600_000 });
}

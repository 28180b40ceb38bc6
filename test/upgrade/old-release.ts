/** The release that the upgrade tests start from. As a program, it caches its package and engines, because the tests have no network. */
import { join } from "node:path";
import { run } from "../support/command.ts";
import { temporaryFolder } from "../support/temporary.ts";
import { ensureReleasedPackage, extractCommit } from "./released-package.ts";

const commit = "e01566e1917596378fbe75f417d8af6d11fdf806";

export function ensureOldPackage(): Promise<string> {
  return ensureReleasedPackage(commit);
}

if (import.meta.main) {
  await ensureOldPackage();
  using checkout = temporaryFolder();
  await extractCommit(commit, checkout.path);
  const installer = JSON.stringify(join(checkout.path, "toolchain/installer/provide.mjs"));
  const script = `await (await import(${installer})).ensurePrograms(["etcd", "weaviate"])`;
  const env = { ...process.env, QUORUMKIT_ETCD: undefined, QUORUMKIT_WEAVIATE: undefined };
  await run(process.execPath, ["--input-type=module", "--eval", script], { env, timeout: 3_600_000 });
}

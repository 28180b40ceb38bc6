/** The package of an earlier release, built from the git history with that commit's own lockfile and scripts. */
import { existsSync } from "node:fs";
import { copyFile, readdir } from "node:fs/promises";
import { join } from "node:path";
import { run, tryRun } from "../support/command.ts";
import { temporaryFolder } from "../support/temporary.ts";
import { cacheDirectory, publishDirectory, root } from "../support/toolchain.ts";

/** In ms, for each of the installation and the build. */
const timeout = 900_000;

/** Returns the tarball of a commit. It is built once and cached. */
export async function ensureReleasedPackage(commit: string): Promise<string> {
  const directory = join(cacheDirectory("releases"), commit);
  if (!existsSync(directory)) await publishDirectory(directory, (temporary) => buildPackage(commit, temporary));
  const [tarball = ""] = await readdir(directory);
  return join(directory, tarball);
}

export async function extractCommit(commit: string, directory: string): Promise<void> {
  const { code } = await tryRun("git", ["cat-file", "-e", `${commit}^{commit}`], { cwd: root });
  if (code !== 0) {
    throw new Error(
      `The upgrade test builds commit ${commit}, which is not in this clone. ` +
        "If the clone is shallow, run `git fetch --unshallow`. In GitHub Actions, check out with `fetch-depth: 0`.",
    );
  }
  await run("git", ["archive", "--output", join(directory, "source.tar"), commit], { cwd: root });
  await run("tar", ["-xf", "source.tar"], { cwd: directory, timeout });
}

async function buildPackage(commit: string, destination: string): Promise<void> {
  using checkout = temporaryFolder();
  const options = { cwd: checkout.path, timeout };
  await extractCommit(commit, checkout.path);
  await run("npm", ["ci", "--prefer-offline"], options);
  const printed = await run("npm", ["run", "build"], options);
  const [, name] = /^packed dist\/(\S+)/m.exec(printed) ?? [];
  if (name === undefined) throw new Error(`The build of ${commit} packed no tarball:\n${printed}`);
  await copyFile(join(checkout.path, "dist", name), join(destination, name));
}

/** Checks a release's Git tag, and names the registry that receives its images. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { Problem } from "../../installer/problem.mjs";

/**
 * @param {string} folder
 * @returns {{ version: string, workspaces?: string[] }}
 */
const readManifest = (folder) => JSON.parse(readFileSync(join(folder, "package.json"), "utf8"));

/** @param {string} folder of a package */
export const readVersion = (folder) => readManifest(folder).version;

/**
 * @param {string} root
 * @param {string} tag
 * @throws Problem unless the tag names the version of the package and all workspaces
 */
export function checkTag(root, tag) {
  const mismatches = [".", ...(readManifest(root).workspaces ?? [])]
    .map((folder) => ({ file: join(folder, "package.json"), version: readVersion(join(root, folder)) }))
    .filter(({ version }) => `v${version}` !== tag)
    .map(({ file, version }) => `${file} has version ${version}, which requires the tag v${version}`);
  if (mismatches.length === 0) return;
  throw new Problem(`Checking the tag ${tag}`, mismatches.join("\n"), [
    "delete the tag, and tag a commit that has the matching version in every package.json",
  ]);
}

/**
 * Returns a repository's prefix in the container registry of its GitHub instance.
 * @param {string} server as in GITHUB_SERVER_URL
 * @param {string} repository as in GITHUB_REPOSITORY
 */
export function getRegistry(server, repository) {
  const { host } = new URL(server);
  // Image names must be in lower case, unlike the names of owners and repositories.
  return `${host === "github.com" ? "ghcr.io" : `containers.${host}`}/${repository.toLowerCase()}`;
}

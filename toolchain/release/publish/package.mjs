/** Turns a built package into a released one. */
import { execFileSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

/**
 * Writes a package whose default images are those of the release.
 * @param {string} tarball as `npm run build` wrote it
 * @param {string} output the folder for the new tarball, of the same name
 * @param {Record<"node" | "loadBalancer", string>} images by digest
 * @param {string} [repository] its URL, which npm compares with the provenance
 */
export function writeReleasedPackage(tarball, output, images, repository) {
  const folder = mkdtempSync(join(tmpdir(), "quorumkit-package-"));
  const write = (/** @type {string} */ path, /** @type {unknown} */ value) =>
    writeFileSync(join(folder, path), `${JSON.stringify(value, null, 2)}\n`);
  try {
    execFileSync("tar", ["-xzf", tarball, "-C", folder, "--strip-components", "1"]);
    write("dist/kit/schema/concerns/released-images.json", images);
    const manifest = JSON.parse(readFileSync(join(folder, "package.json"), "utf8"));
    if (repository) write("package.json", { ...manifest, repository: { type: "git", url: `git+${repository}.git` } });
    execFileSync("npm", ["pack", "--ignore-scripts", "--loglevel=error", "--pack-destination", output, folder]);
  } finally {
    rmSync(folder, { recursive: true });
  }
}

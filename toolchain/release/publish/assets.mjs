/** Turns the outputs of the build jobs into a release: multi-arch images in the registry, and the files to attach. */
import { execFileSync } from "node:child_process";
import { createHash } from "node:crypto";
import { copyFileSync, existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { Problem } from "../../installer/problem.mjs";
import { checkManifestList, pushManifestList } from "./manifests.mjs";
import { writeReleasedPackage } from "./package.mjs";

const step = "Assembling the release";
const architectures = ["amd64", "arm64"];
const targets = ["node", "load-balancer"];

/**
 * Writes `dist/release`. It checks all inputs before it pushes anything.
 * @param {string} dist
 * @param {string} version
 * @param {string} registry
 * @param {string} [repositoryUrl]
 * @returns {Promise<string[]>} the published images
 */
export async function assembleRelease(dist, version, registry, repositoryUrl) {
  const assets = listAssets(version);
  const inputs = [...Object.values(assets), ...architectures.map((name) => `images-${name}/images.txt`)];
  const missing = inputs.filter((path) => !existsSync(join(dist, path)));
  if (missing.length > 0) {
    throw new Problem(step, `${dist} lacks ${missing.join(", ")}`, ["build them: npm run release -- --help"]);
  }
  const lists = targets.map((target) => {
    const repository = `${registry}/${target}`;
    const images = architectures.map((name) => [name, readReference(join(dist, `images-${name}`), repository)]);
    return { tagged: `${repository}:${version}`, images: Object.fromEntries(images) };
  });
  for (const list of lists) await checkManifestList(list);

  const output = join(dist, "release");
  rmSync(output, { recursive: true, force: true });
  mkdirSync(output);
  for (const [name, path] of Object.entries(assets)) {
    const from = join(dist, path);
    const to = join(output, name);
    if (name.endsWith(".tar.gz")) execFileSync("tar", ["-czf", to, "-C", dirname(from), basename(from)]);
    else copyFileSync(from, to);
  }
  const references = [];
  for (const list of lists) references.push(await pushManifestList(list));
  writeFileSync(join(output, "images.txt"), `${references.join("\n")}\n`);
  const [node = "", loadBalancer = ""] = references;
  writeReleasedPackage(join(dist, `quorumkit-${version}.tgz`), output, { node, loadBalancer }, repositoryUrl);
  writeChecksums(output);
  return references;
}

/**
 * @param {string} version
 * @returns {Record<string, string>} each asset's file or folder in `dist`, by the asset's name
 */
function listAssets(version) {
  const sboms = targets.flatMap((target) =>
    architectures.map((architecture) => [
      `quorumkit-${target}-${version}-${architecture}.cdx.json`,
      `images-${architecture}/quorumkit-${target}.cdx.json`,
    ]),
  );
  return {
    [`quorumkit-${version}.tgz`]: `quorumkit-${version}.tgz`,
    [`quorumkit-sdk-python-${version}.tar.gz`]: "sdks/python",
    [`quorumkit-sdk-go-${version}.tar.gz`]: "sdks/go",
    [`quorumkit-docs-${version}.tar.gz`]: "docs",
    ...Object.fromEntries(sboms),
  };
}

/**
 * @param {string} folder
 * @param {string} repository
 * @returns {string} its image in the folder's images.txt
 */
function readReference(folder, repository) {
  const file = join(folder, "images.txt");
  const lines = readFileSync(file, "utf8").split("\n");
  const reference = lines.find((line) => line.startsWith(`${repository}@`));
  if (reference !== undefined) return reference;
  throw new Problem(step, `${file} lists no image in ${repository}`, [
    "name the registry that the images were pushed to",
  ]);
}

/**
 * Uses the format of `sha256sum --check`.
 * @param {string} folder
 */
function writeChecksums(folder) {
  const hash = (/** @type {string} */ name) => createHash("sha256").update(readFileSync(join(folder, name)));
  const names = readdirSync(folder).sort();
  writeFileSync(join(folder, "SHA256SUMS"), names.map((name) => `${hash(name).digest("hex")}  ${name}\n`).join(""));
}

/** Combines the images of several architectures under one tag, with `docker manifest`. */
import { isDeepStrictEqual } from "node:util";
import { Problem } from "../../installer/problem.mjs";
import { capture } from "../../installer/process.mjs";

/**
 * @typedef {{ tagged: string, images: Record<string, string> }} ManifestList `tagged` is REPOSITORY:TAG, and `images` has a
 * reference by digest for each architecture
 */

/**
 * @param {string} command
 * @param {string} reference
 * @param {string[]} args
 */
function dockerManifest(command, reference, ...args) {
  // The Docker daemon allows plain HTTP on loopback by default, but this command does not.
  const flags = /^(localhost|127\.0\.0\.1)[:/]/.test(reference) ? ["--insecure"] : [];
  return capture("docker", ["manifest", command, ...flags, reference, ...args]);
}

/**
 * @param {string} command
 * @param {string} reference
 * @param {string[]} args
 * @returns {Promise<string>}
 */
async function dockerManifestOrThrow(command, reference, ...args) {
  const { code, stdout, stderr } = await dockerManifest(command, reference, ...args);
  if (code === 0) return stdout;
  throw new Problem(`docker manifest ${command} ${reference}`, stderr.trim(), [
    "check that the registry is reachable and has the images, and that you are logged in: docker login",
  ]);
}

/**
 * @param {ManifestList} list
 * @throws Problem if an image has the wrong architecture, or if the tag has different images
 */
export async function checkManifestList({ tagged, images }) {
  for (const [expected, reference] of Object.entries(images)) {
    const { Descriptor: descriptor } = JSON.parse(await dockerManifestOrThrow("inspect", reference, "--verbose"));
    if (descriptor?.platform?.architecture === expected) continue;
    throw new Problem(`Publishing ${tagged}`, `${reference} is not an image for ${expected}`, [
      `build it on an ${expected} host: npm run images -- --push REGISTRY --architecture ${expected}`,
    ]);
  }
  const { code, stdout, stderr } = await dockerManifest("inspect", tagged);
  if (code !== 0) {
    if (/no such manifest|manifest unknown/.test(stderr)) return;
    throw new Problem(`Inspecting ${tagged}`, stderr.trim(), ["run this again when the registry responds"]);
  }
  const { manifests = [] } = /** @type {{ manifests?: { digest: string }[] }} */ (JSON.parse(stdout));
  const digests = Object.values(images).map((reference) => reference.split("@")[1]);
  if (isDeepStrictEqual(new Set(manifests.map(({ digest }) => digest)), new Set(digests))) return;
  throw new Problem(`Publishing ${tagged}`, "the tag already exists with different images", [
    "release a new version",
    "if this version was never released: delete the tag from the registry, then run this again",
  ]);
}

/**
 * Idempotent.
 * @param {ManifestList} list
 * @returns {Promise<string>} REPOSITORY:TAG@DIGEST
 */
export async function pushManifestList({ tagged, images }) {
  await dockerManifestOrThrow("create", tagged, ...Object.values(images));
  try {
    const digest = /^sha256:[0-9a-f]{64}$/m.exec(await dockerManifestOrThrow("push", tagged))?.[0];
    if (digest !== undefined) return `${tagged}@${digest}`;
    throw new Problem(`Publishing ${tagged}`, "docker manifest push reported no digest", []);
  } finally {
    // Docker would read its local copy instead of the registry in the next run.
    await capture("docker", ["manifest", "rm", tagged]);
  }
}

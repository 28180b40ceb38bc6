/** Node.js releases that can run quorumkit, but have a bug that affects stored data. */

/** The first release of each major version that fixes https://github.com/nodejs/node/issues/63785. Version 25 has none. */
const jsonParseFixes = ["24.22.1", "26.12.1"];

/** A number that sorts like the version. `localeCompare` would load ICU's collation data, 3 MB in every node. */
function versionNumber(version: string): number {
  const [major = 0, minor = 0, patch = 0] = version.split(".").map((part) => Number.parseInt(part, 10));
  return (major * 1000 + minor) * 1000 + patch;
}

/** Describes the known bug in a version of Node.js 24 or later, or returns undefined if it has none. */
export function describeNodejsBug(version: string): string | undefined {
  const major = Number.parseInt(version, 10);
  const fixed = jsonParseFixes.find((release) => Number.parseInt(release, 10) >= major);
  if (fixed === undefined || versionNumber(version) >= versionNumber(fixed)) return undefined;
  return `Node.js ${version} has a JSON.parse bug that can corrupt object keys with escaped characters (fixed in ${fixed})`;
}

/** The download URLs of the tools' official releases. */

/**
 * @typedef {(version: string, platform: string, architecture: string) => Release | undefined} ReleaseResolver takes the platform and
 * architecture names of `process`; returns undefined if no release is published
 * @typedef {{ archive: string, url: string, checksumsUrl: string, program?: string }} Release if `program` is set, the
 * download is a bare executable, which is saved under that name
 */

/** @type {ReleaseResolver} */
export const pulumiRelease = (version, platform, architecture) => {
  const systems = { linux: "linux", darwin: "darwin", win32: "windows" };
  const system = systems[/** @type {keyof typeof systems} */ (platform)];
  if (system === undefined || !["x64", "arm64"].includes(architecture)) return undefined;
  const archive = `pulumi-v${version}-${system}-${architecture}.${system === "windows" ? "zip" : "tar.gz"}`;
  const base = "https://get.pulumi.com/releases/sdk";
  return { archive, url: `${base}/${archive}`, checksumsUrl: `${base}/pulumi-${version}-checksums.txt` };
};

/** @type {ReleaseResolver} */
export const etcdRelease = (version, platform, architecture) => {
  const published = {
    "linux-x64": "linux-amd64",
    "linux-arm64": "linux-arm64",
    "darwin-x64": "darwin-amd64",
    "darwin-arm64": "darwin-arm64",
    "win32-x64": "windows-amd64",
  };
  const target = published[/** @type {keyof typeof published} */ (`${platform}-${architecture}`)];
  if (target === undefined) return undefined;
  const archive = `etcd-v${version}-${target}.${platform === "linux" ? "tar.gz" : "zip"}`;
  const base = `https://github.com/etcd-io/etcd/releases/download/v${version}`;
  return { archive, url: `${base}/${archive}`, checksumsUrl: `${base}/SHA256SUMS` };
};

/** @param {string} platform @param {string} architecture @returns {"amd64" | "arm64" | undefined} */
export function toLinuxGoArch(platform, architecture) {
  const architectures = /** @type {const} */ ({ x64: "amd64", arm64: "arm64" });
  return platform === "linux" ? architectures[/** @type {keyof typeof architectures} */ (architecture)] : undefined;
}

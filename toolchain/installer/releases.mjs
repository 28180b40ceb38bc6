/** The download URLs of the tools' official releases. Each cites the files of that project that determine the names. */

/**
 * @typedef {(version: string, platform: string, architecture: string) => Release | Release[] | undefined} ReleaseResolver takes
 * the platform and architecture names of `process`; returns an array if each executable is published separately, and
 * undefined if no release is published
 * @typedef {{ archive: string, url: string, checksumsUrl: string, program?: string, tree?: boolean }} Release if `program`
 * is set, the download is a bare executable, which is saved under that name; `tree` keeps all files of the archive
 */

/**
 * pulumi/pulumi: `.goreleaser.yml` names the archive, `.github/workflows/sign.yml` writes the checksums, and `release.yml`
 * uploads both.
 * @type {ReleaseResolver}
 */
export const pulumiRelease = (version, platform, architecture) => {
  const systems = { linux: "linux", darwin: "darwin", win32: "windows" };
  const system = systems[/** @type {keyof typeof systems} */ (platform)];
  if (system === undefined || !["x64", "arm64"].includes(architecture)) return undefined;
  const archive = `pulumi-v${version}-${system}-${architecture}.${system === "windows" ? "zip" : "tar.gz"}`;
  const base = "https://get.pulumi.com/releases/sdk";
  return { archive, url: `${base}/${archive}`, checksumsUrl: `${base}/pulumi-${version}-checksums.txt` };
};

/** etcd-io/etcd: `scripts/build-binary.sh` and `scripts/release.sh`. @type {ReleaseResolver} */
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
  return githubRelease("etcd-io/etcd", version, archive, "SHA256SUMS");
};

/** google/go-containerregistry: `.goreleaser.yml`. @type {ReleaseResolver} */
export const craneRelease = (version, platform, architecture) => {
  const system = { linux: "Linux", darwin: "Darwin", win32: "Windows" }[platform];
  const cpu = { x64: "x86_64", arm64: "arm64" }[architecture];
  if (system === undefined || cpu === undefined) return undefined;
  return githubRelease(
    "google/go-containerregistry",
    version,
    `go-containerregistry_${system}_${cpu}.tar.gz`,
    "checksums.txt",
  );
};

/**
 * @param {string} repository
 * @param {string} version
 * @param {string} archive
 * @param {string} checksums
 * @returns {Release}
 */
export function githubRelease(repository, version, archive, checksums = `${archive}.sha256`) {
  const base = `https://github.com/${repository}/releases/download/v${version}`;
  return { archive, url: `${base}/${archive}`, checksumsUrl: `${base}/${checksums}` };
}

/**
 * @param {(version: string, goArch: "amd64" | "arm64") => Release | Release[]} resolve
 * @returns {ReleaseResolver}
 */
export function linuxRelease(resolve) {
  return (version, platform, architecture) => {
    const goArch = toLinuxGoArch(platform, architecture);
    return goArch && resolve(version, goArch);
  };
}

/**
 * @param {string} platform
 * @param {string} architecture
 * @returns {"amd64" | "arm64" | undefined}
 */
export function toLinuxGoArch(platform, architecture) {
  const architectures = /** @type {const} */ ({ x64: "amd64", arm64: "arm64" });
  return platform === "linux" ? architectures[/** @type {keyof typeof architectures} */ (architecture)] : undefined;
}

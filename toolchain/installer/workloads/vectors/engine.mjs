import { toLinuxGoArch } from "../../releases.mjs";

/**
 * Weaviate. It has no `--version` flag, so an executable on PATH is not used unless the variable names it.
 *
 * @type {import("../../tools.mjs").EngineTool}
 */
export const weaviateTool = {
  name: "weaviate",
  title: "Weaviate",
  variable: "QUORUMKIT_WEAVIATE",
  version: "1.33.18",
  minimumVersion: "1.33.18",
  inNodeImage: true,
  builds: [{ binary: "weaviate", folder: "weaviate", package: "github.com/weaviate/weaviate/cmd/weaviate-server" }],
  release: (version, platform, architecture) => {
    const goArch = toLinuxGoArch(platform, architecture);
    if (goArch === undefined) return undefined;
    const archive = `weaviate-v${version}-linux-${goArch}.tar.gz`;
    const base = `https://github.com/weaviate/weaviate/releases/download/v${version}`;
    return { archive, url: `${base}/${archive}`, checksumsUrl: `${base}/weaviate_${version}_checksums.txt` };
  },
  install: "https://github.com/weaviate/weaviate/releases/tag/v1.33.18",
};

import { githubRelease, linuxRelease } from "../../releases.mjs";

/**
 * Weaviate. It has no `--version` flag, so an executable on PATH is not used unless the variable names it.
 *
 * @type {import("../../tools.mjs").EngineTool}
 */
export const weaviateTool = {
  name: "weaviate",
  title: "Weaviate",
  variable: "QUORUMKIT_WEAVIATE",
  version: "1.39.16",
  builtVersion: "1.39.0",
  minimumVersion: "1.39.0",
  inNodeImage: true,
  builds: [{ binary: "weaviate", folder: "weaviate", package: "github.com/weaviate/weaviate/cmd/weaviate-server" }],
  // weaviate/weaviate: `.github/workflows/release.yaml`.
  release: linuxRelease((version, arch) =>
    githubRelease("weaviate/weaviate", version, `weaviate-v${version}-linux-${arch}.tar.gz`),
  ),
  install: "https://github.com/weaviate/weaviate/releases/tag/v1.39.16",
};

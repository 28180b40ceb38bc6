import { githubRelease, toLinuxGoArch } from "../../releases.mjs";

/**
 * Ollama. The conda-forge build runs on the CPU only; GPUs need the official release.
 *
 * @type {import("../../tools.mjs").EngineTool}
 */
export const ollamaTool = {
  name: "ollama",
  title: "Ollama",
  variable: "QUORUMKIT_OLLAMA",
  version: "0.24.0",
  minimumVersion: "0.9.0",
  // Nothing listens there, so it prints its own version instead of that of a running server.
  versionCommand: { args: ["--version"], env: { OLLAMA_HOST: "127.0.0.1:9" } },
  requestedBy: { value: "beside", identifier: "modelServers" },
  builds: [],
  condaPackages: ["ollama=0.24.0=cpu*"],
  // The release is over a gigabyte, mostly GPU libraries.
  preferConda: true,
  // ollama/ollama: `.github/workflows/release.yaml` and `scripts/build_darwin.sh`.
  release: (version, platform, architecture) => {
    const goArch = toLinuxGoArch(platform, architecture);
    const archive = platform === "darwin" ? "ollama-darwin.tgz" : goArch && `ollama-linux-${goArch}.tar.zst`;
    return archive === undefined ? undefined : githubRelease("ollama/ollama", version, archive, "sha256sum.txt");
  },
  install: "https://ollama.com/download, or your package manager",
};

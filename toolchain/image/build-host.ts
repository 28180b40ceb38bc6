/** The images contain the build host's binaries, so the host determines their platform. */
import process from "node:process";
import { Problem } from "../installer/scripts.ts";
import type { Architecture } from "./names.ts";

const systems: Readonly<Record<string, string>> = { darwin: "macOS", win32: "Windows" };

const released = "install the package of a release, which needs no build: see docs/installing.md";

/**
 * @param architecture of the hosts that will run the images. Default: any.
 * @throws Problem with remedies
 */
export function checkBuildHost(
  architecture?: Architecture,
  { platform, arch }: { platform: string; arch: string } = process,
): void {
  const own = arch === "x64" ? "amd64" : arch;
  const elsewhere = `run this on a Linux host${architecture === undefined ? "" : ` with an ${architecture} CPU`}, such as a CI runner or a virtual machine`;
  if (platform !== "linux") {
    const reason = `the images contain this host's binaries, so they cannot be built on ${systems[platform] ?? platform}`;
    throw new Problem("Building the images", reason, [elsewhere, released]);
  }
  if (architecture === undefined || architecture === own) return;
  throw new Problem(
    "Building the images",
    `the images contain this host's binaries, which are for ${own} and would not run on ${architecture}`,
    [elsewhere, `if the images will run on ${own}: set the architecture to ${own}`, released],
  );
}

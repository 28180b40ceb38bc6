// npm runs this after each installation of this repository, and before it packs it. Only then there is something to do:
// who installs `quorumkit` from a git URL gets what is built here.
import { execFileSync } from "node:child_process";
import { fileURLToPath } from "node:url";
import process from "node:process";

// Not a `prepack` script: other package managers run that one when they install from a git URL.
if (process.env.npm_command === "pack") {
  console.error(
    "`npm pack` would publish this repository's own package.json. Run `npm run build`: it writes the tarball to dist/.",
  );
  process.exit(1);
}

if (process.env.npm_package_resolved) {
  const build = fileURLToPath(new URL("build.ts", import.meta.url));
  // The Node.js of the repository, which npm puts first on the PATH.
  execFileSync("node", [build, "--unpacked"], { stdio: "inherit" });
}

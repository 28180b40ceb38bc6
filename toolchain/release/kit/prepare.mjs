// npm runs this after every install of this repository and before packing it. It builds only if `quorumkit` is being
// installed from a git URL.
import { execFileSync } from "node:child_process";
import { fileURLToPath } from "node:url";
import process from "node:process";

// This is not a `prepack` script, because other package managers run that when they install from a git URL.
if (process.env.npm_command === "pack") {
  console.error(
    "`npm pack` would publish this repository's own package.json. Run `npm run build`: it writes the tarball to dist/.",
  );
  process.exit(1);
}

// pnpm and Yarn do not say that they are preparing a dependency. The repository itself is installed only with npm.
const isOtherManager = /^(?:pnpm|yarn)\//.test(process.env.npm_config_user_agent ?? "");

if (process.env.npm_package_resolved || isOtherManager) {
  const build = fileURLToPath(new URL("build.ts", import.meta.url));
  // This is the repository's pinned Node.js, which npm puts first on PATH.
  execFileSync("node", [build, "--unpacked"], { stdio: "inherit" });
}

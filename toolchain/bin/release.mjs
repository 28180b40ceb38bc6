// `npm run release`: the steps of .github/workflows/release.yml that no other script covers. It needs no npm packages.
import { join } from "node:path";
import process from "node:process";
import { root } from "../installer/environment.mjs";
import { Problem } from "../installer/problem.mjs";
import { assembleRelease } from "../release/publish/assets.mjs";
import { checkTag, getRegistry, readVersion } from "../release/publish/tag.mjs";
import { runCommand } from "./options.mjs";

const help = `npm run release -- COMMAND: runs a step of the release workflow. See "Releasing" in CONTRIBUTING.md.

  check TAG          check that TAG is "v" followed by the version in every package.json. In GitHub Actions, also print
                     registry=NAME, the repository's container registry
  assemble REGISTRY  push the multi-arch manifests REGISTRY/IMAGE:VERSION, and write the release assets to dist/release.
                     The package there defaults to these images
  --help             print this help

assemble reads from dist/ what npm run build, sdks and docs:build wrote, and from dist/images-amd64 and dist/images-arm64 the
images.txt and the SBOMs that npm run images -- --push wrote on a host of that architecture.`;

await runCommand({ name: "npm run release", help, positionals: true }, async (_values, positionals) => {
  const [command, argument = ""] = positionals;
  if (positionals.length !== 2 || (command !== "check" && command !== "assemble")) {
    throw new Problem("Parsing the options of npm run release", "expected check TAG or assemble REGISTRY", [
      "list the options: npm run release -- --help",
    ]);
  }
  const { GITHUB_SERVER_URL: server, GITHUB_REPOSITORY: repository } = process.env;
  if (command === "assemble") {
    const url = server && repository && `${server}/${repository}`;
    console.log((await assembleRelease(join(root, "dist"), readVersion(root), argument, url)).join("\n"));
    return 0;
  }
  checkTag(root, argument);
  if (server && repository) console.log(`registry=${getRegistry(server, repository)}`);
  return 0;
});

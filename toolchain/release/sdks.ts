/** `npm run sdks`: generates the Python and Go SDKs from the provider's schema, into dist/sdks/python and dist/sdks/go. */
import { execFileSync } from "node:child_process";
import { rmSync } from "node:fs";
import { join, relative } from "node:path";
import process from "node:process";
import { schemaFile } from "@quorumkit/components/internal/provider/core/server.ts";
import { executableName } from "../installer/locate.mjs";
import { ensureBuilt } from "../installer/provide-tool.mjs";
import { pulumiDependencies } from "../installer/tools.mjs";
import { root } from "./kit/paths.ts";

/** `pulumi package gen-sdk` needs current language hosts, which cannot be built from a Go module proxy. */
const generator = {
  name: "generate-sdks",
  version: "(Pulumi 3.259.0)",
  builds: [
    {
      binary: "generate-sdks",
      folder: join(import.meta.dirname, "go", "generate-sdks"),
      package: ".",
      unoptimized: pulumiDependencies,
    },
  ],
  install: "go build in toolchain/release/go/generate-sdks",
};

const program = join(await ensureBuilt(generator, []), executableName(generator.name));
const output = join(root, "dist", "sdks");
rmSync(output, { recursive: true, force: true });
execFileSync(program, [schemaFile, output], { stdio: "inherit" });
console.log(`generated ${relative(process.cwd(), output)}`);

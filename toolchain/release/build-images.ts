/** The part of `npm run images` that runs on the pinned Node.js. Its argument is the validated options, as JSON. */
import { rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import process from "node:process";
import { type ImagesOptions, runImages } from "@quorumkit/cli/internal/images.ts";
import { buildImages } from "../image/images.ts";
import { runMain } from "../installer/scripts.ts";

await runMain(async () => {
  const root = join(import.meta.dirname, "..", "..");
  const options = JSON.parse(process.argv[2] ?? '{ "cache": true }') as ImagesOptions;
  const output = join(root, "dist");
  const buildAndRecord: typeof buildImages = async (request) => {
    const result = await buildImages(request);
    const file = join(output, "images.txt");
    // The file must describe the same build as the SBOMs beside it.
    if (request.registry === undefined) rmSync(file, { force: true });
    else writeFileSync(file, `${Object.values(result.references).join("\n")}\n`);
    return result;
  };
  console.log(await runImages({ ...options, output }, root, buildAndRecord));
  return 0;
});

/** Python packages of the benchmark's peers. Each requirements file is installed once into its own virtual environment. */
import { createHash } from "node:crypto";
import { existsSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { basename, join } from "node:path";
import { run } from "../support/command.ts";
import { cacheDirectory, ensureDebianPackages, publishDirectory } from "../support/toolchain.ts";

const python = "/usr/bin/python3";

/** In ms; the download is large. */
const installLimit = 900_000;

/**
 * @param requirements a file that pins every package, including dependencies
 * @returns the Python interpreter that has the packages
 * @throws if they are not installed yet and PyPI is unreachable
 */
export async function providePython(requirements: string): Promise<string> {
  await ensureDebianPackages(["python3-venv"]);
  const wanted = await readFile(requirements, "utf8");
  const version = await run(python, ["--version"]);
  const key = createHash("sha256").update(`${version}\n${wanted}`).digest("hex").slice(0, 16);
  const directory = join(cacheDirectory("python"), `${basename(requirements, "-requirements.txt")}-${key}`);
  if (!existsSync(directory)) {
    await publishDirectory(directory, async (temporary) => {
      await run(python, ["-m", "venv", temporary]);
      const pip = ["-m", "pip", "install", "--quiet", "--no-deps", "--no-compile", "--requirement", requirements];
      await run(join(temporary, "bin", "python"), pip, { timeout: installLimit });
    });
  }
  return join(directory, "bin", "python");
}

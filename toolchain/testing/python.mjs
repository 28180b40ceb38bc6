/** Python packages that tests and benchmarks run. Each requirements file is installed once into its own virtual environment. */
import { createHash } from "node:crypto";
import { existsSync, readFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { publishDirectory, toolsDirectory } from "../installer/cache.mjs";
import { ensureDebianPackages } from "./debian.mjs";
import { Problem } from "../installer/problem.mjs";
import { capture } from "../installer/process.mjs";

const python = "/usr/bin/python3";

/** In ms; the download may be large. */
const installLimit = 900_000;

/**
 * @param {string} requirements a file that pins every package, including dependencies
 * @returns {Promise<string>} the Python interpreter that has the packages
 * @throws if they are not installed yet and PyPI is unreachable
 */
export async function providePython(requirements) {
  const name = basename(requirements, "-requirements.txt");
  const run = async (/** @type {string} */ program, /** @type {string[]} */ args) => {
    const { code, stdout, stderr } = await capture(program, args, { timeout: installLimit });
    if (code === 0) return stdout;
    throw new Problem(`Installing ${name} from PyPI`, stderr, [
      "check the network and pip's index, then run this again",
    ]);
  };
  await ensureDebianPackages(["python3-venv"]);
  const inputs = `${await run(python, ["--version"])}\n${readFileSync(requirements, "utf8")}`;
  const key = createHash("sha256").update(inputs).digest("hex").slice(0, 16);
  const directory = join(dirname(toolsDirectory()), "python", `${name}-${key}`);
  if (!existsSync(directory)) {
    await publishDirectory(directory, async (temporary) => {
      await run(python, ["-m", "venv", temporary]);
      const pip = ["-m", "pip", "install", "--quiet", "--no-deps", "--no-compile", "--requirement", requirements];
      await run(join(temporary, "bin", "python"), pip);
    });
  }
  return join(directory, "bin", "python");
}

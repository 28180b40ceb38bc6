/** Installs the Python clients and kombu's tests. The part runs this file before it loses the network. */
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { run } from "../support/command.ts";
import { cacheDirectory, providePython, publishDirectory } from "../support/toolchain.ts";

const requirements = join(import.meta.dirname, "sqs-requirements.txt");
export const python: string = await providePython(requirements);

const [, version = ""] = /^kombu==(.*)$/m.exec(readFileSync(requirements, "utf8")) ?? [];
const name = `kombu-${version}`;

/** Has `t/`, which only the source distribution contains, and pytest's settings. */
export const kombuTests: string = join(cacheDirectory("python"), `${name}-tests`);

if (!existsSync(kombuTests)) {
  await publishDirectory(kombuTests, async (cwd) => {
    await run(python, ["-m", "pip", "download", "--no-deps", "--no-binary=kombu", `kombu==${version}`], { cwd });
    await run("tar", ["-xzf", `${name}.tar.gz`, "--strip-components=1", `${name}/t`, `${name}/setup.cfg`], { cwd });
  });
}

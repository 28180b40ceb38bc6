/** Locates the programs that a node starts, and the launcher that makes them exit with the node. */
import { execFile } from "node:child_process";
import { constants } from "node:fs";
import { access } from "node:fs/promises";
import { delimiter, join } from "node:path";
import { promisify } from "node:util";

export type Environment = Readonly<Record<string, string | undefined>>;

interface ProgramSearch {
  /** The path from the config. `option` is the name of that config option. */
  configured: string | undefined;
  option: string;
  /** The environment variable to use if the config has no path. */
  variable: string;
  environment: Environment;
  createError: (problem: string) => Error;
}

/**
 * Locates a program through the config, then the environment, then the PATH.
 * @throws the error from `createError`
 */
export async function locateProgram(name: string, search: ProgramSearch): Promise<string> {
  const { configured, option, variable, environment, createError } = search;
  const fromEnvironment = environment[variable] === "" ? undefined : environment[variable];
  const path = configured ?? fromEnvironment ?? (await findOnPath(name, environment));
  if (path === undefined) throw createError(`${name} was not found on the PATH`);
  if (await isExecutable(path)) return path;
  throw createError(`${configured === undefined ? variable : option}: ${path} is not an executable file`);
}

/** Returns the program's path, or undefined if it is not on the environment's PATH. */
export async function findOnPath(name: string, environment: Environment): Promise<string | undefined> {
  for (const directory of (environment["PATH"] ?? "").split(delimiter)) {
    const path = join(directory, name);
    if (directory !== "" && (await isExecutable(path))) return path;
  }
  return undefined;
}

export function isExecutable(path: string): Promise<boolean> {
  return access(path, constants.X_OK).then(
    () => true,
    () => false,
  );
}

/**
 * Returns a command prefix that makes a program exit whenever this process does: util-linux's `setpriv --pdeathsig`. Empty
 * if that is unavailable.
 */
export async function getLauncherPrefix(program: string, environment: Environment): Promise<readonly string[]> {
  const setpriv = process.platform === "linux" ? await findOnPath("setpriv", environment) : undefined;
  if (setpriv === undefined) return [];
  const flags = ["--pdeathsig", "TERM"];
  // BusyBox's `setpriv` lacks this option.
  return promisify(execFile)(setpriv, [...flags, program, "--version"], { timeout: 10_000 }).then(
    () => [setpriv, ...flags],
    () => [],
  );
}

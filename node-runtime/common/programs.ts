/** Locates the programs that a node starts, and the launcher that makes them exit with the node. */
import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { findOnPath, isExecutable } from "@quorumkit/schema/internal/kit/find-on-path.ts";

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
export function locateProgram(name: string, search: ProgramSearch): string {
  const { configured, option, variable, environment, createError } = search;
  const fromEnvironment = environment[variable] === "" ? undefined : environment[variable];
  const path = configured ?? fromEnvironment ?? findOnPath(name, environment["PATH"] ?? "");
  if (path === undefined) throw createError(`${name} was not found on the PATH`);
  if (isExecutable(path)) return path;
  throw createError(`${configured === undefined ? variable : option}: ${path} is not an executable file`);
}

/**
 * Returns a command prefix that makes a program exit whenever this process does: util-linux's `setpriv --pdeathsig`. Empty
 * if that is unavailable.
 */
export async function getLauncherPrefix(program: string, environment: Environment): Promise<readonly string[]> {
  const setpriv = process.platform === "linux" ? findOnPath("setpriv", environment["PATH"] ?? "") : undefined;
  if (setpriv === undefined) return [];
  const flags = ["--pdeathsig", "TERM"];
  // BusyBox's `setpriv` lacks this option.
  return promisify(execFile)(setpriv, [...flags, program, "--version"], { timeout: 10_000 }).then(
    () => [setpriv, ...flags],
    () => [],
  );
}

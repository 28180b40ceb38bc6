/** Reads a config file in YAML or JSON (a subset of YAML). */
import { constants } from "node:fs";
import { open } from "node:fs/promises";
import { decodeText, dialectOf, readLocated, type LocatedDocument, systemNames } from "@quorumkit/schema";
import { ConfigError, createFileProblem } from "./problems.ts";

/** Larger files are rejected before parsing. */
export const maximumFileBytes = 1024 * 1024;

export interface ConfigFile {
  path: string;
  text: string;
  value: unknown;
  /** The syntax tree, including comments, for callers that edit the file. */
  tree: LocatedDocument["tree"];
  /** Returns an option's location, such as `node.yaml:12:3`. */
  where: (path: string) => string;
}

/**
 * Reads and parses a file.
 * @throws ConfigError if it is unreadable, too large, not text, or has syntax errors (including duplicate keys)
 */
export async function readConfigFile(path: string): Promise<ConfigFile> {
  const text = await readText(path, maximumFileBytes);
  const located = parse(path, text);
  return {
    path,
    text,
    value: located.value,
    tree: located.tree,
    where: (option) => {
      const { line, column } = located.locate(option);
      return `${path}:${line}:${column}`;
    },
  };
}

/**
 * Reads a small text file.
 * @throws ConfigError
 */
export async function readText(path: string, limitBytes: number): Promise<string> {
  let bytes: Buffer;
  try {
    // Non-blocking, so that a named pipe at this path causes an error instead of a hang.
    const file = await open(path, constants.O_RDONLY | constants.O_NONBLOCK);
    try {
      const { size, mode } = await file.stat();
      if ((mode & constants.S_IFMT) !== constants.S_IFREG) throw createUnreadableError(path, "is not a regular file");
      if (size > limitBytes) throw createUnreadableError(path, `is ${size} bytes long; the limit is ${limitBytes}`);
      bytes = await file.readFile();
    } finally {
      await file.close();
    }
  } catch (error) {
    if (error instanceof ConfigError) throw error;
    const problem = createFileProblem(path, `cannot be read: ${describeError(error)}`, "a readable file");
    throw new ConfigError([{ ...problem, passing: true }]);
  }
  const text = decodeText(bytes);
  if (text === undefined) throw createUnreadableError(path, "is not UTF-8 text");
  return text;
}

function parse(path: string, text: string): LocatedDocument {
  // YAML is more permissive than JSON. A `.json` file must be valid JSON, because other tools may read it.
  const located = readLocated(text, [], dialectOf(path));
  if (located.syntaxErrors.length > 0) {
    throw new ConfigError(
      located.syntaxErrors.map(({ message, line, column }) =>
        createFileProblem(`${path}:${line}:${column}`, message, "well-formed YAML or JSON"),
      ),
    );
  }
  if (located.value === null || located.value === undefined) {
    const problem = createFileProblem(
      path,
      "the file is empty",
      `a map of options, for example \`system: ${systemNames[0]}\``,
    );
    throw new ConfigError([{ ...problem, passing: true }]);
  }
  return located;
}

function createUnreadableError(path: string, message: string): ConfigError {
  return new ConfigError([createFileProblem(path, message, "a readable file")]);
}

const fileErrorReasons: Readonly<Record<string, string>> = {
  ENOENT: "no such file",
  EACCES: "permission denied",
  EISDIR: "it is a directory",
  ENOTDIR: "a component of the path is not a directory",
};

/** Describes an error in one line. */
export function describeError(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  const { code } = error as NodeJS.ErrnoException;
  const known = code === undefined ? undefined : fileErrorReasons[code];
  return known ?? error.message.split("\n")[0] ?? "unknown";
}

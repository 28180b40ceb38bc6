/** Finds stack files as Pulumi does: next to Pulumi.yaml, or in its `stackConfigDir`. */
import { type Dirent, existsSync, readdirSync, readFileSync } from "node:fs";
import { dirname, extname, join, resolve } from "node:path";
import { decodeText, mapAt, readLocated } from "@quorumkit/schema";

const reasons: Readonly<Record<string, string>> = {
  ENOENT: "no such file",
  EISDIR: "it is a directory",
  ENOTDIR: "a component of the path is not a directory",
  EILSEQ: "it is not UTF-8 text",
  EACCES: "permission denied",
};

/** Reads a text file in any encoding that `decodeText` supports. */
export function readTextFile(path: string): string {
  const text = decodeText(readFileSync(path));
  if (text === undefined) throw Object.assign(new Error(`${path} is not UTF-8 text`), { code: "EILSEQ" });
  return text;
}

export function whyUnreadable(error: unknown): string {
  const { code = "", message } = error as NodeJS.ErrnoException;
  return reasons[code] ?? message;
}

export interface Project {
  name: string | undefined;
  /** The provider plugins that the project declares. */
  providers: readonly string[];
  directory: string;
  stackDirectory: string;
  /** Extension of the stack files, for example `.yaml`. */
  extension: string;
}

interface ProjectFile {
  name?: unknown;
  stackConfigDir?: unknown;
  plugins?: { providers?: { name?: unknown }[] };
}

const projectFiles = ["Pulumi.yaml", "Pulumi.yml", "Pulumi.json"];

/** Returns the project that contains a directory, or undefined. */
export function findProject(from: string): Project | undefined {
  for (let directory = resolve(from); ; directory = dirname(directory)) {
    const file = projectFiles.map((name) => join(directory, name)).find((path) => existsSync(path));
    if (file !== undefined) {
      const { value, syntaxErrors } = readLocated(readTextFile(file), [], "pulumi");
      for (const { line, column, message } of syntaxErrors) throw new Error(`${file}:${line}:${column}: ${message}`);
      const { name, stackConfigDir, plugins } = mapAt(value) as ProjectFile;
      return {
        name: typeof name === "string" ? name : undefined,
        providers: plugins?.providers?.map((provider) => String(provider.name)) ?? [],
        directory,
        stackDirectory: typeof stackConfigDir === "string" ? join(directory, stackConfigDir) : directory,
        extension: extname(file),
      };
    }
    if (dirname(directory) === directory) return undefined;
  }
}

/** Returns the project name, which is the default namespace of config keys. Empty if there is no project. */
export function findProjectName(from: string): string {
  return findProject(from)?.name ?? "";
}

/** Returns the sorted names of the stacks that have a file. */
export function listStacks(from: string): string[] {
  const { stackDirectory = from, extension = ".yaml" } = findProject(from) ?? {};
  if (!existsSync(stackDirectory)) return [];
  return readdirSync(stackDirectory)
    .flatMap((file) => (extname(file) === extension ? (/^Pulumi\.(.+)\.\w+$/.exec(file)?.[1] ?? []) : []))
    .sort();
}

export function stackFile(stack: string, from: string): string {
  const { stackDirectory = from, extension = ".yaml" } = findProject(from) ?? {};
  return join(stackDirectory, `Pulumi.${stack}${extension}`);
}

/**
 * Yields candidates for `--config-file`, which Pulumi does not pass to programs: a directory's files, then its
 * subdirectories'.
 */
export function* listConfigFiles(directory: string, depth = 3): Generator<string> {
  let entries: Dirent[];
  try {
    entries = readdirSync(directory, { withFileTypes: true }).filter(({ name }) => !/^(?:\.|node_modules$)/.test(name));
  } catch {
    return;
  }
  yield* entries.filter(({ name }) => /\.(?:ya?ml|json)$/.test(name)).map(({ name }) => join(directory, name));
  if (depth === 0) return;
  for (const entry of entries) if (entry.isDirectory()) yield* listConfigFiles(join(directory, entry.name), depth - 1);
}

/** Finds the files of stacks, as Pulumi does: beside Pulumi.yaml, or in the `stackConfigDir` that it names. */
import { type Dirent, existsSync, readdirSync, readFileSync } from "node:fs";
import { dirname, extname, join, resolve } from "node:path";
import { decodeText, mapAt, readLocated } from "@quorumkit/schema";

const reasons: Readonly<Record<string, string>> = {
  ENOENT: "there is no such file",
  EISDIR: "it is a directory",
  ENOTDIR: "a part of its path is no directory",
  EILSEQ: "it is not UTF-8 text",
  EACCES: "this account may not read it",
};

/** Its text, however an editor has saved it. */
export function readTextFile(path: string): string {
  const text = decodeText(readFileSync(path));
  if (text === undefined) throw Object.assign(new Error(`${path} is not UTF-8 text`), { code: "EILSEQ" });
  return text;
}

/** Why a file can't be read, in a few words. */
export function whyUnreadable(error: unknown): string {
  const { code = "", message } = error as NodeJS.ErrnoException;
  return reasons[code] ?? message;
}

/** A Pulumi project. */
export interface Project {
  name: string | undefined;
  /** Plugins that it names itself. */
  providers: readonly string[];
  directory: string;
  /** Where its stack files are. */
  stackDirectory: string;
  /** That of its stack files: `.yaml`. */
  extension: string;
}

/** What is read of its file. */
interface ProjectFile {
  name?: unknown;
  stackConfigDir?: unknown;
  plugins?: { providers?: { name?: unknown }[] };
}

const projectFiles = ["Pulumi.yaml", "Pulumi.yml", "Pulumi.json"];

/** The project around a directory; undefined where there is none. */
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

/** Its name, which keys of stack files get where they have no namespace; empty where there is no project. */
export function projectNameAt(from: string): string {
  return findProject(from)?.name ?? "";
}

/** The stacks that have a file, by their names. */
export function listStacks(from: string): string[] {
  const { stackDirectory = from, extension = ".yaml" } = findProject(from) ?? {};
  if (!existsSync(stackDirectory)) return [];
  return readdirSync(stackDirectory)
    .flatMap((file) => (extname(file) === extension ? (/^Pulumi\.(.+)\.\w+$/.exec(file)?.[1] ?? []) : []))
    .sort();
}

/** The path of a stack's file. */
export function stackFile(stack: string, from: string): string {
  const { stackDirectory = from, extension = ".yaml" } = findProject(from) ?? {};
  return join(stackDirectory, `Pulumi.${stack}${extension}`);
}

/** Files that `--config-file` may have named, which Pulumi tells no program: those of a folder, then of the folders in it. */
export function* configFilesIn(directory: string, depth = 3): Generator<string> {
  let entries: Dirent[];
  try {
    entries = readdirSync(directory, { withFileTypes: true }).filter(({ name }) => !/^(?:\.|node_modules$)/.test(name));
  } catch {
    return;
  }
  yield* entries.filter(({ name }) => /\.(?:ya?ml|json)$/.test(name)).map(({ name }) => join(directory, name));
  if (depth === 0) return;
  for (const entry of entries) if (entry.isDirectory()) yield* configFilesIn(join(directory, entry.name), depth - 1);
}

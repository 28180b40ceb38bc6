/** The inputs and output files of the Compose and Swarm renderers. */
import { documentText } from "@quorumkit/schema";
import { Document, Scalar, visit } from "yaml";
import type { PlannedService, ServiceFile } from "../../../plan/service.ts";

export interface OutputFile {
  /** Relative to the output directory, with `/` as separator. */
  path: string;
  text: string;
  /** If true, only the file's owner may read it. */
  secret: boolean;
  /** The container user that reads it from the host. Undefined if only the Docker CLI reads it. */
  reader?: { uid: number; gid: number };
}

export interface OutputFiles {
  /** Path of the file that is passed to Docker. It is included in `files`. */
  main: string;
  /** Sorted by path. */
  files: OutputFile[];
}

/** Values that a plan refers to but that are generated at deployment. */
export interface Materials {
  /** Secret file contents by their name in the plan, for example `join-token`. */
  texts: Readonly<Record<string, string>>;
  /** HMAC key for the hashes in Swarm secret names, so that a secret cannot be guessed from its name. */
  nameKey: string;
}

/** Returns a planned file's content. Throws if the materials lack it, which means that they are for a different plan. */
export function resolveContent(
  { name: service }: Pick<PlannedService, "name">,
  { name, content }: ServiceFile,
  { texts }: Pick<Materials, "texts">,
): { text: string; secret: boolean } {
  if ("text" in content) return { text: content.text, secret: content.secret === true };
  const text = texts[content.from];
  if (text === undefined) throw new Error(`no value was generated for ${content.from} (file ${name} of ${service})`);
  return { text, secret: true };
}

/** Sorts the files. Rejects duplicate paths, because one file would overwrite the other. */
export function collectOutputFiles(main: OutputFile, others: readonly OutputFile[]): OutputFiles {
  const files = [main, ...others].sort((a, b) => (a.path < b.path ? -1 : 1));
  for (const [index, { path }] of files.entries()) {
    if (files[index + 1]?.path === path) throw new Error(`the plan has two files at ${path}`);
  }
  return { main: main.path, files };
}

/** Joins parts into a path below the output directory. Throws if a part could escape it. */
export function joinOutputPath(...parts: readonly string[]): string {
  const names = parts.flatMap((part) => part.split("/")).filter((name) => name !== "");
  if (names.some((name) => name === "." || name === "..")) throw new Error(`invalid output path: ${parts.join("/")}`);
  return names.join("/");
}

/** `undefined` values are omitted. */
export type YamlValue = string | number | boolean | Scalar | YamlValue[] | { [key: string]: YamlValue | undefined };

/** A number that is written in octal, for file modes. */
export function octal(mode: number): Scalar {
  const scalar = new Scalar(mode);
  scalar.format = "OCT";
  return scalar;
}

/** Renders a YAML file with a header comment. Doubles every `$` in values to prevent interpolation. */
export function renderYaml(comment: readonly string[], value: YamlValue): string {
  const document = new Document(value, { aliasDuplicateObjects: false });
  visit(document, {
    Scalar(position, scalar) {
      if (typeof scalar.value !== "string") return;
      const text = position === "key" ? scalar.value : scalar.value.replaceAll("$", "$$$$");
      scalar.value = text;
      scalar.type = isPlain(text) ? "PLAIN" : "QUOTE_DOUBLE";
    },
  });
  const lines = comment.map((line) => (line === "" ? "#" : `# ${line}`));
  return `${lines.join("\n")}\n${documentText(document, { lineWidth: 0 })}`;
}

/** Strings that are safe without quotes. Docker's parsers read `on` as a boolean, and `1:30`, `e0` and `e-0` as numbers. */
const plain = /^(?:\.?\/|--?)?(?![eE][-+]?\d)[A-Za-z][A-Za-z0-9_./:-]*[A-Za-z0-9]$/;
const reservedWords = new Set(["no", "yes", "on", "off", "true", "false", "null"]);

function isPlain(text: string): boolean {
  return plain.test(text) && !reservedWords.has(text.toLowerCase());
}

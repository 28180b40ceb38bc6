/** Formats the result of an import for users and programs. Pure. */
import { describeProblem } from "../kit/problems.ts";
import { writeYaml } from "../kit/write-yaml.ts";
import { importConfig, type ImportOptions } from "./import-config.ts";
import type { ImportNote, ImportProblem } from "./types.ts";

/** A line of output for users. `word` is its category. */
export interface ImportLine {
  word: "error" | "warning" | ImportNote["kind"];
  text: string;
}

/** The result of an import as the CLIs print it. */
export interface ImportReport {
  lines: ImportLine[];
  /** The stack file, or undefined if the config was rejected. */
  stack: string | undefined;
  /** The result for JSON output. */
  document: Readonly<Record<string, unknown>>;
}

/** Imports the content of a config file. `file` is its name, used in messages. */
export function reportImport(file: string, text: string, options: ImportOptions): ImportReport {
  const { format, spec, notes, problems: found } = importConfig(text, options);
  const problems = found.map((problem) => ({ ...problem, text: describeImportProblem(problem) }));
  const lines: ImportLine[] = [
    ...problems.map((problem) => ({ word: problem.severity, text: `${file}: ${problem.text}` })),
    ...notes.map((note) => ({ word: note.kind, text: describeNote(note) })),
  ];
  if (spec === undefined) return { lines, stack: undefined, document: { format, problems, notes } };
  const stack = `${schemaComment}${writeYaml({ config: { "quorumkit:cluster": spec } })}`.trimEnd();
  return { lines, stack, document: { ok: true, format, spec, problems, notes } };
}

const schemaComment = "# yaml-language-server: $schema=../schema/generated/stack.schema.json\n";

function describeImportProblem(problem: ImportProblem): string {
  const location = problem.path === "" ? "" : `${problem.path}: `;
  return `${location}${describeProblem(problem)}${rulingText(problem.ruling)}`;
}

function describeNote({ from, to, reason, ruling }: ImportNote): string {
  const location = [from, to].filter((path) => path !== undefined && path !== "").join(" -> ");
  return `${location}: ${reason}${rulingText(ruling)}`;
}

function rulingText(ruling: string | undefined): string {
  return ruling === undefined ? "" : ` (docs/reference/import-messages.md: ${ruling})`;
}

/** Converts another system's config file to a cluster spec. */
import { readClusterSpec } from "../cluster-spec.ts";
import type { Problem } from "../kit/problems.ts";
import { applyTable, countKnown } from "./apply-table.ts";
import { coordinator } from "./coordinator.ts";
import { Draft } from "./draft.ts";
import { grape } from "./grape.ts";
import { maif } from "./maif.ts";
import { ollamamax } from "./ollamamax.ts";
import { readFile, type FileContent } from "./read-file.ts";
import { rulingsByRule } from "./rulings.ts";
import type { Format, ImportResult, ImportFormat, ImportProblem } from "./types.ts";

export const formats: Readonly<Record<ImportFormat, Format>> = { ollamamax, coordinator, grape, maif };

/** Options for an import. */
export interface ImportOptions {
  /** The file's format. The default, `auto`, detects it from the keys. */
  format?: ImportFormat | "auto";
  /** The cluster name if the file has none. Defaults to the system name. */
  name?: string;
  /** The number of members if the file does not specify it. Defaults to one. */
  members?: number;
}

/**
 * Parses a YAML or JSON config file and maps every key to a cluster spec. Unknown keys, invalid values and anything that the
 * rulings reject are errors; renamed and dropped keys produce notes. The spec contains the file's values, which apply on top
 * of its system's defaults.
 */
export function importConfig(text: string, options: ImportOptions = {}): ImportResult {
  const content = readFile(text);
  if (content.config === undefined) return toRejectedImport(content.problems, content);
  const format = detectFormat(content.config, options.format ?? "auto");
  if (!("entries" in format)) return toRejectedImport([format], content);
  const wrapped = format.wrapFragment?.(content.config) ?? { source: content.config };
  const draft = new Draft(wrapped.source);
  draft.set("system", format.name);
  for (const note of content.notes) draft.note(note);
  if (wrapped.note !== undefined) draft.note(wrapped.note);
  applyTable(format, draft);
  format.finish?.(draft);
  completeMembers(draft, content, options.members);
  if (draft.get("name") === undefined) {
    draft.add("name", options.name ?? format.name, "the file has no cluster name", "import.cluster-name");
  }
  const problems = [...draft.problems, ...validate(draft)];
  const valid = !problems.some(({ severity }) => severity === "error");
  const { notes, mappings } = draft;
  return { format: format.name, spec: valid ? orderKeys(draft.spec) : undefined, problems, notes, mappings };
}

function toRejectedImport(problems: ImportProblem[], { notes }: FileContent): ImportResult {
  return { format: undefined, spec: undefined, problems, notes, mappings: [] };
}

/** Returns the format that recognizes the most values, or a problem if none does or several tie. */
function detectFormat(config: Record<string, unknown>, requested: ImportFormat | "auto"): Format | ImportProblem {
  if (requested !== "auto") return formats[requested];
  const scored = Object.values(formats).map((format) => ({
    format,
    known: countKnown(format, format.wrapFragment?.(config).source ?? config),
  }));
  const maxKnown = Math.max(...scored.map(({ known }) => known));
  const [best, tie] = scored.filter(({ known }) => known === maxKnown);
  if (best !== undefined && maxKnown > 0 && tie === undefined) return best.format;
  const names = Object.keys(formats).join(", ");
  const message =
    maxKnown === 0
      ? `the file has no key of any known format; its top-level keys: ${Object.keys(config).slice(0, 5).join(", ") || "none"}`
      : "the format is ambiguous: the file's keys match several formats equally well";
  return {
    severity: "error",
    path: "",
    message,
    want: `an explicit --format: one of ${names}`,
    rule: "unknown-format",
  };
}

function completeMembers(draft: Draft, { replicas }: FileContent, requested: number | undefined): void {
  const add = (value: unknown, reason: string) => {
    draft.add("members", value, reason, "import.members");
  };
  if (draft.get("members") === undefined && replicas !== undefined)
    add(replicas, "taken from the replicas of the StatefulSet");
  const known = draft.get("members");
  if (requested === undefined || requested === known) return;
  if (known === undefined) {
    add(requested, "taken from --members");
    return;
  }
  const message = `the file has ${JSON.stringify(known)} members, not ${requested}`;
  draft.problem({
    path: "members",
    message,
    got: requested,
    want: "the number in the file, or no --members",
    rule: "members",
  });
}

/** Validates the spec and maps problems back to paths in the file. Skips values that already have an error. */
function validate(draft: Draft): ImportProblem[] {
  const { errors, warnings } = readClusterSpec(draft.spec);
  const invalidPaths = new Set(draft.problems.map(({ path }) => path));
  return [...errors, ...warnings]
    .map((problem) => locate(draft, problem))
    .filter(({ path, option }) => option === undefined || !invalidPaths.has(path));
}

function locate(draft: Draft, problem: Problem): ImportProblem {
  const ruling = rulingsByRule[problem.rule];
  const reason = ruling === undefined ? {} : { ruling };
  const from = draft.mappings.find(({ to }) => problem.path === to || isBelow(problem.path, to));
  if (from === undefined) return { ...problem, ...reason };
  const rest = problem.path.slice(from.to.length);
  return { ...problem, path: `${from.from}${rest}`, option: problem.path, ...reason };
}

function isBelow(path: string, parent: string): boolean {
  return path.startsWith(`${parent}.`) || path.startsWith(`${parent}[`);
}

/** Puts name, system and members first, as in a handwritten spec. */
function orderKeys({ name, system, members, gateways, ...rest }: Record<string, unknown>): Record<string, unknown> {
  return {
    name,
    system,
    ...(members === undefined ? {} : { members }),
    ...(gateways === undefined ? {} : { gateways }),
    ...rest,
  };
}

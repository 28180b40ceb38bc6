/** Types for config imports: the formats' mapping tables and the results. */
import type { Problem } from "../kit/problems.ts";
import type { Draft } from "./draft.ts";

/** The supported formats: the config files of the four systems. */
export const importFormats = ["ollamamax", "coordinator", "grape", "maif"] as const;

/** The name of a format. */
export type ImportFormat = (typeof importFormats)[number];

/** Describes a difference between the original file and the resulting spec. */
export interface ImportNote {
  /**
   * `renamed`: the same value under a different name; `converted`: the same meaning in a different form; `dropped`: not
   * imported; `added`: not in the file; `secret`: a secret that the file contained in plain text.
   */
  kind: "renamed" | "converted" | "dropped" | "added" | "secret";
  /** Path in the file, with `[]` for any list item and `*` for any map key. Empty if the file has no such value. */
  from: string;
  /** Path in the spec. Absent for dropped values. */
  to?: string;
  /** The reason, as a sentence. */
  reason: string;
  /** The related entry in docs/reference/import-messages.md. Every `dropped` note has one. */
  ruling?: string;
}

/** A problem in the file. `path` refers to the file if possible, and otherwise to the spec. */
export interface ImportProblem extends Problem {
  /** Path in the spec, if spec validation found the problem. */
  option?: string;
  /** The entry in docs/reference/import-messages.md that gives the reason. */
  ruling?: string;
}

/** Records which option a value of the file was mapped to. */
export interface Mapping {
  /** Path in the file, with list indexes. */
  from: string;
  /** Path in the spec, with list indexes. */
  to: string;
}

/** The result of an import. */
export interface ImportResult {
  /** The file's format, or undefined if it was not recognized. */
  format: ImportFormat | undefined;
  /** The cluster spec in stack file format (snake_case), with only the file's values. Undefined if there are errors. */
  spec: Record<string, unknown> | undefined;
  problems: ImportProblem[];
  notes: ImportNote[];
  mappings: Mapping[];
}

/** Converts a value. Returns undefined for invalid input. */
export interface Conversion {
  /** Describes the expected input, for the error message. */
  expected: string;
  convert: (value: unknown) => unknown;
}

/** An entry in a format's mapping table. Several entries may read the same key. */
export interface Entry {
  /** Path in the file. `[]` matches every list item and `*` every map key. */
  from: string;
  /**
   * - `option`: the value is assigned to the option `to`, in which each `[]` takes the index of a `[]` or `*` in `from`;
   * - `key`: the same for the key of a map item;
   * - `dropped`: a note with the reason is added;
   * - `handled`: the format's `finish` handles it.
   */
  action: "option" | "key" | "dropped" | "handled";
  to?: string;
  conversion?: Conversion;
  /** The reason for the note. For an option, it is used only if the value was converted. */
  reason?: string;
  ruling?: string;
  /** Entries with the same group share a single note that `from` was renamed to `to`. */
  group?: { from: string; to: string };
}

export interface Format {
  name: ImportFormat;
  entries: readonly Entry[];
  /** Nests a fragment at its position in a complete file. Other input is returned unchanged. */
  wrapFragment?: (source: Record<string, unknown>) => { source: Record<string, unknown>; note?: ImportNote };
  /** Applies mappings that depend on several keys. */
  finish?: (draft: Draft) => void;
}

/** Maps a key to an option, by default of the same name. */
export function option(
  from: string,
  to: string = from,
  details: { conversion?: Conversion; reason?: string; ruling?: string } = {},
): Entry {
  return { from, action: "option", to, ...details };
}

/** Maps several keys of a section to options with the same names. */
export function options(section: string, names: readonly string[], toSection: string = section): Entry[] {
  return names.map((name) => option(`${section}.${name}`, `${toSection}.${name}`));
}

/** Maps the key of a map item to an option. */
export function key(from: string, to: string): Entry {
  return { from, action: "key", to };
}

/** Declares a key that is not imported. */
export function dropped(from: string, ruling: string, reason: string): Entry {
  return { from, action: "dropped", ruling, reason };
}

/** Declares keys that the format's `finish` handles. */
export function handled(...paths: readonly string[]): Entry[] {
  return paths.map((from) => ({ from, action: "handled" }));
}

/** A spec under construction. Values are set by path, and the origin of each is recorded. */
import { show, valueAt } from "../kit/problems.ts";
import type { ImportNote, ImportProblem, Mapping } from "./types.ts";

/** `regions.list[0].name` -> `regions`, `list`, 0, `name`. */
export function parsePath(path: string): (string | number)[] {
  return path
    .replace(/\[(\d*)\]/g, ".[$1]")
    .split(".")
    .filter((part) => part !== "")
    .map((part) => (/^\[\d+\]$/.test(part) ? Number(part.slice(1, -1)) : part));
}

export class Draft {
  /** The parsed file. */
  readonly source: unknown;
  readonly spec: Record<string, unknown> = {};
  notes: ImportNote[] = [];
  readonly problems: ImportProblem[] = [];
  mappings: Mapping[] = [];

  constructor(source: unknown) {
    this.source = source;
  }

  /** Sets an option and records the source paths in the file. */
  set(to: string, value: unknown, from: readonly string[] = []): void {
    const path = parsePath(to);
    let target: Record<string | number, unknown> = this.spec;
    path.forEach((part, index) => {
      if (index === path.length - 1) {
        target[part] = value;
        return;
      }
      target[part] ??= typeof path[index + 1] === "number" ? [] : {};
      target = target[part] as Record<string | number, unknown>;
    });
    for (const each of from) this.mappings.push({ from: each, to });
  }

  /** Sets an option that is not in the file, and notes why. */
  add(to: string, value: unknown, reason: string, ruling: string): void {
    this.set(to, value);
    this.note({ kind: "added", from: "", to, reason, ruling });
  }

  /** Sets an option from values that have a different form in the file. `sources` are their paths, if `from` is a pattern. */
  convert(
    from: string,
    to: string,
    value: unknown,
    why: Pick<ImportNote, "reason" | "ruling">,
    sources = [from],
  ): void {
    this.set(to, value, sources);
    this.note({ kind: "converted", from, to, ...why });
  }

  /** Sets an option to the unchanged value of a key in the file. */
  rename(from: string, to: string, value: unknown, reason: string, sources = [from]): void {
    this.set(to, value, sources);
    this.note({ kind: "renamed", from, to, reason });
  }

  get(to: string): unknown {
    return valueAt(this.spec, parsePath(to));
  }

  /** Removes an option, its notes, and any sections that become empty. */
  unset(to: string): void {
    this.mappings = this.mappings.filter((mapping) => mapping.to !== to);
    this.notes = this.notes.filter((note) => note.to !== to);
    for (let path = parsePath(to); path.length > 0; path = path.slice(0, -1)) {
      const parent = valueAt(this.spec, path.slice(0, -1));
      if (typeof parent !== "object" || parent === null) return;
      Reflect.deleteProperty(parent, path.at(-1) ?? "");
      if (Object.keys(parent).length > 0) return;
    }
  }

  /** Returns the boolean at a path in the file, or undefined if it is absent. Any other type is reported as a problem. */
  readBoolean(path: string): boolean | undefined {
    const value = valueAt(this.source, parsePath(path));
    if (typeof value === "boolean" || value === undefined || value === null) return value ?? undefined;
    const name = path.slice(path.lastIndexOf(".") + 1);
    const message = `${name} must be true or false, got ${show(value)}`;
    this.problem({ path, message, got: value, want: "true or false", rule: "type" });
    return undefined;
  }

  /** Adds a note unless it is a duplicate. A `converted` note replaces a `renamed` one. */
  note(note: ImportNote): void {
    const index = this.notes.findIndex((other) => isSameNote(other, note));
    if (index === -1) this.notes.push(note);
    else if (note.kind === "converted") this.notes[index] = note;
  }

  problem(problem: Omit<ImportProblem, "severity">): void {
    this.problems.push({ severity: "error", ...problem });
  }
}

function isSameNote(a: ImportNote, other: ImportNote): boolean {
  const changeKinds = ["renamed", "converted"];
  const sameKind = a.kind === other.kind || (changeKinds.includes(a.kind) && changeKinds.includes(other.kind));
  return sameKind && a.from === other.from && a.to === other.to;
}

/** Declares what a change to an option does to data, clients and protections. Previews and the reference read it. */

/** `depends-on-data` is a warning: the change is usually harmless, and only the cluster's data could show that it is not. */
export type ImpactKind = "deletes-data" | "revokes-access" | "weakens-protection" | "depends-on-data";

/** A change to one option. Unset values are replaced with their implicit ones. */
export interface OptionChange {
  /** How a sentence names the option: `backup.retention`, or "permissions of the key `ci`". */
  subject: string;
  before: unknown;
  after: unknown;
  /** How the entries are identified, if the option is a list of sections. */
  entries: EntryNaming | undefined;
  /** The section or list entry that contains the option, before and after. */
  parents: readonly [unknown, unknown];
  /** The whole cluster spec or node config, before and after. */
  roots: readonly [unknown, unknown];
}

/** The changes of an option that have an impact. */
export interface Trigger {
  /** Completes "if …" in the reference: `lowered`, `an entry is removed`. */
  label: string;
  /** Returns a clause that says what has changed, or undefined if this change is harmless. Never includes a secret. */
  describe: (change: OptionChange) => string | undefined;
}

export interface Impact {
  kind: ImpactKind;
  when: Trigger;
  /** What the change does: `deletes older backups`. */
  effect: string;
}

/** `list` is for a field whose effect depends on the whole list, which therefore declares it. */
export type ImpactDeclaration = "none" | "list" | Impact | readonly Impact[];

/** Identifies the entries of a list across a change. */
export interface EntryNaming {
  /** What users call an entry: `key`. */
  noun: string;
  /** The field that names it. */
  field: string;
  /** Returns a value that identifies the entry even if it is renamed. It is never shown. */
  identify?: (entry: unknown) => string | undefined;
}

export function deletes(when: Trigger, data: string): Impact {
  return { kind: "deletes-data", when, effect: `deletes ${data}` };
}

export function hides(when: Trigger, data: string): Impact {
  return { kind: "deletes-data", when, effect: `hides ${data}` };
}

export function locksOut(when: Trigger, clients: string): Impact {
  return { kind: "revokes-access", when, effect: `locks out ${clients}` };
}

export function weakens(when: Trigger, protection: string): Impact {
  return { kind: "weakens-protection", when, effect: `weakens ${protection}` };
}

/** @param effect starts with a verb, and names the data that it depends on */
export function warns(when: Trigger, effect: string): Impact {
  return { kind: "depends-on-data", when, effect };
}

export function toImpacts(declaration: ImpactDeclaration): readonly Impact[] {
  return typeof declaration === "string" ? [] : [declaration].flat();
}

/** Returns the declaration as the reference shows it: `if lowered, deletes older backups`. */
export function describeImpact(declaration: ImpactDeclaration): string {
  if (declaration === "list") return "see the list";
  const impacts = toImpacts(declaration).map(
    ({ kind, when, effect }) => `if ${when.label}, ${effect}${kind === "depends-on-data" ? " (a warning)" : ""}`,
  );
  return impacts.length === 0 ? "none" : impacts.join("; ");
}

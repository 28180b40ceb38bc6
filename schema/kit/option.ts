/**
 * How an option is declared. Every leaf of the model is a zod schema wrapped by {@link option}, which records what a
 * user must know about it: what it means, where the fact comes from, and what a change to it does to a running node.
 */
import { z } from "zod";
import { listOptions, optionDetails, sectionDetails } from "./walk.ts";

/**
 * What a change to an option does to a running cluster:
 * - `hot`: the node takes it over by a reload, nothing restarts;
 * - `rolling`: nodes restart one at a time, the leader last;
 * - `restart`: every node has to be stopped first (the members must agree on the value);
 * - `migrate`: data has to be moved; `pulumi up` refuses it and names the procedure.
 */
export type Apply = "hot" | "rolling" | "restart" | "migrate";

/** The kinds of change in order of how much they disturb; later ones include earlier ones. */
export const applyOrder: readonly Apply[] = ["hot", "rolling", "restart", "migrate"];

/** The values of `target.kind`. */
export const targetKinds = ["single-node", "local-cluster", "compose", "kubernetes"] as const;
export type TargetKind = (typeof targetKinds)[number];

/** The targets that make services around the nodes. */
export const serviceTargets = ["compose", "kubernetes"] as const;

/** What an option and a section can both say. */
interface Details extends Limits {
  /**
   * Where it decides which resources there are, so that a program has to give a plain value: on these targets, and in the
   * `global` stack of regions.
   */
  decides?: readonly (TargetKind | "global")[];
}

/** Where an option does less than its description says. What a section says holds for every option in it. */
export interface Limits {
  /**
   * Nothing acts on it yet; a text says what holds until then. It is checked, marked and warned of, and a change to it
   * disturbs no node, whatever `apply` says.
   */
  planned?: true | string;
  /** The one target that acts on it, or those that make services. */
  onlyOn?: TargetKind | typeof serviceTargets;
}

/** What is recorded of an option beside its type, default and range, which are read from its zod schema. */
export interface OptionDetails extends Details {
  /** One or two sentences for the reference pages and for editors. */
  description: string;
  /** Unit of a bare number, for example `milliseconds`, `MiB`, `requests per second`. Durations and sizes carry theirs. */
  unit?: string;
  /** What a change to it does. */
  apply: Apply;
  /** True where the value must never be shown: logs, previews, status page and errors print `(hidden)`. */
  secret?: boolean;
  /** True where it says something for rules to check, and nothing is ever made of it. */
  onlyChecked?: true;
  /** It names a file that has to be there, for a node or the service of its section to read. */
  reads?: "file";
  /** It names something that a node writes, beside its data directory and its backups, which targets place themselves. */
  writes?: "file" | "file-if-missing" | "directory";
  /** The environment variables that set it on a node, first one wins. */
  env?: readonly string[];
  /** The release that introduced it. */
  since?: string;
  /** A value for the reference pages where no default exists. */
  example?: unknown;
}

/** What is recorded of a group of options. */
export interface SectionDetails extends Details {
  /** Heading of the group in the reference pages. */
  title: string;
  /** What the group is for. */
  description: string;
}

/** Declares an option. The details belong to the outermost schema, defaults included. */
export function option<Schema extends z.ZodType>(schema: Schema, details: OptionDetails): Schema {
  optionDetails.add(schema, details);
  handDown(schema, details);
  return schema;
}

/** Declares a group of options. Unknown keys in it are errors. */
export function section<Shape extends z.core.$ZodLooseShape>(details: SectionDetails, shape: Shape) {
  const schema = z.strictObject(shape);
  sectionDetails.add(schema, details);
  handDown(schema, details);
  return schema;
}

function handDown(schema: z.ZodType, { planned, onlyOn }: Limits): void {
  if (planned === undefined && onlyOn === undefined) return;
  for (const { schema: field, details } of listOptions(schema)) {
    optionDetails.add(field, {
      ...details,
      ...(onlyOn === undefined ? {} : { onlyOn }),
      ...(planned === undefined ? {} : { planned: details.planned ?? planned, apply: "hot" }),
    });
  }
}

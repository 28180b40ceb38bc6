/**
 * Declares options. Every leaf of the model is a zod schema wrapped by {@link option}, which records its user-facing
 * metadata, such as its description and how a change is applied to a running node.
 */
import * as z from "zod";
import { listOptions, optionDetails, sectionDetails } from "./walk.ts";
import { type EntryNaming, type ImpactDeclaration, toImpacts } from "./impact.ts";

/**
 * How a change to an option is applied to a running cluster:
 * - `hot`: the node reloads it and nothing restarts;
 * - `rolling`: nodes restart one at a time, the leader last;
 * - `restart`: like `rolling`, but the members must agree on the value, so requests can fail until all have restarted;
 * - `migrate`: data must be migrated; `pulumi up` rejects the change and names the procedure.
 */
export type Apply = "hot" | "rolling" | "restart" | "migrate";

/** The apply modes in order of increasing disruption. Each includes the earlier ones. */
export const applyOrder: readonly Apply[] = ["hot", "rolling", "restart", "migrate"];

/** The values of `target.kind`. */
export const targetKinds = ["single-node", "local-cluster", "compose", "kubernetes", "hosts"] as const;
export type TargetKind = (typeof targetKinds)[number];

/** The targets that create supporting services. */
export const serviceTargets = ["compose", "kubernetes", "hosts"] as const;

/** Metadata shared by options and sections. */
interface Details extends Restrictions {
  /**
   * The targets (or the `global` stack of a multi-region cluster) on which the value determines which resources exist. There
   * it must be a plain value, not an Output.
   */
  decides?: readonly (TargetKind | "global")[];
}

/** Why an option has no effect. Both strings are clauses without a full stop. */
export interface Retirement {
  reason: string;
  replacement?: string;
}

/** Restricts where an option has an effect. A section's restrictions apply to all its options. */
export interface Restrictions {
  /** The option is accepted so that existing specs load, but it has no effect, and setting it gives a warning. */
  retired?: Retirement;
  /** @deprecated Never set. It remains so that programs that read it still compile. */
  planned?: true | string | { supersededBy: string };
  /** The single target that uses the option, or the targets that create services. */
  onlyOn?: TargetKind | typeof serviceTargets;
}

/** An option's metadata. Its type, default and range come from its zod schema. */
export interface OptionDetails extends Details {
  /** One or two sentences for the reference pages and for editors. */
  description: string;
  /**
   * Unit of a plain number, for example `milliseconds`, `MiB` or `requests per second`. Durations and sizes include their
   * unit.
   */
  unit?: string;
  /** How a change is applied. */
  apply: Apply;
  /** What a change does to data, clients and protections. There is no default, so nothing is harmless by omission. */
  impact: ImpactDeclaration;
  /** For a list of named sections. Without it, the fields of the entries must declare the impact `list` or `none`. */
  entries?: EntryNaming;
  /** @deprecated Use `impact`, from which it is derived. */
  deletesData?: { when: "lowered" | "enabled" | "changed" | "reduced"; what: string };
  /** The value must never be displayed: logs, previews, the status page and errors print `(hidden)`. */
  secret?: boolean;
  /** The value is used only by validation rules. */
  onlyChecked?: true;
  /** The value is the path of a file that must exist, because a node or the section's service reads it. */
  reads?: "file";
  /**
   * The value is a path that a node writes. Not used for the data directory and backups, which targets handle themselves. A
   * target that cannot provide an optional directory or file unsets it with a warning.
   */
  writes?: "file" | "file-if-missing" | "directory" | "optional-directory" | "optional-file";
  /**
   * The value is a directory that other programs use too. A node writes to it if it can, and runs without it. A target permits
   * the writes, and neither creates the directory nor changes its owner.
   */
  shares?: "directory";
  /** The environment variables that set it on a node. The first one wins. */
  env?: readonly string[];
  /** The release that introduced it. */
  since?: string;
  /** An example for the reference pages if there is no default. */
  example?: unknown;
}

/** A section's metadata. */
export interface SectionDetails extends Details {
  /** The heading in the reference pages. */
  title: string;
  description: string;
}

/** Declares an option. The metadata is attached to the outermost schema, including its default. */
export function option<Schema extends z.ZodType>(schema: Schema, details: Omit<OptionDetails, "deletesData">): Schema {
  optionDetails.add(schema, { ...details, ...toDeletesData(details) });
  propagateRestrictions(schema, details);
  return schema;
}

function toDeletesData({ impact }: Pick<OptionDetails, "impact">): Pick<OptionDetails, "deletesData"> {
  const deletion = toImpacts(impact).find(({ effect }) => effect.startsWith("deletes "));
  if (deletion === undefined) return {};
  const when = (["lowered", "enabled", "reduced"] as const).find((label) => deletion.when.label.startsWith(label));
  // oxlint-disable-next-line typescript/no-deprecated -- Programs of earlier releases read it.
  return { deletesData: { when: when ?? "changed", what: deletion.effect.replace("deletes ", "") } };
}

/** Declares a section of options. Unknown keys are errors. */
export function section<Shape extends z.core.$ZodLooseShape>(details: SectionDetails, shape: Shape) {
  const schema = z.strictObject(shape);
  sectionDetails.add(schema, details);
  propagateRestrictions(schema, details);
  return schema;
}

function propagateRestrictions(schema: z.ZodType, { retired, onlyOn }: Restrictions): void {
  if (retired === undefined && onlyOn === undefined) return;
  for (const { schema: field, details } of listOptions(schema)) {
    optionDetails.add(field, {
      ...details,
      ...(onlyOn === undefined ? {} : { onlyOn }),
      // Changing a retired option must not restart a node.
      ...(retired === undefined ? {} : { retired: details.retired ?? retired, apply: "hot", impact: "none" }),
    });
  }
}

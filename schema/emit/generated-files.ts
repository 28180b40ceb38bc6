/** Everything that is generated from the model, as texts by path from the repository's root. */
import { clusterSpecSchema } from "../cluster-spec.ts";
import { wirePath } from "../kit/naming.ts";
import { listOptions, sectionDetails, unwrap } from "../kit/walk.ts";
import { nodeConfigSchema } from "../node-config.ts";
import { environmentPresets } from "../presets/environments.ts";
import { sizePresets } from "../presets/sizes.ts";
import { systemPresets } from "../presets/systems.ts";
import { clusterRules, nodeRules } from "../rules/all.ts";
import { workloads } from "../workloads/index.ts";
import { componentArgs } from "./component-args.ts";
import { toJsonSchema, stackFileSchema } from "./json-schema.ts";
import {
  environmentPage,
  indexPage,
  listEffectiveOptions,
  presetsPage,
  rulesPage,
  sectionPage,
  sectionPageName,
} from "./reference.ts";
import * as z from "zod";

/** Paths and texts; `npm run generate` writes them, a test compares them with what is checked in. */
export function generatedFiles(): Map<string, string> {
  const files = new Map<string, string>();
  const clusterSchema = toJsonSchema(clusterSpecSchema);
  files.set("schema/generated/cluster-spec.schema.json", json(clusterSchema));
  files.set("schema/generated/stack.schema.json", json(stackFileSchema(clusterSchema)));
  files.set("schema/generated/node-config.schema.json", json(toJsonSchema(nodeConfigSchema)));
  files.set("schema/generated/environment.json", json(environmentMap()));
  files.set("components/generated/args.ts", componentArgs(clusterSpecSchema));
  files.set("cli/generated/systems.ts", systemSummaries());
  for (const [file, text] of referencePages()) files.set(`docs/reference/options/${file}`, text);
  return files;
}

/** The CLI lists the systems in its help, and loading the schema for that would take a second. */
function systemSummaries(): string {
  const summaries = Object.fromEntries(workloads.map(({ system }) => [system.name, system.summary]));
  const notice = "// Generated from schema/ by `npm run generate`. Edit the schema, not this file.";
  return `${notice}\nexport const systems: Readonly<Record<string, string>> = ${JSON.stringify(summaries, null, 2)};\n`;
}

/** Which option each environment variable sets. */
function environmentMap(): Record<string, string> {
  const entries = listOptions(nodeConfigSchema).flatMap((option) =>
    (option.details.env ?? []).map((name): [string, string] => [name, wirePath(option.path)]),
  );
  return Object.fromEntries(entries.sort(([a], [b]) => (a < b ? -1 : 1)));
}

function referencePages(): [string, string][] {
  const shape: z.core.$ZodShape = { ...nodeConfigSchema.def.shape, ...clusterSpecSchema.def.shape };
  const leaves = new Set(Object.keys(shape).filter((name) => titleOf(shape[name]) === undefined));
  const sections = Object.entries(shape).filter(
    ([name, schema]) => !leaves.has(name) && listEffectiveOptions(schema).length > 0,
  );
  const pages = sections.map(([name, schema]): [string, string, string] => [
    sectionPageName(name),
    titleOf(schema) ?? name,
    sectionPage(schema, [name]),
  ]);
  const topLevel = z.strictObject(Object.fromEntries([...leaves].map((name) => [name, shape[name] as z.ZodType])));
  sectionDetails.add(topLevel, { title: "Top level", description: "Options at the top level of the spec." });
  const rules = [...new Map([...clusterRules, ...nodeRules].map((rule) => [rule.id, rule])).values()];
  const all: [string, string, string][] = [
    ["top-level.md", "Top level", sectionPage(topLevel, [])],
    ...pages,
    ["rules.md", "Rules", rulesPage(rules)],
    [
      "presets.md",
      "Presets",
      presetsPage([
        { title: "Systems", presets: Object.entries(systemPresets) },
        { title: "Environments", presets: Object.entries(environmentPresets) },
        { title: "Sizes", presets: Object.entries(sizePresets) },
      ]),
    ],
    ["environment.md", "Environment variables", environmentPage(listEffectiveOptions(nodeConfigSchema))],
  ];
  return [
    ...all.map(([file, , text]): [string, string] => [file, text]),
    ["README.md", indexPage(all.map(([file, title]) => [file, title]))],
  ];
}

function titleOf(schema: z.core.$ZodType | undefined): string | undefined {
  const inner = schema === undefined ? undefined : unwrap(schema);
  return inner instanceof z.ZodObject ? sectionDetails.get(inner)?.title : undefined;
}

function json(value: unknown): string {
  return `${JSON.stringify(value, null, 2)}\n`;
}

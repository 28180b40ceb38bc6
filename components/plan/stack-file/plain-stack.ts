/** Reads a stack file into the plan of its services, as `pulumi up` does; there is no Pulumi around. */
import { isMap, readLocated, type LocatedDocument } from "@quorumkit/schema";
import type { Override } from "../args/overrides.ts";
import { clusterKey, fromJson, isEncrypted, overridesKey, specKey } from "./config.ts";
import { type FilePlace, layOverShared, openShared } from "./shared-spec.ts";
import { placedError, readStackFile, type StackArgs } from "./stack-file.ts";

/** The args of a stack file that is read without Pulumi. */
interface PlainStack {
  cluster: Omit<StackArgs, "overrides">;
  overrides: Record<string, Override>;
  /** Finds the place of an option. */
  locate: (path: string) => FilePlace;
}

/** Reads and checks it; `path` starts at `directory`. Throws one error with every problem and its place in the file. */
export function readPlainStack(path: string, text: string, directory = "."): PlainStack {
  const document = readLocated(text, ["config", clusterKey]);
  requireSyntax(path, document);
  const config = configOf(document.value);
  requirePlainValues(path, text, config);
  const texts = Object.entries(config).map(([key, value]) => [key, JSON.stringify(value)]);
  const shared = openShared(path, config[specKey], directory);
  const { args } = readStackFile({ path, text, shared, config: Object.fromEntries(texts) as Record<string, string> });
  const { overrides = {}, ...cluster } = args;
  const { locate } = layOverShared(text, fromJson(config[clusterKey]), config[specKey], shared);
  return { cluster, overrides, locate };
}

/** Throws where the stack is for another target than the command. */
export function requireTarget(path: string, { cluster, locate }: PlainStack, wanted: "compose" | "kubernetes"): void {
  // A file without encrypted values has plain ones alone.
  const { kind } = (cluster.target ?? {}) as { kind?: string };
  if (kind === wanted) return;
  const got = kind ?? "single-node";
  const message = `kind must be ${wanted} for this command, got ${got}`;
  const problem = { path: "target.kind", message, got, want: wanted, rule: `${wanted}-target` };
  throw placedError(path, [{ severity: "error", ...problem, ...locate(problem.path) }]);
}

function requireSyntax(path: string, { syntaxErrors }: LocatedDocument): void {
  if (syntaxErrors.length === 0) return;
  const lines = syntaxErrors.map(({ line, column, message }) => `  ${path}:${line}:${column} ${message}`);
  throw new Error([`${path} is no YAML:`, ...lines].join("\n"));
}

function configOf(value: unknown): Record<string, unknown> {
  const config = isMap(value) ? value["config"] : undefined;
  return isMap(config) ? config : {};
}

/** Only Pulumi can decrypt, with the passphrase of the stack. */
function requirePlainValues(path: string, text: string, config: Readonly<Record<string, unknown>>): void {
  const lines = [clusterKey, overridesKey].flatMap((key) => {
    const found = listEncrypted(config[key], "");
    if (found.length === 0) return [];
    const document = readLocated(text, ["config", key]);
    return found.map((option) => {
      const { line, column } = document.locate(option);
      const name = key === clusterKey ? option : `${key} ${option}`;
      return `  ${path}:${line}:${column} ${name} is encrypted (secure: …), and only Pulumi has its key`;
    });
  });
  if (lines.length === 0) return;
  const fix =
    `name a file that holds the value where there is an option for it (security.admin_token_file), or write the value ` +
    `itself into a stack file of its own that only you can read`;
  throw new Error([`${path} can't be read without Pulumi:`, ...lines, `What to do: ${fix}.`].join("\n"));
}

function listEncrypted(value: unknown, path: string): string[] {
  if (Array.isArray(value)) {
    return value.flatMap((item: unknown, index) => listEncrypted(item, `${path}[${index}]`));
  }
  if (!isMap(value)) return [];
  if (isEncrypted(value)) return [path];
  return Object.entries(value).flatMap(([key, item]) => listEncrypted(item, path === "" ? key : `${path}.${key}`));
}

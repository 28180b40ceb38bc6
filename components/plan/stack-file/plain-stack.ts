/** Reads a stack file into cluster args as `pulumi up` does, but without Pulumi. */
import type { Override } from "../args/overrides.ts";
import { argsFromWire } from "../args/wire.ts";
import { readCluster } from "./cluster.ts";
import { formatPath } from "@quorumkit/schema/internal/kit/naming.ts";
import {
  clusterKey,
  fromJson,
  isEncrypted,
  listLeaves,
  overridesKey,
  parseStackText,
  specKey,
  type ParsedStack,
} from "./config.ts";
import { findProjectName } from "./project.ts";
import { formatLocation, type FileLocation, readSharedSpec, type StackFileProblem } from "./shared-spec.ts";
import { stackFileError, requireCluster, type StackArgs } from "./stack-file.ts";

interface PlainStack {
  cluster: Omit<StackArgs, "overrides">;
  overrides: Record<string, Override>;
  /** Warnings about the file. Warnings about the cluster are part of its plan. */
  warnings: StackFileProblem[];
  locate: (path: string) => FileLocation;
}

/**
 * Reads and validates a stack file. `path` is relative to `directory`. Throws one error with all problems and their
 * locations.
 */
export function readPlainStack(path: string, text: string, directory = "."): PlainStack {
  const file = parseStackText(text, findProjectName(directory));
  requireSyntax(path, file);
  requirePlainValues(path, file);
  const read = readCluster(file.config, file, readSharedSpec(path, file.config[specKey], directory));
  const warnings = requireCluster(path, read, file.config);
  const overrides = (read.overrides ?? {}) as PlainStack["overrides"];
  return { cluster: argsFromWire(read.wire) as StackArgs, overrides, warnings, locate: read.locate };
}

/** Throws if the stack's target differs from the command's. */
export function requireTarget(path: string, { cluster, locate }: PlainStack, wanted: "compose" | "kubernetes"): void {
  // A file without encrypted values yields no Outputs.
  const { kind } = (cluster.target ?? {}) as { kind?: string };
  if (kind === wanted) return;
  const got = kind ?? "single-node";
  const message = `kind must be ${wanted} for this command, got ${got}`;
  const problem = { path: "target.kind", message, got, want: wanted, rule: `${wanted}-target` };
  throw stackFileError(path, [{ severity: "error", ...problem, ...locate(problem.path) }]);
}

function requireSyntax(path: string, { syntaxErrors }: ParsedStack): void {
  if (syntaxErrors.length === 0) return;
  const lines = syntaxErrors.map((error) => `  ${formatLocation(path, error)} ${error.message}`);
  throw new Error([`${path} is not valid YAML:`, ...lines].join("\n"));
}

/** Only Pulumi can decrypt values, using the stack's passphrase. */
function requirePlainValues(path: string, { config, locate }: ParsedStack): void {
  const lines = [clusterKey, overridesKey].flatMap((key) =>
    listLeaves(fromJson(config[key]))
      .filter(({ leaf }) => isEncrypted(leaf))
      .map((found) => {
        const option = formatPath(found.path);
        const name = key === clusterKey && option !== "" ? option : `${key} ${option}`.trimEnd();
        return `  ${formatLocation(path, locate(key, option))} ${name} is encrypted (secure: …), and only Pulumi can decrypt it`;
      }),
  );
  if (lines.length === 0) return;
  const fix =
    `put the value in a file if it has a file option (such as security.admin_token_file), or write the plaintext value ` +
    `into a separate stack file that only you can read`;
  throw new Error([`${path} cannot be read without Pulumi:`, ...lines, `Fix: ${fix}.`].join("\n"));
}

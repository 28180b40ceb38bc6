/** Reads a stack file into the args of its cluster, as `pulumi up` does; there is no Pulumi around. */
import type { Override } from "../args/overrides.ts";
import { argsFromWire } from "../args/wire.ts";
import { readCluster } from "./cluster.ts";
import { formatPath } from "@quorumkit/schema/internal/kit/naming.ts";
import {
  clusterKey,
  fromJson,
  isEncrypted,
  leavesOf,
  overridesKey,
  readStackText,
  specKey,
  type StackText,
} from "./config.ts";
import { projectNameAt } from "./project.ts";
import { describePlace, type FilePlace, openShared, type PlacedProblem } from "./shared-spec.ts";
import { placedError, requireCluster, type StackArgs } from "./stack-file.ts";

/** The args of a stack file that is read without Pulumi. */
interface PlainStack {
  cluster: Omit<StackArgs, "overrides">;
  overrides: Record<string, Override>;
  /** About the file; those about the cluster come with its plan. */
  warnings: PlacedProblem[];
  /** Finds the place of an option. */
  locate: (path: string) => FilePlace;
}

/** Reads and checks it; `path` starts at `directory`. Throws one error with every problem and its place in the file. */
export function readPlainStack(path: string, text: string, directory = "."): PlainStack {
  const file = readStackText(text, projectNameAt(directory));
  requireSyntax(path, file);
  requirePlainValues(path, file);
  const read = readCluster(file.config, file, openShared(path, file.config[specKey], directory));
  const warnings = requireCluster(path, read, file.config);
  const overrides = (read.overrides ?? {}) as PlainStack["overrides"];
  return { cluster: argsFromWire(read.wire) as StackArgs, overrides, warnings, locate: read.locate };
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

function requireSyntax(path: string, { syntaxErrors }: StackText): void {
  if (syntaxErrors.length === 0) return;
  const lines = syntaxErrors.map((error) => `  ${describePlace(path, error)} ${error.message}`);
  throw new Error([`${path} is no YAML:`, ...lines].join("\n"));
}

/** Only Pulumi can decrypt, with the passphrase of the stack. */
function requirePlainValues(path: string, { config, locate }: StackText): void {
  const lines = [clusterKey, overridesKey].flatMap((key) =>
    leavesOf(fromJson(config[key]))
      .filter(({ leaf }) => isEncrypted(leaf))
      .map((found) => {
        const option = formatPath(found.path);
        const name = key === clusterKey && option !== "" ? option : `${key} ${option}`.trimEnd();
        return `  ${describePlace(path, locate(key, option))} ${name} is encrypted (secure: …), and only Pulumi has its key`;
      }),
  );
  if (lines.length === 0) return;
  const fix =
    `name a file that holds the value where there is an option for it (security.admin_token_file), or write the value ` +
    `itself into a stack file of its own that only you can read`;
  throw new Error([`${path} can't be read without Pulumi:`, ...lines, `What to do: ${fix}.`].join("\n"));
}

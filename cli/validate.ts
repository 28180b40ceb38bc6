/** `quorumkit validate`: reports all errors in stack files and node config files at once. */
import { basename, relative, resolve } from "node:path";
import { describeProblem, dialectOf, readLocated, readNodeConfig, show } from "@quorumkit/schema";
import { clusterKey } from "@quorumkit/components/internal/plan/stack-file/config.ts";
import {
  listStacks,
  readTextFile,
  stackFile,
  whyUnreadable,
} from "@quorumkit/components/internal/plan/stack-file/project.ts";
import {
  formatLocation,
  type StackFileProblem,
  syntaxProblem,
} from "@quorumkit/components/internal/plan/stack-file/shared-spec.ts";
import { describePlan, openStack, readStack, type StackSource, loadStackSource } from "./stack.ts";
import { count, type CliContext } from "./options.ts";

export interface ValidateOptions {
  stack?: string;
  json: boolean;
}

interface CheckedFile {
  file: string;
  kind: "stack" | "node" | "unreadable";
  problems: StackFileProblem[];
  /** Options that only Pulumi can read. */
  encrypted: string[];
  /** A short summary of the file's contents. Undefined if there are errors. */
  describes?: string | undefined;
}

export async function validateCommand(
  files: readonly string[],
  { stack, json }: ValidateOptions,
  context: CliContext,
): Promise<void> {
  const { directory, print, exitWith } = context;
  const named = [...(stack === undefined ? [] : [openStack(stack, context).path]), ...files];
  const paths =
    named.length > 0 ? named : listStacks(directory).map((each) => relative(directory, stackFile(each, directory)));
  if (paths.length === 0) {
    throw new Error(
      "no stack file found: pass a file, or change to the directory that contains Pulumi.yaml. `npx quorumkit init` creates a project",
    );
  }
  const checked: CheckedFile[] = [];
  for (const file of new Set(paths)) checked.push(await checkFile(directory, file, named.length > 0));
  if (checked.some(hasErrors)) exitWith(1);
  print(json ? `${JSON.stringify(toJsonReport(checked), null, 2)}\n` : formatReport(checked, context));
}

/** `explicit` means that the user named the file, in which case it must define a cluster. */
async function checkFile(directory: string, file: string, explicit: boolean): Promise<CheckedFile> {
  const path = resolve(directory, file);
  const unreadable = (message: string, want: string): CheckedFile => {
    const problem: StackFileProblem = { severity: "error", path: "", message, want, rule: "file", line: 1, column: 1 };
    return { file, kind: "unreadable", problems: [problem], encrypted: [] };
  };
  let text: string;
  try {
    text = readTextFile(path);
  } catch (error) {
    return unreadable(`cannot read the file: ${whyUnreadable(error)}`, "a readable file");
  }
  try {
    return isStackFile(path, text)
      ? await checkStack(file, loadStackSource(file, text, directory), explicit)
      : checkNode(file, text);
  } catch (error) {
    return unreadable((error as Error).message, "a stack file or a node config file");
  }
}

/** Detects a stack file by its name, or by keys that only stack files have. */
function isStackFile(path: string, text: string): boolean {
  if (/^Pulumi\..+\.\w+$/.test(basename(path))) return true;
  if (/^Pulumi\.\w+$/.test(basename(path))) {
    throw new Error("this is the project file, not a stack file; stack files are named Pulumi.<stack>.yaml");
  }
  return /^["']?(?:config|encryptionsalt|secretsprovider)["']?:/m.test(text);
}

async function checkStack(file: string, texts: StackSource, explicit: boolean): Promise<CheckedFile> {
  const { problems, encrypted, hasCluster, plan } = await readStack(texts);
  const missing: StackFileProblem = {
    severity: explicit ? "error" : "warning",
    path: "",
    message: `${clusterKey} is missing, so there is no cluster to check`,
    want: "at least name and system, for example {name: orders, system: coordinator}",
    rule: "required",
    ...readLocated(texts.text).locate("config"),
  };
  const found = hasCluster || problems.length > 0 ? problems : [missing];
  return { file, kind: "stack", problems: found, encrypted, describes: plan && describePlan(plan) };
}

function checkNode(file: string, text: string): CheckedFile {
  const { value, syntaxErrors, locate } = readLocated(text, [], dialectOf(file));
  if (syntaxErrors.length > 0) {
    return { file, kind: "node", problems: syntaxErrors.map(syntaxProblem), encrypted: [] };
  }
  const { value: config, errors, warnings } = readNodeConfig(value ?? {});
  const problems = [...errors, ...warnings].map((problem) => ({ ...problem, ...locate(problem.path) }));
  problems.sort((a, b) => a.line - b.line || a.column - b.column);
  return {
    file,
    kind: "node",
    problems,
    encrypted: [],
    describes: config && `${config.system}, node ${config.node.id}`,
  };
}

function hasErrors({ problems }: CheckedFile): boolean {
  return problems.some(({ severity }) => severity === "error");
}

function toJsonReport(checked: readonly CheckedFile[]) {
  return {
    ok: !checked.some(hasErrors),
    files: checked.map(({ file, kind, problems, encrypted }) => ({
      file,
      kind,
      ok: !problems.some(({ severity }) => severity === "error"),
      problems: problems.map(({ severity, file: shared, line, column, path, message, got, want, rule }) => ({
        severity,
        ...(shared === undefined ? {} : { file: shared }),
        line,
        column,
        path,
        message,
        ...(got === undefined ? {} : { got: show(got) }),
        want,
        rule,
      })),
      encrypted,
    })),
  };
}

function formatReport(checked: readonly CheckedFile[], { style }: CliContext): string {
  const lines = checked.flatMap((each) => {
    const { file, kind, problems, encrypted, describes } = each;
    const unknown = encrypted.length === 0 ? "" : `; encrypted values not checked: ${encrypted.join(", ")}`;
    const summary = hasErrors(each)
      ? []
      : [`${style("green", "ok")} ${file}${describes === undefined ? "" : ` (${describes})`}${style("dim", unknown)}`];
    return [
      ...problems.map((problem) => {
        const { severity, path } = problem;
        const location = kind === "unreadable" ? file : formatLocation(file, problem);
        const word = style(severity === "error" ? "red" : "yellow", severity);
        return `${location}: ${word}: ${path === "" ? "" : `${path}: `}${describeProblem(problem)}`;
      }),
      ...summary,
    ];
  });
  // Every stack that uses a shared spec finds the same error in it. Report it once.
  const errors = checked.flatMap(({ file, problems }) =>
    problems.filter(({ severity }) => severity === "error").map((problem) => ({ file, ...problem })),
  );
  const errorCount = new Set(errors.map((error) => JSON.stringify(error))).size;
  const files = new Set(errors.map(({ file }) => file)).size;
  const totals = errorCount === 0 ? [] : ["", `${count(errorCount, "error")} in ${count(files, "file")}.`];
  return `${[...new Set(lines), ...totals].join("\n")}\n`;
}

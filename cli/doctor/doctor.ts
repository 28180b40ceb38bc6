/** `quorumkit doctor`: checks this host for a stack's prerequisites, and prints the command that fixes each gap. */
import { dirname } from "node:path";
import process from "node:process";
import { readLocated } from "@quorumkit/schema";
import { stateDirectory } from "@quorumkit/components/internal/resources/state-directory.ts";
import { describePlan, openStack, readStack } from "../stack.ts";
import { findProject, listStacks } from "@quorumkit/components/internal/plan/stack-file/project.ts";
import { count, type CliContext } from "../options.ts";
import { examine, type ExaminedStack } from "./examine.ts";
import type { Finding } from "./checks.ts";

export interface DoctorOptions {
  stack?: string;
  json: boolean;
}

/** The stack that `quorumkit start` uses by default. */
const defaultStack = "dev";

export async function doctorCommand(options: DoctorOptions, context: CliContext): Promise<void> {
  const { print, exitWith, directory } = context;
  const stack = options.stack ?? chooseStack(listStacks(directory));
  const { examined, title, mistakes, file } = await loadStack(stack, context);
  if (!options.json) print(`${title}\n\n`);
  const findings: Finding[] = [];
  const report = (finding: Finding) => {
    findings.push(finding);
    if (!options.json) print(formatFinding(finding, context));
  };
  if (mistakes !== undefined) report(mistakes);
  // Print each finding immediately, because some checks take seconds.
  for await (const finding of examine(examined)) report(finding);
  const missing = findings.filter(({ state }) => state === "missing").length;
  if (missing > 0) exitWith(1);
  const scope = describeScope(examined.plan === undefined ? undefined : file, stack);
  if (options.json) {
    print(`${JSON.stringify({ ok: missing === 0, stack: stack ?? null, ...scope, findings }, null, 2)}\n`);
    return;
  }
  print(
    `\nChecked: ${scope.checked}. ${missing === 0 ? "Nothing is missing." : `${count(missing, "check")} failed.`}\n`,
  );
  print(`Not checked: ${scope.notChecked}.\n`);
}

/** `file` is the stack file, if its cluster was checked. */
function describeScope(file: string | undefined, stack = defaultStack): { checked: string; notChecked: string } {
  const reason = `doctor does not run the program. Use \`pulumi preview --stack ${stack}\``;
  return file === undefined
    ? {
        checked: "the tools that every stack needs",
        notChecked: `cluster binaries, ports and disks, because no cluster could be read from a stack file and ${reason}`,
      }
    : {
        checked: `the prerequisites of the cluster in ${file}`,
        notChecked: `clusters that are defined or changed in code, because ${reason}`,
      };
}

function chooseStack(stacks: readonly string[]): string | undefined {
  if (stacks.includes(defaultStack) || stacks.length === 0) return stacks.length === 0 ? undefined : defaultStack;
  const [only, ...others] = stacks;
  if (others.length === 0) return only;
  throw new Error(`the project has several stacks: choose one with --stack (${stacks.join(", ")})`);
}

async function loadStack(stack: string | undefined, context: CliContext) {
  const project = findProject(context.directory);
  const name = project?.name ?? "project";
  const directory = dirname(stateDirectory(name, stack ?? defaultStack, "cluster"));
  const examined: ExaminedStack = {
    project: project?.directory ?? context.directory,
    label: `${name}/${stack ?? defaultStack}`,
    directory,
    secretsProvider: undefined,
    plan: undefined,
    option: stack === undefined || stack === defaultStack ? "" : ` --stack ${stack}`,
    env: process.env,
    now: context.now(),
  };
  if (stack === undefined)
    return {
      examined,
      title: "No stack file found. Checking only the common prerequisites.",
      mistakes: undefined,
      file: undefined,
    };

  const { path, ...texts } = openStack(stack, context);
  const { plan, problems, hasCluster } = await readStack(texts, stateDirectory(name, stack, "cluster"));
  const errors = problems.filter(({ severity }) => severity === "error").length;
  const mistakes: Finding = {
    name: "Stack file",
    state: "missing",
    found: errors === 0 ? "its cluster spec cannot be read" : `it has ${count(errors, "error")}`,
    fix: `npx quorumkit validate --stack ${stack}`,
  };
  return {
    examined: { ...examined, plan, secretsProvider: readSecretsProvider(texts.text) },
    title: `Stack ${stack} (${path})${plan === undefined ? "" : `: ${describePlan(plan)}`}`,
    // A stack file needs no cluster if the program defines it.
    mistakes: plan === undefined && (hasCluster || errors > 0) ? mistakes : undefined,
    file: path,
  };
}

function readSecretsProvider(text: string): string | undefined {
  const { secretsprovider: provider } = (readLocated(text).value ?? {}) as { secretsprovider?: unknown };
  return typeof provider === "string" ? provider : undefined;
}

const stateLabels = { ok: ["green", "ok"], warning: ["yellow", "warning"], missing: ["red", "missing"] } as const;

function formatFinding({ name, state, found, fix }: Finding, { style }: CliContext): string {
  const [colour, word] = stateLabels[state];
  const line = `${style(colour, word.padEnd(8))} ${style("bold", name.padEnd(18))} ${found}\n`;
  return fix === undefined ? line : `${line}${" ".repeat(9)}${style("cyan", `fix: ${fix}`)}\n`;
}

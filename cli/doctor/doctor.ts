/** `quorumkit doctor`: checks this host for a stack's prerequisites, then the deployed stack, and prints a fix for each problem. */
import { X509Certificate } from "node:crypto";
import { existsSync, readFileSync } from "node:fs";
import { dirname, resolve } from "node:path";
import process from "node:process";
import { readLocated } from "@quorumkit/schema";
import { stateDirectory } from "@quorumkit/components/internal/resources/state-directory.ts";
import { findProject, listStacks, stackFile } from "@quorumkit/components/internal/plan/stack-file/project.ts";
import { describePlan, openStack, readStack } from "../stack.ts";
import { count, type CliContext } from "../options.ts";
import { sanitize } from "../preview/text/escape.ts";
import { examine, type ExaminedStack } from "./examine.ts";
import type { Finding } from "./checks.ts";
import { Client } from "./deployment/client.ts";
import { notChecked } from "./deployment/context.ts";
import { examineDeployment } from "./deployment/examine.ts";
import { readStackState, type StackState } from "./deployment/state.ts";
import { findLogin, findPulumi } from "./probes.ts";

export interface DoctorOptions {
  stack?: string;
  json: boolean;
  only?: "host" | "deployment";
  caFile?: string;
  dnsServer?: string;
}

/** What the summary lists. */
interface Scope {
  checked: string[];
  notChecked: Set<string>;
}

/** The stack that `quorumkit start` uses by default. */
const defaultStack = "dev";

export async function doctorCommand(options: DoctorOptions, context: CliContext): Promise<void> {
  const { print, exitWith, directory } = context;
  const { only, json } = options;
  const stack = options.stack ?? chooseStack(listStacks(directory));
  const extraCa = options.caFile === undefined ? [] : [readCaFile(resolve(directory, options.caFile))];
  const project = findProject(directory)?.directory ?? directory;
  const state = only === "host" || stack === undefined ? undefined : await loadState(stack, project);
  // A program that defines its clusters in code may have no stack file.
  const isFileOptional = state !== undefined && "deployed" in state && state.deployed;
  const { examined, title, stackFileFinding, file } = await loadStack(stack, isFileOptional, context);
  if (!json) print(`${title}\n`);

  const findings: Finding[] = [];
  const scope: Scope = { checked: [], notChecked: new Set() };
  // Print each finding immediately, because some checks take seconds.
  const report = (finding: Finding) => {
    const { component } = finding;
    const heading = component === undefined ? "" : `Deployed component ${component}:\n`;
    const isFirst = findings.length === 0 || component !== findings.at(-1)?.component;
    findings.push(finding);
    if (!json) print(`${isFirst ? `\n${heading}` : ""}${formatFinding(finding, context)}`);
  };
  if (only === "deployment") {
    scope.notChecked.add("the prerequisites on this host");
  } else {
    if (stackFileFinding !== undefined) report(stackFileFinding);
    for await (const finding of examine(examined)) report(finding);
    describeHostScope(scope, examined.plan === undefined ? undefined : file, stack);
  }
  if (state === undefined || stack === undefined) {
    if (only === "deployment") report(notChecked("Deployment", "the project has no stack file", "pass --stack"));
    else if (only === "host") scope.notChecked.add("the deployed stack");
  } else if (!("deployed" in state)) {
    report(state);
  } else if (state.components.length === 0) {
    report(describeEmptyState(state, stack, only === "deployment"));
    scope.notChecked.add("DNS, TLS, writes and backups, because no cluster is deployed");
  } else {
    const client = new Client({ dnsServer: options.dnsServer });
    const outOfScope = (what: string) => void scope.notChecked.add(what);
    const adminToken = process.env["QUORUMKIT_ADMIN_TOKEN"];
    const checks = { client, stack, extraCa, adminToken, now: context.now, outOfScope };
    for await (const finding of examineDeployment(state, checks)) report(finding);
    scope.checked.push("the deployed stack");
  }

  const failed = findings.filter((finding) => finding.state === "missing" || finding.state === "failed").length;
  const unknown = findings.filter((finding) => finding.state === "unknown").length;
  const ok = failed + unknown === 0;
  if (!ok) exitWith(1);
  const summary = { checked: scope.checked.join(", and ") || "nothing", notChecked: [...scope.notChecked].join("; ") };
  if (json) {
    print(`${JSON.stringify({ ok, stack: stack ?? null, ...summary, findings }, null, 2)}\n`);
    return;
  }
  const verdict = [
    ...(ok ? [scope.checked.includes("the deployed stack") ? "No check failed." : "Nothing is missing."] : []),
    ...(failed > 0 ? [`${count(failed, "check")} failed.`] : []),
    ...(unknown > 0 ? [`${count(unknown, "check")} could not run.`] : []),
  ];
  print(`\nChecked: ${summary.checked}. ${verdict.join(" ")}\nNot checked: ${summary.notChecked}.\n`);
}

export function readCaFile(file: string): string {
  try {
    const text = readFileSync(file, "utf8");
    if (new X509Certificate(text).raw.length > 0) return text;
  } catch (error) {
    const { syscall, message } = error as NodeJS.ErrnoException;
    if (syscall !== undefined) throw new Error(`--ca-file: ${message}`, { cause: error });
  }
  throw new Error(`--ca-file: ${file} does not contain a certificate in PEM format`);
}

/** Returns the state, or a finding that says why it cannot be read. */
async function loadState(stack: string, project: string): Promise<StackState | Finding> {
  const name = "Deployment";
  const pulumi = await findPulumi(project, process.env);
  if (pulumi === undefined) return notChecked(name, "Pulumi is not installed", `npx quorumkit tools --stack ${stack}`);
  const fix =
    "log in to the stack's backend (pulumi login), and provide its passphrase or access to its secrets provider";
  if ((await findLogin(process.env, undefined)).backend === undefined) {
    return notChecked(name, "no state backend is configured", `if the stack is deployed, ${fix}`);
  }
  try {
    return await readStackState(pulumi, stack);
  } catch (error) {
    return notChecked(name, `the state cannot be read: ${sanitize((error as Error).message, 500)}`, fix);
  }
}

/** Checking the prerequisites before the first deployment is normal, so that is an error only if a deployment is required. */
function describeEmptyState({ deployed }: StackState, stack: string, required: boolean): Finding {
  const name = "Deployment";
  const state = required ? "failed" : "warning";
  if (deployed) return { name, state, found: `the stack ${stack} has no cluster and no shared DNS name to check` };
  const fix = `npx quorumkit start --stack ${stack}. If it is deployed, log in to its state backend (pulumi login)`;
  return { name, state, found: `the stack ${stack} is not deployed`, fix };
}

/** `file` is the stack file, if its cluster was checked. */
function describeHostScope(
  { checked, notChecked: skipped }: Scope,
  file: string | undefined,
  stack = defaultStack,
): void {
  const reason = `doctor does not run the program. Use \`pulumi preview --stack ${stack}\``;
  checked.push(file === undefined ? "the tools that every stack needs" : `the prerequisites of the cluster in ${file}`);
  skipped.add(
    file === undefined
      ? `cluster binaries, ports and disks, because no cluster could be read from a stack file and ${reason}`
      : `the prerequisites of clusters that are defined or changed in code, because ${reason}`,
  );
}

function chooseStack(stacks: readonly string[]): string | undefined {
  if (stacks.includes(defaultStack) || stacks.length === 0) return stacks.length === 0 ? undefined : defaultStack;
  const [only, ...others] = stacks;
  if (others.length === 0) return only;
  throw new Error(`the project has several stacks: choose one with --stack (${stacks.join(", ")})`);
}

async function loadStack(stack: string | undefined, isFileOptional: boolean, context: CliContext) {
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
  if (stack === undefined || (isFileOptional && !existsSync(stackFile(stack, context.directory)))) {
    const title =
      stack === undefined ? "No stack file found. Checking only the common prerequisites." : `Stack ${stack}`;
    return { examined, title, stackFileFinding: undefined, file: undefined };
  }

  const { path, ...texts } = openStack(stack, context);
  const { plan, problems, hasCluster } = await readStack(texts, stateDirectory(name, stack, "cluster"));
  const errors = problems.filter(({ severity }) => severity === "error").length;
  const stackFileFinding: Finding = {
    name: "Stack file",
    state: "missing",
    found: errors === 0 ? "its cluster spec cannot be read" : `it has ${count(errors, "error")}`,
    fix: `npx quorumkit validate --stack ${stack}`,
  };
  return {
    examined: { ...examined, plan, secretsProvider: readSecretsProvider(texts.text) },
    title: `Stack ${stack} (${path})${plan === undefined ? "" : `: ${describePlan(plan)}`}`,
    // A stack file needs no cluster if the program defines it.
    stackFileFinding: plan === undefined && (hasCluster || errors > 0) ? stackFileFinding : undefined,
    file: path,
  };
}

function readSecretsProvider(text: string): string | undefined {
  const { secretsprovider: provider } = (readLocated(text).value ?? {}) as { secretsprovider?: unknown };
  return typeof provider === "string" ? provider : undefined;
}

const stateLabels = {
  ok: ["green", "ok"],
  warning: ["yellow", "warning"],
  missing: ["red", "missing"],
  failed: ["red", "failed"],
  unknown: ["magenta", "unknown"],
} as const;

function formatFinding({ name, state, found, fix }: Finding, { style }: CliContext): string {
  const [colour, word] = stateLabels[state];
  const line = `${style(colour, word.padEnd(8))} ${style("bold", name.padEnd(18))} ${found}\n`;
  return fix === undefined ? line : `${line}${" ".repeat(9)}${style("cyan", `fix: ${fix}`)}\n`;
}

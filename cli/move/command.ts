/** Runs the subcommands of `quorumkit move`. Progress goes to stderr, so that a script can use the output of `start`. */
import { resolve } from "node:path";
import { Client } from "../doctor/deployment/client.ts";
import { readCaFile } from "../doctor/doctor.ts";
import type { CliContext } from "../options.ts";
import { type ClusterApi, connect } from "./connect.ts";
import { cancelMove, type Log, startMove, verifyMove } from "./steps.ts";

export interface MoveOptions {
  stack: string;
  cluster?: string;
  caFile?: string;
}

export interface VerifyOptions extends MoveOptions {
  copy: string;
  copyProject?: string;
}

export interface CancelOptions extends MoveOptions {
  abandonCopy?: string;
}

type Open = (stack: string, project?: string) => Promise<ClusterApi>;

export function startCommand(options: MoveOptions, context: CliContext): Promise<void> {
  return runStep(options, context, async (open, log) => startMove(await open(options.stack), log));
}

export function verifyCommand(options: VerifyOptions, context: CliContext): Promise<void> {
  const { stack, copy, copyProject } = options;
  return runStep(options, context, async (open, log) =>
    verifyMove(await open(stack), await open(copy, copyProject), log),
  );
}

export function cancelCommand(options: CancelOptions, context: CliContext): Promise<void> {
  return runStep(options, context, async (open) => cancelMove(await open(options.stack), options.abandonCopy));
}

/** Prints the result of the step. */
async function runStep(
  { cluster, caFile }: MoveOptions,
  { directory, now, print, printError }: CliContext,
  step: (open: Open, log: Log) => Promise<string>,
): Promise<void> {
  await using cleanup = new AsyncDisposableStack();
  const shared = {
    client: new Client(),
    extraCa: caFile === undefined ? [] : [readCaFile(resolve(directory, caFile))],
    adminToken: process.env["QUORUMKIT_ADMIN_TOKEN"],
    now,
    outOfScope: () => undefined,
  };
  const open: Open = (stack, project = ".") =>
    connect({ directory: resolve(directory, project), cluster }, { ...shared, stack }, cleanup);
  const result = await step(open, (line) => {
    printError(`${line}\n`);
  });
  print(`${result}\n`);
}

/** The terminal of a command that asks before it changes a cluster, and that can be interrupted. */
import { createInterface } from "node:readline/promises";
import type { CliContext } from "./options.ts";

export interface Operator {
  log: (line: string) => void;
  /** Shows the plan. Throws unless the operator agrees. */
  confirm: (plan: readonly string[]) => Promise<void>;
}

export function createTerminalOperator(
  { yes }: { yes?: boolean },
  { print }: CliContext,
  signal: AbortSignal,
): Operator {
  return {
    log: (line) => {
      print(`${line}\n`);
    },
    confirm: async (plan) => {
      print(`${plan.join("\n")}\n`);
      if (yes === true) return;
      if (!process.stdin.isTTY) throw new Error("nothing was changed. Pass --yes to run this plan without a prompt.");
      const prompt = createInterface({ input: process.stdin, output: process.stderr });
      const input = await prompt.question("Type yes to continue: ", { signal }).finally(() => {
        prompt.close();
      });
      if (input.trim() !== "yes") throw new Error("nothing was changed.");
    },
  };
}

/** The first signal aborts the work, which can then clean up. A second one ends the process immediately. */
export async function withInterrupt(work: (signal: AbortSignal) => Promise<void>): Promise<void> {
  const controller = new AbortController();
  const interrupt = (): void => {
    controller.abort();
  };
  process.once("SIGINT", interrupt).once("SIGTERM", interrupt);
  try {
    await work(controller.signal);
  } finally {
    process.off("SIGINT", interrupt).off("SIGTERM", interrupt);
  }
}

/** Runs the linearizability checker (toolchain/testing/go/linearizability) on a history. */
import { tryRun } from "../support/command.ts";
import { ensureChecker } from "../support/toolchain.ts";

/** The meaning of the checker's exit code. */
export type Verdict = "linearizable" | "violated" | "undecided";

/** An operation that fits no linearization. */
export interface OffendingOperation {
  /** Line in the history file. */
  line: number;
  client: number;
  node?: string;
  operation: string;
}

/** The checker's output. */
export interface CheckerReport {
  ok: boolean;
  keys: number;
  operations: number;
  unknown: number;
  failed: number;
  seconds: number;
  undecided?: string[];
  violations?: { key: string; explained: number; operations: number; offending: OffendingOperation[]; page?: string }[];
}

const verdicts: readonly (Verdict | undefined)[] = ["linearizable", "violated", undefined, "undecided"];

/**
 * Checks a history file. `pages` is a folder for visualizations of violations.
 * @throws Error if the file is not a valid history
 */
export async function checkHistory(
  file: string,
  options: { seconds?: number; pages?: string } = {},
): Promise<{ verdict: Verdict; report: CheckerReport }> {
  const { seconds = 60, pages } = options;
  const args = ["-timeout", `${seconds}s`, ...(pages === undefined ? [] : ["-pages", pages]), file];
  const { code, stdout, stderr } = await tryRun(await ensureChecker(), args, { timeout: (seconds + 60) * 1000 });
  const verdict = verdicts[code];
  if (verdict === undefined) throw new Error(stderr.trim());
  return { verdict, report: JSON.parse(stdout) as CheckerReport };
}

/** Tells one process from a later one with the same number, and remembers in a file which one a node has started. */
import { execFile } from "node:child_process";
import { readdir, readFile, writeFile } from "node:fs/promises";
import { setTimeout as delay } from "node:timers/promises";
import { promisify } from "node:util";
import { z } from "zod";
import { parseJson } from "../common/calls.ts";

/** A living process. */
export interface ProcessIdentity {
  pid: number;
  /** When it started, with the boot that it started in: two processes never share number and start. */
  startedAt: string;
  command: readonly string[];
}

/** The process with a number; undefined where there is none, or one that has ended and was not collected yet. */
export async function identify(pid: number): Promise<ProcessIdentity | undefined> {
  try {
    return await (process.platform === "linux" ? identifyLinux(pid) : identifyPosix(pid));
  } catch {
    // Gone, or not for us to see.
    return undefined;
  }
}

async function identifyLinux(pid: number): Promise<ProcessIdentity | undefined> {
  const [stat, boot, command] = await Promise.all(
    [`/proc/${pid}/stat`, "/proc/sys/kernel/random/boot_id", `/proc/${pid}/cmdline`].map((path) =>
      readFile(path, "utf8"),
    ),
  );
  // The second field is the name in parentheses, which may hold anything; field 3 is the state, field 22 the start.
  const fields = (stat ?? "").slice((stat ?? "").lastIndexOf(")") + 2).split(" ");
  const [state] = fields;
  const started = fields[19];
  if (state === undefined || started === undefined || state === "X") return undefined;
  // The first thread may have ended while others still hold ports and locks.
  if (state === "Z" && (await readdir(`/proc/${pid}/task`)).length <= 1) return undefined;
  return { pid, startedAt: `${(boot ?? "").trim()}:${started}`, command: (command ?? "").split("\0").slice(0, -1) };
}

/** Other systems have ps; its start times are whole seconds. */
async function identifyPosix(pid: number): Promise<ProcessIdentity | undefined> {
  const { stdout } = await promisify(execFile)("ps", ["-ww", "-o", "stat=,lstart=,command=", "-p", String(pid)], {
    env: { ...process.env, LC_ALL: "C" },
  });
  const match = /^\s*(\S+)\s+(\w{3}\s+\w{3}\s+\d+\s+[\d:]+\s+\d{4})\s+(.*)$/m.exec(stdout);
  const [, state = "Z", startedAt = "", command = ""] = match ?? [];
  return state.startsWith("Z") ? undefined : { pid, startedAt, command: command.split(" ") };
}

/** Waits until a process is gone. @returns false when the time is over */
export async function waitUntilGone({ pid, startedAt }: ProcessIdentity, milliseconds: number): Promise<boolean> {
  const deadline = performance.now() + milliseconds;
  while ((await identify(pid))?.startedAt === startedAt) {
    if (performance.now() >= deadline) return false;
    await delay(20);
  }
  return true;
}

/** Signals a process and waits until it is gone. @returns false when the time is over */
export async function signalAndWait(
  identity: ProcessIdentity,
  signal: NodeJS.Signals,
  milliseconds: number,
): Promise<boolean> {
  try {
    process.kill(identity.pid, signal);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== "ESRCH") throw error;
  }
  return waitUntilGone(identity, milliseconds);
}

/** Ends a process: SIGTERM, and SIGKILL after the limit. @returns whether it is gone */
export async function endProcess(identity: ProcessIdentity, limitMilliseconds: number): Promise<boolean> {
  return (
    (await signalAndWait(identity, "SIGTERM", limitMilliseconds)) || (await signalAndWait(identity, "SIGKILL", 5_000))
  );
}

const note = z.object({ pid: z.int().min(2), started_at: z.string().min(1), binary: z.string().min(1).optional() });

/** Notes which process runs now, so that a later run of the node can end it. One that is gone already needs no note. */
export async function noteProcess(file: string, pid: number, binary?: string): Promise<void> {
  const identity = await identify(pid);
  if (identity === undefined) return;
  await writeFile(file, `${JSON.stringify({ pid, started_at: identity.startedAt, binary })}\n`, { mode: 0o600 });
}

/** The process that a file notes, and what it is now: undefined where it has ended, also where its number is another's. */
export async function notedProcess(
  file: string,
): Promise<{ pid: number; binary?: string | undefined; running: ProcessIdentity | undefined } | undefined> {
  const { data } = note.safeParse(parseJson(await readFile(file, "utf8").catch(() => "")));
  if (data === undefined) return undefined;
  const identity = await identify(data.pid);
  return { ...data, running: identity?.startedAt === data.started_at ? identity : undefined };
}

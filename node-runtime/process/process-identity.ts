/** Identifies processes despite PID reuse, and records the node's child processes in PID files. */
import { execFile } from "node:child_process";
import { readdir, readFile, writeFile } from "node:fs/promises";
import { setTimeout as delay } from "node:timers/promises";
import { promisify } from "node:util";
import * as z from "zod";
import { parseJson } from "@quorumkit/schema/internal/kit/json.ts";

export interface ProcessIdentity {
  pid: number;
  /** Start time, including the boot ID. No two processes share both PID and start time. */
  startedAt: string;
  command: readonly string[];
}

/** Looks up a process by PID. Returns undefined if it does not exist or is a zombie. */
export async function identifyProcess(pid: number): Promise<ProcessIdentity | undefined> {
  try {
    return await (process.platform === "linux" ? identifyLinux(pid) : identifyPosix(pid));
  } catch {
    // The process has exited or is not visible to this user.
    return undefined;
  }
}

async function identifyLinux(pid: number): Promise<ProcessIdentity | undefined> {
  const [stat, boot, command] = await Promise.all(
    [`/proc/${pid}/stat`, "/proc/sys/kernel/random/boot_id", `/proc/${pid}/cmdline`].map((path) =>
      readFile(path, "utf8"),
    ),
  );
  // Field 2 is the name in parentheses and may contain any character. Field 3 is the state, field 22 the start time.
  const fields = (stat ?? "").slice((stat ?? "").lastIndexOf(")") + 2).split(" ");
  const [state] = fields;
  const started = fields[19];
  if (state === undefined || started === undefined || state === "X") return undefined;
  // The main thread may have exited while other threads still hold ports and locks.
  if (state === "Z" && (await readdir(`/proc/${pid}/task`)).length <= 1) return undefined;
  return { pid, startedAt: `${(boot ?? "").trim()}:${started}`, command: (command ?? "").split("\0").slice(0, -1) };
}

/** Uses `ps` on other systems. Its start times have a resolution of one second. */
async function identifyPosix(pid: number): Promise<ProcessIdentity | undefined> {
  const { stdout } = await promisify(execFile)("ps", ["-ww", "-o", "stat=,lstart=,command=", "-p", String(pid)], {
    env: { ...process.env, LC_ALL: "C" },
  });
  const match = /^\s*(\S+)\s+(\w{3}\s+\w{3}\s+\d+\s+[\d:]+\s+\d{4})\s+(.*)$/m.exec(stdout);
  const [, state = "Z", startedAt = "", command = ""] = match ?? [];
  return state.startsWith("Z") ? undefined : { pid, startedAt, command: command.split(" ") };
}

/**
 * Waits until a process has exited.
 * @returns false on timeout
 */
export async function waitForExit({ pid, startedAt }: ProcessIdentity, milliseconds: number): Promise<boolean> {
  const deadline = performance.now() + milliseconds;
  while ((await identifyProcess(pid))?.startedAt === startedAt) {
    if (performance.now() >= deadline) return false;
    await delay(20);
  }
  return true;
}

/**
 * Signals a process and waits until it has exited.
 * @returns false on timeout
 */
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
  return waitForExit(identity, milliseconds);
}

/**
 * Sends SIGTERM, then SIGKILL after the limit.
 * @returns whether the process has exited
 */
export async function terminateProcess(identity: ProcessIdentity, limitMilliseconds: number): Promise<boolean> {
  return (
    (await signalAndWait(identity, "SIGTERM", limitMilliseconds)) || (await signalAndWait(identity, "SIGKILL", 5_000))
  );
}

const pidFileSchema = z.object({
  pid: z.int().min(2),
  started_at: z.string().min(1),
  /** Earlier releases ignore the file of an engine if this is missing. */
  binary: z.string().min(1).optional(),
  /** Identifies the workers of an engine. */
  run_id: z.string().min(1).optional(),
});
type PidRecord = z.output<typeof pidFileSchema>;

/** Records a process so that a later run of the node can terminate it. Does nothing if it has already exited. */
export async function writePidFile(
  file: string,
  pid: number,
  engine?: Pick<PidRecord, "binary" | "run_id">,
): Promise<void> {
  const identity = await identifyProcess(pid);
  if (identity === undefined) return;
  await writeFile(file, `${JSON.stringify({ pid, started_at: identity.startedAt, ...engine })}\n`, { mode: 0o600 });
}

/** Reads a PID file. `running` is undefined if the process has exited, even if its PID has been reused. */
export async function readPidFile(
  file: string,
): Promise<(PidRecord & { running: ProcessIdentity | undefined }) | undefined> {
  const { data } = pidFileSchema.safeParse(parseJson(await readFile(file, "utf8").catch(() => "")));
  if (data === undefined) return undefined;
  const identity = await identifyProcess(data.pid);
  return { ...data, running: identity?.startedAt === data.started_at ? identity : undefined };
}

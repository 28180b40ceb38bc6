/** Simulates small, full and slow disks with tmpfs mounts and delayed fsyncs. Needs root. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { readFile, rm, statfs } from "node:fs/promises";
import { join } from "node:path";
import { tryRun, run } from "./command.ts";
import { ensureDebianPackages } from "./toolchain.ts";
import { until } from "./until.ts";

/** The mount source includes the pid, so that mounts of dead processes can be found. */
const source = (pid: number): string => `qkf-disk-${pid}`;

/** Mounts a disk of this size (in mount(8) notation, for example `256m`) on an empty directory. */
export async function mountDisk(directory: string, size: string): Promise<void> {
  await removeLeftovers();
  await run("mount", ["-t", "tmpfs", "-o", `size=${size},mode=0700`, source(process.pid), directory]);
}

/** Unmounts a disk and discards its content. Does nothing if it is not mounted. */
export async function unmountDisk(directory: string): Promise<void> {
  await tryRun("umount", ["--lazy", directory]);
}

/**
 * Fills a disk completely.
 * @returns a function that frees the space again
 */
export async function fillDisk(directory: string): Promise<() => Promise<void>> {
  const filler = join(directory, "filler");
  const { bavail: blocks, bsize } = await statfs(directory);
  // dd is expected to fail when the disk is full.
  await tryRun("dd", ["if=/dev/zero", `of=${filler}`, `bs=${bsize}`, `count=${blocks + 1024}`, "status=none"]);
  const left = (await statfs(directory)).bavail;
  if (left > 16) throw new Error(`${directory} still has ${left} blocks after it was filled`);
  return () => rm(filler, { force: true });
}

async function removeLeftovers(): Promise<void> {
  for (const line of (await readFile("/proc/mounts", "utf8")).split("\n")) {
    const [name = "", directory = ""] = line.split(" ");
    const pid = /^qkf-disk-(\d+)$/.exec(name)?.[1];
    if (pid !== undefined && !(await exists(Number(pid)))) await unmountDisk(directory);
  }
}

async function exists(pid: number): Promise<boolean> {
  return readFile(`/proc/${pid}/comm`).then(
    () => true,
    () => false,
  );
}

/**
 * Delays every fsync of a process, or only those of one file.
 * @param delay in ms
 * @returns a function that ends the delay
 */
export async function slowSyncs(pid: number, delay: number, file?: string): Promise<() => Promise<void>> {
  await ensureDebianPackages(["strace"]);
  const calls = "fsync,fdatasync";
  const inject = `${calls}:delay_exit=${delay * 1000}`;
  const only = file === undefined ? [] : ["-P", file];
  const args = ["-f", "-p", String(pid), "-e", `trace=${calls}`, "-e", `inject=${inject}`, ...only, "-o", "/dev/null"];
  const tracer = spawn("strace", args, { stdio: ["ignore", "ignore", "pipe"] });
  const closed = once(tracer, "close");
  let stderr = "";
  tracer.stderr.setEncoding("utf8").on("data", (text: string) => {
    stderr += text;
  });
  await until("strace is attached", 60_000, () => {
    if (tracer.exitCode !== null) throw new Error(`strace: ${stderr}`);
    return Promise.resolve(stderr.includes("attached") || undefined);
  });
  return async () => {
    // On SIGTERM, strace would wait for the delayed calls to finish.
    tracer.kill("SIGKILL");
    await closed;
  };
}

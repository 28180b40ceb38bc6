/**
 * Steps the clock of individual running processes. Linux provides the time of day through code that it maps into each
 * process (the vDSO); this module overwrites that code with a system call plus an offset. It works for Node.js and for etcd,
 * which is statically linked and cannot preload a library. The monotonic clock is unaffected, as on a host whose clock is
 * set. Needs root and x86-64.
 */
import { open, readdir, readFile, type FileHandle } from "node:fs/promises";
import { setTimeout as delay } from "node:timers/promises";

/** Replacement code for each vDSO function, which adds `offset` seconds. */
const replacements: Readonly<Record<string, (offset: number) => Buffer>> = {
  // mov eax, 228; syscall; test edi, edi; jne +7; add qword [rsi], offset; ret (only for CLOCK_REALTIME, which is 0)
  __vdso_clock_gettime: (offset) => code("b8e40000000f0585ff7507488106", offset, "c3"),
  // mov eax, 96; syscall; test rdi, rdi; je +7; add qword [rdi], offset; ret
  __vdso_gettimeofday: (offset) => code("b8600000000f054885ff7407488107", offset, "c3"),
  // mov eax, 201; syscall; add rax, offset; test rdi, rdi; je +3; mov [rdi], rax; ret
  __vdso_time: (offset) => code("b8c90000000f054805", offset, "4885ff7403488907c3"),
};

function code(before: string, offset: number, after: string): Buffer {
  const seconds = Buffer.alloc(4);
  seconds.writeInt32LE(offset);
  return Buffer.concat([Buffer.from(before, "hex"), seconds, Buffer.from(after, "hex")]);
}

/** Restores the clock of a process. */
export type Undo = () => Promise<void>;

/**
 * Steps the clock of a process forward or back by whole seconds.
 * @throws Error if this host does not support it
 */
export async function stepClock(pid: number, seconds: number): Promise<Undo> {
  if (process.arch !== "x64") throw new Error(`clocks of processes are stepped on x64 only; this is ${process.arch}`);
  const vdso = await findVdso(pid);
  const memory = await open(`/proc/${pid}/mem`, "r+");
  try {
    const image = Buffer.alloc(vdso.size);
    await memory.read(image, 0, vdso.size, vdso.start);
    const symbols = parseSymbols(image);
    const patches = Object.entries(replacements).map(([name, replacement]) => {
      const symbol = symbols.get(name);
      const bytes = replacement(seconds);
      if (symbol === undefined || symbol.size < bytes.length) throw new Error(`the vDSO of ${pid} has no ${name}`);
      return {
        at: vdso.start + symbol.offset,
        bytes,
        before: image.subarray(symbol.offset, symbol.offset + bytes.length),
      };
    });
    await whileStopped(pid, vdso, async () => {
      for (const { at, bytes } of patches) await memory.write(bytes, 0, bytes.length, at);
    });
    return () => undo(pid, vdso, patches);
  } finally {
    await memory.close();
  }
}

async function undo(pid: number, vdso: MemoryRange, patches: readonly { at: number; before: Buffer }[]): Promise<void> {
  let memory: FileHandle;
  try {
    memory = await open(`/proc/${pid}/mem`, "r+");
  } catch (error) {
    // The process has exited.
    if ((error as NodeJS.ErrnoException).code === "ENOENT") return;
    throw error;
  }
  try {
    await whileStopped(pid, vdso, async () => {
      for (const { at, before } of patches) await memory.write(before, 0, before.length, at);
    });
  } finally {
    await memory.close();
  }
}

interface MemoryRange {
  start: number;
  size: number;
}

async function findVdso(pid: number): Promise<MemoryRange> {
  const found = /^([0-9a-f]+)-([0-9a-f]+) .*\[vdso\]$/m.exec(await readFile(`/proc/${pid}/maps`, "utf8"));
  const [start = 0, end = 0] = [found?.[1], found?.[2]].map((text) => parseInt(text ?? "0", 16));
  if (start === 0) throw new Error(`process ${pid} has no vDSO`);
  return { start, size: end - start };
}

/** Returns the functions of an ELF image by name. */
function parseSymbols(image: Buffer): Map<string, { offset: number; size: number }> {
  const number = (at: number): number => Number(image.readBigUInt64LE(at));
  const sections = number(40);
  const sectionSize = image.readUInt16LE(58);
  const count = image.readUInt16LE(60);
  const symbols = new Map<string, { offset: number; size: number }>();
  for (let index = 0; index < count; index += 1) {
    const section = sections + index * sectionSize;
    const isDynamicSymbols = image.readUInt32LE(section + 4) === 11;
    if (!isDynamicSymbols) continue;
    const first = number(section + 24);
    const length = number(section + 32);
    const each = number(section + 56);
    const names = number(sections + image.readUInt32LE(section + 40) * sectionSize + 24);
    for (let symbol = first; symbol < first + length; symbol += each) {
      const name = names + image.readUInt32LE(symbol);
      const text = image.toString("latin1", name, image.indexOf(0, name));
      symbols.set(text, { offset: number(symbol + 8), size: number(symbol + 16) });
    }
  }
  return symbols;
}

/** Runs `work` while every thread of the process is stopped outside the vDSO. */
async function whileStopped(pid: number, vdso: MemoryRange, work: () => Promise<void>): Promise<void> {
  for (let attempt = 0; attempt < 100; attempt += 1) {
    process.kill(pid, "SIGSTOP");
    try {
      if (await threadsAreOutside(pid, vdso)) {
        await work();
        return;
      }
    } finally {
      process.kill(pid, "SIGCONT");
    }
    await delay(3);
  }
  throw new Error(`a thread of ${pid} never left the vDSO`);
}

async function threadsAreOutside(pid: number, { start, size }: MemoryRange): Promise<boolean> {
  for (const thread of await readdir(`/proc/${pid}/task`)) {
    const text = await readFile(`/proc/${pid}/task/${thread}/syscall`, "utf8").catch(() => "");
    // The last field is the program counter, or `running` if the thread has not stopped yet.
    const at = Number(text.trim().split(" ").at(-1));
    if (text !== "" && !(at < start || at >= start + size)) return false;
  }
  return true;
}

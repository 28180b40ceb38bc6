/** Limits the memory of a member's processes with a cgroup (v1 or v2). Needs root. */
import { mkdir, readdir, readFile, rmdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { until } from "../support/until.ts";

/** File and key names of a cgroup version. */
interface CgroupLayout {
  root: string;
  limit: string;
  unlimited: string;
  /** The memory.stat keys for unreclaimable memory, which excludes code and cached files but includes tmpfs disks (disk.ts). */
  held: readonly string[];
  /** File and key that count OOM kills. */
  kills: { file: string; key: string };
}

const versions: readonly CgroupLayout[] = [
  {
    root: "/sys/fs/cgroup/memory",
    limit: "memory.limit_in_bytes",
    unlimited: "-1",
    held: ["total_rss", "total_shmem"],
    kills: { file: "memory.oom_control", key: "oom_kill" },
  },
  {
    root: "/sys/fs/cgroup",
    limit: "memory.max",
    unlimited: "max",
    held: ["anon", "shmem"],
    kills: { file: "memory.events", key: "oom_kill" },
  },
];

const prefix = "qkf-memory-";

let createdCount = 0;

export class MemoryGroup {
  /** A process that writes its pid to this file joins the group, and so do its children. */
  readonly processesFile: string;
  readonly #directory: string;
  readonly #layout: CgroupLayout;

  private constructor(directory: string, layout: CgroupLayout) {
    this.#directory = directory;
    this.#layout = layout;
    this.processesFile = join(directory, "cgroup.procs");
  }

  /**
   * Creates a group without a limit.
   * @throws Error if the host has no memory cgroups or the user lacks permission
   */
  static async create(name: string): Promise<MemoryGroup> {
    const layout = await detectLayout();
    await removeLeftovers(layout.root);
    createdCount += 1;
    const directory = join(layout.root, `${prefix}${process.pid}-${createdCount}-${name}`);
    await mkdir(directory);
    return new MemoryGroup(directory, layout);
  }

  setLimit(bytes: number): Promise<void> {
    return writeFile(join(this.#directory, this.#layout.limit), String(Math.ceil(bytes)));
  }

  removeLimit(): Promise<void> {
    return writeFile(join(this.#directory, this.#layout.limit), this.#layout.unlimited);
  }

  async unreclaimableBytes(): Promise<number> {
    const parts = await Promise.all(this.#layout.held.map((key) => this.#readStat("memory.stat", key)));
    return parts.reduce((sum, part) => sum + part, 0);
  }

  /** Counts OOM kills since the group was created. */
  countOomKills(): Promise<number> {
    return this.#readStat(this.#layout.kills.file, this.#layout.kills.key);
  }

  async #readStat(file: string, key: string): Promise<number> {
    const text = await readFile(join(this.#directory, file), "utf8");
    const found = new RegExp(`^${key} (\\d+)$`, "m").exec(text)?.[1];
    if (found === undefined) throw new Error(`${join(this.#directory, file)} has no ${key}`);
    return Number(found);
  }

  /** Removes the group once its processes have exited. */
  async remove(): Promise<void> {
    await until(`${this.#directory} is empty`, 60_000, async () => {
      await rmdir(this.#directory);
      return true;
    });
  }
}

async function detectLayout(): Promise<CgroupLayout> {
  for (const layout of versions) {
    const text = await readFile(join(layout.root, "cgroup.controllers"), "utf8").catch(() => "");
    const first =
      layout === versions[0] ? await hasFile(layout.root, layout.limit) : text.split(/\s+/).includes("memory");
    if (first) return layout;
  }
  throw new Error("this machine has no control groups for memory (neither version 1 nor 2 at /sys/fs/cgroup)");
}

async function hasFile(directory: string, name: string): Promise<boolean> {
  const names = await readdir(directory).catch(() => [] as string[]);
  return names.includes(name);
}

/** Removes groups left behind by killed test runs. */
async function removeLeftovers(root: string): Promise<void> {
  for (const name of await readdir(root)) {
    const pid = new RegExp(`^${prefix}(\\d+)-`).exec(name)?.[1];
    if (pid === undefined || (await hasFile(`/proc/${pid}`, "comm"))) continue;
    await rmdir(join(root, name)).catch(() => undefined);
  }
}

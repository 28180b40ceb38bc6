import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { totalmem } from "node:os";
import { test } from "node:test";
import {
  getCgroupLimitFiles,
  parseCgroupLimit,
  readMemoryLimit,
  registerMemoryGauges,
  parseResidentBytes,
} from "./memory.ts";
import { Metrics } from "./metrics.ts";

const unit = "0::/system.slice/quorumkit.service\n";
const gibibyte = 2 ** 30;

function readLimitFrom(files: Readonly<Record<string, string>>): Promise<number | undefined> {
  return readMemoryLimit((file) => Promise.resolve(files[file]));
}

test("checks the process's cgroup and all its ancestors, in cgroup v1 and v2", () => {
  assert.deepEqual(getCgroupLimitFiles(unit), [
    "/sys/fs/cgroup/system.slice/quorumkit.service/memory.max",
    "/sys/fs/cgroup/system.slice/memory.max",
    "/sys/fs/cgroup/memory.max",
  ]);
  assert.deepEqual(getCgroupLimitFiles("12:cpu,cpuacct:/a\n9:hugetlb,memory:/docker/4f\n1:name=systemd:/a\n0::/\n"), [
    "/sys/fs/cgroup/memory/docker/4f/memory.limit_in_bytes",
    "/sys/fs/cgroup/memory/docker/memory.limit_in_bytes",
    "/sys/fs/cgroup/memory/memory.limit_in_bytes",
    "/sys/fs/cgroup/memory.max",
  ]);
  assert.deepEqual(getCgroupLimitFiles("nothing of the kind"), []);
});

test("recognizes values that mean unlimited", () => {
  assert.equal(parseCgroupLimit("536870912\n"), 536_870_912);
  for (const none of ["max\n", "9223372036854771712\n", "0\n", "", "x"])
    assert.equal(parseCgroupLimit(none), undefined);
});

test("uses the smallest limit", async () => {
  const own = { "/proc/self/cgroup": unit };
  assert.equal(await readLimitFrom(own), undefined);
  assert.equal(await readLimitFrom({}), undefined);
  assert.equal(
    await readLimitFrom({
      ...own,
      "/sys/fs/cgroup/system.slice/quorumkit.service/memory.max": "max\n",
      "/sys/fs/cgroup/system.slice/memory.max": `${2 * gibibyte}\n`,
      "/sys/fs/cgroup/memory.max": `${gibibyte}\n`,
    }),
    gibibyte,
  );
  // A container whose cgroup is mounted as the root but listed under its host path.
  const container = { "/proc/self/cgroup": "4:memory:/docker/4f\n" };
  assert.equal(
    await readLimitFrom({ ...container, "/sys/fs/cgroup/memory/memory.limit_in_bytes": String(gibibyte) }),
    gibibyte,
  );
});

test("includes the engine's memory while it runs", async (t) => {
  const metrics = new Metrics("test_");
  const engine: { pid?: number | undefined } = {};
  registerMemoryGauges(metrics, () => engine.pid);
  const readGauge = async (name: string): Promise<number> =>
    Number(new RegExp(`^test_${name} (\\S+)$`, "m").exec(await metrics.text())?.[1]);
  const alone = await readGauge("db_memory_usage_bytes");
  assert.ok(alone > 10_000_000, String(alone));
  // The child allocates more memory than this process can grow by between two scrapes.
  const hold = 'const held = Buffer.alloc(400_000_000, 1); process.stdout.write("."); setInterval(() => held, 1e6)';
  const child = spawn(process.execPath, ["-e", hold], { stdio: ["ignore", "pipe", "inherit"] });
  t.after(() => child.kill("SIGKILL"));
  await once(child.stdout, "data");
  engine.pid = child.pid;
  const both = await readGauge("db_memory_usage_bytes");
  assert.ok(both > alone + 300_000_000, `${both} after ${alone}`);
  child.kill("SIGKILL");
  await once(child, "exit");
  assert.ok((await readGauge("db_memory_usage_bytes")) < both - 300_000_000);
  const limit = await readGauge("db_memory_limit_bytes");
  assert.ok(limit > alone && limit <= totalmem(), String(limit));
});

test("parses the resident memory of a process", () => {
  assert.equal(parseResidentBytes("VmPeak:\t  900 kB\nVmRSS:\t    1024 kB\nRssAnon:\t 5 kB\n"), 1_048_576);
  assert.equal(parseResidentBytes("Name:\tnode\nState:\tZ (zombie)\n"), 0);
});

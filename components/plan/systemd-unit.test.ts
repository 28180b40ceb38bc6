import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { mkdtemp, rm, symlink, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { promisify } from "node:util";
import { renderUnit, unitName, type UnitOptions } from "./systemd-unit.ts";

/** Runs systemd-analyze. If it is missing, the test fails with installation instructions. */
async function analyze(args: string[], env = process.env): Promise<{ stdout: string; stderr: string }> {
  return promisify(execFile)("systemd-analyze", args, { env }).catch((error: unknown) => {
    const { code } = error as NodeJS.ErrnoException;
    throw code === "ENOENT"
      ? new Error("systemd-analyze is missing: apt-get install systemd", { cause: error })
      : error;
  });
}

const options: UnitOptions = {
  nodeId: "orders-1",
  system: "coordinator",
  nodeBinary: process.execPath,
  entry: "/opt/quorumkit/runtime-1/packages/node-runtime/bin/quorumkit-node.ts",
  configFile: "/etc/quorumkit/orders-1/node.yaml",
  user: "quorumkit",
  writable: ["/var/lib/quorumkit"],
  restartSeconds: 5,
  stopSeconds: 30,
  memoryMax: "512M",
};

async function withUnit(text: string, check: (path: string) => Promise<void>): Promise<void> {
  const directory = await mkdtemp(join(tmpdir(), "quorumkit-unit-"));
  try {
    const path = join(directory, unitName("orders-1"));
    await writeFile(path, text);
    await check(path);
  } finally {
    await rm(directory, { recursive: true });
  }
}

test("the unit contains the settings from the guides", () => {
  const lines = renderUnit(options).split("\n");
  for (const line of [
    "After=network-online.target network.target",
    "User=quorumkit",
    `ExecStart=${process.execPath} ${options.entry} start --config ${options.configFile}`,
    "Restart=on-failure",
    "RestartSec=5s",
    "StartLimitIntervalSec=0",
    "WantedBy=multi-user.target",
    "ExecReload=/bin/kill -HUP $MAINPID",
    "TimeoutStopSec=30s",
    "MemoryMax=512M",
    "ProtectSystem=strict",
    "NoNewPrivileges=yes",
    "ReadWritePaths=/var/lib/quorumkit",
  ]) {
    assert.ok(lines.includes(line), line);
  }
  // This setting would hide the host's available memory.
  assert.ok(!lines.some((line) => line.startsWith("ProcSubset=")));
});

test("paths with spaces, quotes and specifiers stay one word", () => {
  const text = renderUnit({
    ...options,
    configFile: '/etc/my "own"/100%/node.yaml',
    writable: ["/data with space", "/b", "/mnt/my nas"],
    optional: ["/mnt/my nas"],
  });
  assert.match(text, /--config "\/etc\/my \\"own\\"\/100%%\/node\.yaml"$/m);
  assert.match(text, /^ReadWritePaths="\/data with space" \/b "-\/mnt\/my nas"$/m);
});

test("systemd accepts the unit without warnings", async () => {
  await withUnit(renderUnit(options), async (path) => {
    const { stdout, stderr } = await analyze(["verify", "--man=no", path]);
    assert.equal(stdout + stderr, "");
  });
});

test("systemd rates the exposure of the unit as OK (2.0 or less)", async () => {
  await withUnit(renderUnit(options), async (path) => {
    const { stdout } = await analyze(["security", "--offline=true", "--no-pager", path]);
    const exposure = /Overall exposure level for \S+: ([\d.]+)/.exec(stdout)?.[1];
    assert.ok(exposure !== undefined && Number(exposure) <= 2, stdout);
  });
});

test("unit-dollar-path: systemd reads directories and the executable unchanged, and $ is doubled only in arguments", async (t) => {
  const directory = await mkdtemp(join(tmpdir(), "quorumkit-unit-"));
  t.after(() => rm(directory, { recursive: true }));
  const writable = ["/srv/100$", "/srv/$HOME/50%", `/srv/Clés d'été/"a"\\b`];
  for (const name of ["100$ %i", "d'été"]) {
    const nodeBinary = join(directory, name);
    await symlink(process.execPath, nodeBinary);
    const text = renderUnit({ ...options, nodeBinary, writable, configFile: "/etc/$HOME/node.yaml" });
    assert.match(text, /--config \/etc\/\$\$HOME\/node\.yaml$/m);
    await withUnit(text, async (path) => {
      // The command fails if the executable is missing. At this log level it prints the parsed settings.
      const { stdout } = await analyze(["verify", "--man=no", path], { ...process.env, SYSTEMD_LOG_LEVEL: "debug" });
      assert.equal(/^\s*ReadWritePaths: (.*)$/m.exec(stdout)?.[1], writable.join(" "));
    });
  }
});

test("unit-dollar-path: rejects a line break in a path, so that it cannot inject a line", () => {
  assert.throws(
    () => renderUnit({ ...options, writable: ["/srv/a\nUser=root"] }),
    /systemd cannot use the path "\/srv\/a\\nUser/,
  );
});

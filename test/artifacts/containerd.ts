import { spawn } from "node:child_process";
import { once } from "node:events";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { run } from "../support/command.ts";
import { temporaryFolder } from "../support/temporary.ts";
import { until } from "../support/until.ts";

/** Starts a containerd that uses only a temporary folder, and returns its socket. */
export async function startContainerd(t: TestContext): Promise<string> {
  const folder = temporaryFolder();
  const socket = join(folder.path, "socket");
  const config = join(folder.path, "config.toml");
  await writeFile(
    config,
    `version = 2\ndisabled_plugins = ["io.containerd.grpc.v1.cri", "io.containerd.internal.v1.opt"]`,
  );
  const args = ["--config", config, "--address", socket, "--root", "root", "--state", "state"];
  const daemon = spawn("containerd", args, { cwd: folder.path, stdio: "ignore" });
  const ended = once(daemon, "close");
  t.after(async () => {
    daemon.kill();
    await ended;
    folder[Symbol.dispose]();
  });
  await until("containerd responds", 60_000, () => run("ctr", ["--address", socket, "version"]));
  return socket;
}

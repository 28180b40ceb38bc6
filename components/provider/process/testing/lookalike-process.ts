import { spawn, type ChildProcessByStdio } from "node:child_process";
import { once } from "node:events";
import type { Readable } from "node:stream";

/** Spawns an idle process with the command line of a node. */
export async function spawnLookalike(file: string, cwd = "/"): Promise<ChildProcessByStdio<null, Readable, null>> {
  const args = ["-e", "console.log(1);setInterval(()=>{},1000)", "start", "--config", file];
  const child = spawn(process.execPath, args, { cwd, stdio: ["ignore", "pipe", "ignore"] });
  await once(child.stdout, "data");
  return child;
}

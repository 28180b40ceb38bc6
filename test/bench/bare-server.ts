/** Starts `bare-fastify.ts` in a separate process. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { fileURLToPath } from "node:url";
import { freePorts } from "../support/ports.ts";

export interface BareServer {
  url: string;
  pid: number;
  stop: () => void;
}

/** @param etcd URL of the etcd whose read barrier each response waits for */
export async function startBareServer(etcd?: string): Promise<BareServer> {
  const [port = 0] = await freePorts(1);
  const file = fileURLToPath(new URL("bare-fastify.ts", import.meta.url));
  // V8 would pretenure waiting requests as long-lived objects; the node sets the same flag.
  const args =
    etcd === undefined ? [file, String(port)] : ["--no-allocation-site-pretenuring", file, String(port), etcd];
  const child = spawn(process.execPath, args, { stdio: ["ignore", "pipe", "inherit"] });
  await Promise.race([once(child.stdout, "data"), once(child, "exit")]);
  if (child.exitCode !== null) throw new Error("bare fastify has not started");
  return { url: `http://127.0.0.1:${port}`, pid: child.pid ?? 0, stop: () => child.kill("SIGTERM") };
}

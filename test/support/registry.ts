/** Debian's container registry, over plain HTTP. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { run } from "./command.ts";
import { freePorts } from "./ports.ts";
import { temporaryFolder } from "./temporary.ts";
import { until } from "./until.ts";

/** Returns its host and port. With `passwords`, by user name, it requires a login. */
export async function startRegistry(
  resources: AsyncDisposableStack,
  { address = "127.0.0.1", passwords }: { address?: string; passwords?: Record<string, string> } = {},
): Promise<string> {
  const { path } = resources.use(temporaryFolder());
  const host = `${address}:${(await freePorts(1))[0]}`;
  const accounts = join(path, "htpasswd");
  const file = join(path, "registry.json");
  const entries = Object.entries(passwords ?? {}).map(([name, input]) => run("htpasswd", ["-niB", name], { input }));
  writeFileSync(accounts, (await Promise.all(entries)).join(""));
  const config = {
    version: "0.1",
    storage: { filesystem: { rootdirectory: join(path, "data") } },
    http: { addr: host },
    ...(passwords && { auth: { htpasswd: { realm: "test", path: accounts } } }),
  };
  writeFileSync(file, JSON.stringify(config));
  const registry = spawn("setpriv", ["--pdeathsig", "TERM", "docker-registry", "serve", file], { stdio: "ignore" });
  const closed = once(registry, "close");
  resources.defer(async () => {
    registry.kill();
    await closed;
  });
  await until("the registry responds", 90_000, () => fetch(`http://${host}/v2/`));
  return host;
}

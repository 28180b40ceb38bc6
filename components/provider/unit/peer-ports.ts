/** Tests whether hosts can connect to each other's ports. It needs only bash and systemd, so it works before anything is installed. */
import { shellQuote } from "@quorumkit/schema";
import { getTable } from "../../plan/firewall.ts";
import type { PreflightHost } from "./host-facts.ts";
import { getLogin, runRemoteOrThrow, startRemote } from "./ssh.ts";

export interface Route {
  from: PreflightHost;
  to: PreflightHost;
}

export interface BlockedPort extends Route {
  port: number;
  /** For example `Connection refused`. */
  cause: string;
}

const connectSeconds = 10;

/** Ends a listener whose SSH connection was lost unnoticed. */
const listenSeconds = 300;

/**
 * Connects to the peer ports at the end of each route. It skips a route that the cluster's own firewall does not admit yet,
 * because the update opens that one.
 * @throws if a host cannot be reached
 */
export async function findBlockedPorts(cluster: string, routes: readonly Route[]): Promise<BlockedPort[]> {
  await using cleanup = new AsyncDisposableStack();
  const listeners = new Map<PreflightHost, Listeners>();
  const listenOn = async (host: PreflightHost) => listeners.set(host, await listen(cluster, host, cleanup));
  // Every listener must have started before the cleanup runs.
  const started = await Promise.allSettled([...new Set(routes.map(({ to }) => to))].map(listenOn));
  for (const result of started) if (result.status === "rejected") throw result.reason;

  const attempts = routes.flatMap((route) => {
    const { ports = [], admitted } = listeners.get(route.to) ?? {};
    return admitted?.includes(route.from.host) === false ? [] : ports.map((port) => ({ ...route, port }));
  });
  const bySource = Map.groupBy(attempts, ({ from }) => from);
  return (await Promise.all(Array.from(bySource, ([from, each]) => connect(from, each)))).flat();
}

interface Listeners {
  /** The peer ports that accept connections from outside the host. */
  ports: number[];
  /** The addresses in the cluster's firewall. Undefined if the host has none. */
  admitted: string[] | undefined;
}

/** Listens on the peer ports until `cleanup` is disposed. If the host's member has a port, it remains the listener. */
async function listen(cluster: string, host: PreflightHost, cleanup: AsyncDisposableStack): Promise<Listeners> {
  const script = `listeners=
for port in ${host.peerPorts.join(" ")}; do
  sockets() { grep -shE "^ *[0-9]+: [0-9A-F]+:$(printf %04X $port) [0-9A-F:]+ 0A " /proc/net/tcp /proc/net/tcp6; }
  if [ -z "$(sockets)" ]; then
    timeout ${listenSeconds} systemd-socket-activate --accept --listen=0.0.0.0:$port true >/dev/null 2>&1 &
    listeners="$listeners $!"
    while [ -z "$(sockets)" ] && kill -0 $! 2>/dev/null; do sleep 0.05; done
  fi
  # The addresses of 127.0.0.1 and ::1 end like this.
  sockets | grep -qvE '(0100007F|0{24}01000000):' && echo "port $port"
done
nft -n list table ${shellQuote(getTable(cluster))} 2>/dev/null
echo ready; cat >/dev/null; kill $listeners 2>/dev/null; wait`;
  const ready = Promise.withResolvers<"ready">();
  let stdout = "";
  let stderr = "";
  const output = {
    stdout: (text: string) => {
      stdout += text;
      if (/^ready\n/m.test(stdout)) ready.resolve("ready");
    },
    stderr: (text: string) => (stderr += text),
  };
  const { ssh, exited } = startRemote(await getLogin(host), script, output);
  cleanup.defer(async () => {
    ssh.stdin.end();
    await exited;
  });
  if ((await Promise.race([ready.promise, exited])) !== "ready") {
    throw new Error(`listening on the peer ports of ${host.host} failed: ${stderr.trim()}`);
  }
  const findAll = (pattern: RegExp): string[] => stdout.match(pattern) ?? [];
  return {
    ports: findAll(/(?<=^port )\d+/gm).map(Number),
    admitted: /^table /m.test(stdout) ? findAll(/(?<=saddr )\S+/g) : undefined,
  };
}

async function connect(from: PreflightHost, attempts: readonly (Route & { port: number })[]): Promise<BlockedPort[]> {
  const script = [
    "command -v bash >/dev/null || exit 0",
    `attempt() {
      error=$(timeout ${connectSeconds} bash -c ': < "/dev/tcp/$0/$1"' "$2" "$3" 2>&1) ||
        echo "$1 $(echo "$error" | sed -n '1s/.*: //p')"
    }`,
    ...attempts.map(({ to, port }, index) => `attempt ${index} ${shellQuote(to.host)} ${port} &`),
    "wait",
  ];
  const output = await runRemoteOrThrow(from, "connecting to the other hosts", script.join("\n"));
  return attempts.flatMap((attempt, index) => {
    const cause = new RegExp(`^${index} (.*)$`, "m").exec(output)?.[1];
    return cause === undefined ? [] : [{ ...attempt, cause: cause || "Connection timed out" }];
  });
}

/** Checks whether a host port can be published for a container. */
import { readdir, readFile, readlink } from "node:fs/promises";
import { tryToBind } from "@quorumkit/schema/internal/kit/try-to-bind.ts";
import type { DockerHostInputs } from "../../resources/host/inputs/docker.ts";
import { type ExistingContainer, stackLabel } from "./engine.ts";

/** Returns the process that listens on a port, as `nginx (process 812)`, or undefined if it is not visible (another user's). */
export async function findListener(port: number): Promise<string | undefined> {
  const tables = await Promise.all(["/proc/net/tcp", "/proc/net/tcp6"].map((path) => readIfAllowed(path)));
  const sockets = new Set(tables.flatMap((table) => listeningSockets(table, port)));
  if (sockets.size === 0) return undefined;
  for (const pid of (await listDirectory("/proc")).filter((name) => /^\d+$/.test(name))) {
    for (const descriptor of await listDirectory(`/proc/${pid}/fd`)) {
      const target = await readlink(`/proc/${pid}/fd/${descriptor}`).catch(() => "");
      if (sockets.has(target)) return `${(await readIfAllowed(`/proc/${pid}/comm`)).trim()} (process ${pid})`;
    }
  }
  return undefined;
}

/** Returns the sockets in a kernel table that listen on a port, in the format of file descriptor links. */
export function listeningSockets(table: string, port: number): string[] {
  const listen = "0A";
  return table
    .split("\n")
    .slice(1)
    .map((line) => line.trim().split(/\s+/))
    .filter(([, local, , state]) => state === listen && Number.parseInt(local?.split(":")[1] ?? "", 16) === port)
    .map((columns) => `socket:[${columns[9] ?? ""}]`);
}

function listDirectory(directory: string): Promise<string[]> {
  return readdir(directory).catch(() => []);
}

function readIfAllowed(path: string): Promise<string> {
  return readFile(path, "utf8").catch(() => "");
}

export type RequestedPort = DockerHostInputs["ports"][number];

/** Explains why a port is unavailable, with the fix. Returns undefined if it is free or the container already has it. */
export async function findPortProblem(
  requested: RequestedPort,
  existing: readonly ExistingContainer[],
  { dockerHost, stack }: Pick<DockerHostInputs, "dockerHost" | "stack">,
): Promise<string | undefined> {
  const { address, port, option } = requested;
  const holder = existing.find(
    (container) => container.running && container.ports.some((given) => portsConflict(given, requested)),
  );
  if (holder?.name === requested.container && holder.labels[stackLabel] === stack) return undefined;
  const fix = `set ${option} to a different port`;
  if (holder?.labels[stackLabel] === stack) {
    // Containers are recreated one at a time, so a port cannot move from one to another.
    return `${option}: port ${port} on ${address} is used by ${holder.name} of this stack until that container is replaced. Choose ports that do not overlap with the current ones, or ${fix} first`;
  }
  if (holder !== undefined) {
    return `${option}: port ${port} on ${address} is already in use by the container ${holder.name}. Stop it (docker stop ${holder.name}), or ${fix}`;
  }
  // The ports of a remote host are only visible to its engine.
  if (!dockerHost.startsWith("unix://")) return undefined;
  const code = await tryToBind(address, port);
  if (code === "EADDRINUSE") {
    const process = await findListener(port);
    return `${option}: port ${port} on ${address} is already in use${process === undefined ? "" : ` by ${process}`}. Stop the process that uses it, or ${fix}`;
  }
  if (code === "EADDRNOTAVAIL" || code === "ENOTFOUND") {
    return `${option}: cannot publish port ${port} on ${address}, which is not an address of this host. Use a local address, for example 127.0.0.1`;
  }
  // The engine binds privileged ports, which it may be allowed to do even if this process is not.
  return undefined;
}

export function portsConflict(
  a: Pick<RequestedPort, "address" | "port">,
  b: Pick<RequestedPort, "address" | "port">,
): boolean {
  return a.port === b.port && (a.address === b.address || [a.address, b.address].includes("0.0.0.0"));
}

/** Reads what the preflight needs to know about a host, and changes nothing. */
import { join } from "node:path";
import { shellQuote } from "@quorumkit/schema";
import type * as z from "zod";
import { configFileName, getNodeBinary, unitConfigDirectory, unitName } from "../../plan/systemd-unit.ts";
import type { preflightHostSchema } from "../../resources/host/inputs/units.ts";
import { stateFiles } from "../identity/host-files.ts";
import { listPrograms } from "./install.ts";
import { runRemoteOrThrow } from "./ssh.ts";
import { formatIfActive } from "./unit-state.ts";

export type PreflightHost = z.output<typeof preflightHostSchema>;

export function isSameHost(one: PreflightHost, other: PreflightHost): boolean {
  return one.name === other.name && one.host === other.host;
}

export function describeHost({ name, host }: PreflightHost): string {
  return `host ${name} (${host})`;
}

export function describeHosts(hosts: readonly PreflightHost[]): string {
  return hosts.map(describeHost).join(", ");
}

export interface HostFacts {
  /** As `uname -m` prints it. */
  architecture: string;
  /** From /etc/machine-id, or empty. It survives a reboot and a new address, but hosts that were cloned from one disk may share it. */
  machineId: string;
  /** Identifies the running system. It differs between clones, and changes with a reboot. */
  instance: string;
  /** The version of its glibc. Undefined if it has a different C library. */
  glibc: string | undefined;
  /** The required commands and files that it lacks. */
  missing: string[];
  /** Whether a program has yet to be uploaded. */
  needsUpload: boolean;
  /** For each path, the free bytes of its file system. */
  freeBytes: Record<string, number>;
  /** The ports that processes outside the cluster's units listen on, for example `tcp/8080`. */
  busyPorts: string[];
  /** Whether any state file exists, so that something could be left behind. ClusterIdentity checks whether it is usable. */
  hasData: boolean;
  /** Whether the member is installed. The data may otherwise be that of a different member. */
  hasMember: boolean;
  runsMember: boolean;
  /** The lower bound of its clock's offset from this host's, in milliseconds. Negative if it is behind. */
  clockOffset: number;
}

/** It has no facts if the host could not be checked. */
export interface CheckedHost {
  host: PreflightHost;
  facts?: HostFacts;
  error?: Error;
}

/** Whether the host is known to have neither a running member nor its data. */
export function isEmpty({ facts }: CheckedHost): boolean {
  return facts !== undefined && !facts.hasData && !facts.runsMember;
}

const commands = ["systemctl", "useradd", "runuser", "flock", "tar", "gzip", "sha256sum", "base64", "find"];

/** @throws if the host cannot be reached */
export async function readHostFacts(host: PreflightHost, paths: readonly string[]): Promise<HostFacts> {
  const { member, units, requires } = host;
  const each = (words: readonly string[], body: string) =>
    `for x in ${words.map(shellQuote).join(" ")}; do ${body}; done`;
  const installed = [getNodeBinary(host), ...(await listPrograms(host)).map(({ directory }) => directory)];
  // Sockets are listed before and after the ports, because a unit may open or close one in between.
  const ownSockets = each(
    units.map((name) => `/${unitName(name)}`),
    `for file in $(grep -lsF "$x" /proc/[0-9]*/cgroup); do ls -l "\${file%cgroup}fd" 2>/dev/null | sed -n 's/.*socket:\\[\\(.*\\)\\]/own \\1/p'; done`,
  );
  const script = [
    "set +e; echo architecture $(uname -m)",
    "echo machine-id $(cat /etc/machine-id)",
    // Containers share the boot ID of their kernel.
    "echo instance $(cat /etc/machine-id /proc/sys/kernel/random/boot_id; readlink /proc/self/ns/net)",
    "getconf GNU_LIBC_VERSION",
    "[ -d /run/systemd/system ] || echo missing systemd",
    each(commands, `command -v "$x" >/dev/null || echo "missing $x"`),
    each(requires, `[ -e "$x" ] || echo "missing $x"`),
    each(
      host.listenAddress === undefined ? [] : [host.listenAddress],
      `grep -B1 'host LOCAL' /proc/net/fib_trie | grep -qwF "$x" || echo "missing an interface with the address $x (target.hosts.listen_on)"`,
    ),
    each(installed, `[ -e "$x" ] || echo upload`),
    each(paths, `while [ ! -e "$x" ]; do x=$(dirname "$x"); done; echo disk $(df -Pk "$x" | tail -n 1)`),
    each(member ? stateFiles.map((file) => join(member.dataDirectory, file)) : [], `[ -e "$x" ] && echo data`),
    each(member ? [join(unitConfigDirectory(member.id), configFileName)] : [], `[ -e "$x" ] && echo installed`),
    member ? `[ -d /run/systemd/system ] && ${formatIfActive(member.id, "echo active")}` : "",
    ownSockets,
    `cat /proc/net/tcp /proc/net/tcp6 2>/dev/null | grep ' 0A ' | sed 's/^/tcp /'`,
    `cat /proc/net/udp /proc/net/udp6 2>/dev/null | grep ' 07 ' | sed 's/^/udp /'`,
    ownSockets,
    "true",
  ];
  const output = await runRemoteOrThrow(host, "checking the host", script.join("\n"));
  const before = Date.now();
  const time = 1_000 * Number.parseFloat(await runRemoteOrThrow(host, "reading the clock", "date +%s.%N"));
  return { ...parseHostFacts(output, paths), clockOffset: time - Math.min(Math.max(time, before), Date.now()) };
}

export function parseHostFacts(output: string, paths: readonly string[]): Omit<HostFacts, "clockOffset"> {
  const lines = output.split("\n").map((line) => line.trim().split(/\s+/));
  const select = (key: string): string[][] => lines.filter(([first]) => first === key).map((words) => words.slice(1));
  const own = new Set(select("own").flat());
  const listPorts = (protocol: string): string[] =>
    select(protocol)
      .filter((columns) => !own.has(columns[9] ?? ""))
      .map(([, local = ""]) => `${protocol}/${Number.parseInt(local.slice(-4), 16)}`);
  const freeBytes = select("disk").map((columns, index) => {
    // The name of the file system may contain spaces.
    const used = columns.findIndex((column) => column.endsWith("%"));
    return [paths[index] ?? "", 1_024 * Number(columns[used - 1])] as const;
  });
  return {
    architecture: select("architecture").join(),
    machineId: select("machine-id").join(),
    instance: select("instance").join(),
    glibc: select("glibc")[0]?.[0],
    missing: select("missing").map((words) => words.join(" ")),
    needsUpload: select("upload").length > 0,
    freeBytes: Object.fromEntries(freeBytes),
    busyPorts: [...listPorts("tcp"), ...listPorts("udp")],
    hasData: select("data").length > 0,
    hasMember: select("installed").length > 0,
    runsMember: select("active").length > 0,
  };
}

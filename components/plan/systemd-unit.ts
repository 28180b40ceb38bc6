/** Renders the hardened systemd unit of a node. */

export interface UnitOptions {
  nodeId: string;
  system: string;
  /** Absolute path of Node.js on the host. */
  nodeBinary: string;
  /** Absolute path of the runtime's entry file on the host. */
  entry: string;
  configFile: string;
  user: string;
  /** Directories that the node may write to. Everything else is read-only. */
  writable: readonly string[];
  /** Those of `writable` whose absence must not prevent the node from starting. */
  optional?: readonly string[];
  /** Delay before a failed node is restarted. */
  restartSeconds: number;
  /** Grace period for shutdown. */
  stopSeconds: number;
  /** A systemd size or `infinity`. */
  memoryMax: string;
}

export function unitName(nodeId: string): string {
  return `quorumkit-${nodeId}.service`;
}

/** The directory on the host that contains a node's config and related files. */
export function unitConfigDirectory(nodeId: string): string {
  return `/etc/quorumkit/${nodeId}`;
}

export function renderUnit(options: UnitOptions): string {
  const { nodeId, system, nodeBinary, entry, configFile, user, writable, restartSeconds, stopSeconds, memoryMax } =
    options;
  const writablePaths = writable.map((path) => (options.optional?.includes(path) === true ? `-${path}` : path));
  const lines = [
    "# Written by `pulumi up` (quorumkit). Use `systemctl edit` for what has to differ on this host.",
    "[Unit]",
    `Description=quorumkit node ${nodeId} (${system})`,
    "Documentation=https://github.com/quorumkit/quorumkit",
    "After=network-online.target network.target",
    "Wants=network-online.target",
    "# However long a disk, a secret or a port is missing: then the node starts.",
    "StartLimitIntervalSec=0",
    "",
    "[Service]",
    "Type=exec",
    `User=${user}`,
    `Group=${user}`,
    `ExecStart=${commandLine(nodeBinary, [entry, "start", "--config", configFile])}`,
    "ExecReload=/bin/kill -HUP $MAINPID",
    "Restart=on-failure",
    `RestartSec=${restartSeconds}s`,
    "# A bad config (78) does not get better by trying again.",
    "RestartPreventExitStatus=78",
    "KillSignal=SIGTERM",
    "# The node stops its etcd itself, last of all.",
    "KillMode=mixed",
    `TimeoutStopSec=${stopSeconds}s`,
    "LimitNOFILE=65536",
    `MemoryMax=${memoryMax}`,
    "UMask=0077",
    "",
    "NoNewPrivileges=yes",
    "CapabilityBoundingSet=",
    "AmbientCapabilities=",
    "ProtectSystem=strict",
    `ReadWritePaths=${writablePaths.map(escapeValue).map(quoteWord).join(" ")}`,
    "ProtectHome=yes",
    "PrivateTmp=yes",
    "PrivateDevices=yes",
    "PrivateUsers=yes",
    "ProtectClock=yes",
    "ProtectControlGroups=yes",
    "ProtectHostname=yes",
    "ProtectKernelLogs=yes",
    "ProtectKernelModules=yes",
    "ProtectKernelTunables=yes",
    "ProtectProc=invisible",
    "RemoveIPC=yes",
    "RestrictAddressFamilies=AF_INET AF_INET6 AF_UNIX AF_NETLINK",
    "RestrictNamespaces=yes",
    "RestrictRealtime=yes",
    "RestrictSUIDSGID=yes",
    "LockPersonality=yes",
    "SystemCallArchitectures=native",
    "SystemCallFilter=@system-service",
    "SystemCallFilter=~@privileged",
    "",
    "[Install]",
    "WantedBy=multi-user.target",
    "",
  ];
  return lines.join("\n");
}

/** systemd expands `%` everywhere. */
function escapeValue(text: string): string {
  if (/\p{Cc}/u.test(text)) {
    throw new Error(`systemd cannot use the path ${JSON.stringify(text)}; choose a path without line breaks or tabs`);
  }
  return text.replaceAll("%", "%%").replaceAll(/["\\]/g, "\\$&");
}

/** systemd also expands `$`, but only in command arguments. */
export function escapeArgument(text: string): string {
  return escapeValue(text).replaceAll("$", "$$$$");
}

/** systemd splits at spaces. */
function quoteWord(text: string): string {
  return /[\s"'\\;]/.test(text) ? `"${text}"` : text;
}

function commandLine(program: string, args: readonly string[]): string {
  // systemd rejects executable paths that contain these characters.
  if (/["'\\]/.test(program)) return commandLine("/usr/bin/env", [program, ...args]);
  return [escapeValue(program), ...args.map(escapeArgument)].map(quoteWord).join(" ");
}

/** Renders hardened systemd units, and names their paths on the host. */

export interface ServiceUnitOptions {
  description: string;
  command: readonly string[];
  environment?: Readonly<Record<string, string>>;
  workingDirectory?: string;
  /** Replace the settings of the same name, or add to the dependencies. The values are in systemd's syntax. */
  settings?: Readonly<Record<string, string>> | undefined;
  user: string;
  /** Directories that it may write to. Everything else is read-only. */
  writable: readonly string[];
  /** Those of `writable` whose absence must not prevent it from starting. */
  optional?: readonly string[];
  /** Delay before a failed process is restarted. */
  restartSeconds: number;
  /** Grace period for shutdown. */
  stopSeconds: number;
  /** A systemd size or `infinity`. */
  memoryMax: string;
}

export interface UnitOptions extends Omit<ServiceUnitOptions, "description" | "command"> {
  nodeId: string;
  system: string;
  /** Absolute path of Node.js on the host. */
  nodeBinary: string;
  /** Absolute path of the runtime's entry file on the host. */
  entry: string;
  configFile: string;
}

export const configFileName = "node.yaml";

/** A script in a node's config directory that runs `quorumkit-node` as the unit does. */
export const commandFile = "quorumkit-node";

/** The setting that identifies the options of a unit that need a restart. A rollout reads it to tell which members will restart. */
export const revisionSetting = "X-Revision";

export function getNodeBinary(target: { nodeBinary?: string | undefined; installDirectory: string }): string {
  return target.nodeBinary ?? `${target.installDirectory}/bin/node`;
}

export function unitName(nodeId: string): string {
  return `quorumkit-${nodeId}.service`;
}

/** The directory on the host that contains a node's config and related files. */
export function unitConfigDirectory(nodeId: string): string {
  return `/etc/quorumkit/${nodeId}`;
}

export function renderUnit({ nodeId, system, nodeBinary, entry, configFile, ...options }: UnitOptions): string {
  const command = [nodeBinary, entry, "start", "--config", configFile];
  return renderServiceUnit({ ...options, description: `quorumkit node ${nodeId} (${system})`, command });
}

const dependencySettings = /^(?:After|PartOf|ReloadPropagatedFrom|RequiresMountsFor)=/;

export function renderServiceUnit(options: ServiceUnitOptions): string {
  const { description, command, user, writable, restartSeconds, stopSeconds, memoryMax } = options;
  const { environment = {}, workingDirectory, settings = {} } = options;
  const writablePaths = writable.map((path) => (options.optional?.includes(path) === true ? `-${path}` : path));
  const given = Object.entries(settings).map(([name, value]) => `${name}=${value}`);
  const unit = [
    "# Written by `pulumi up` (quorumkit). Use `systemctl edit` for what has to differ on this host.",
    "[Unit]",
    `Description=${description}`,
    "Documentation=https://github.com/quorumkit/quorumkit",
    "After=network-online.target network.target",
    "Wants=network-online.target",
    ...given.filter((line) => dependencySettings.test(line)),
    "# Keeps trying for as long as a disk, a secret or a port is missing.",
    "StartLimitIntervalSec=0",
  ];
  const service = [
    "[Service]",
    "Type=exec",
    `User=${user}`,
    `Group=${user}`,
    ...Object.entries(environment).map(([name, value]) => `Environment=${formatValue(`${name}=${value}`)}`),
    ...(workingDirectory === undefined ? [] : [`WorkingDirectory=${workingDirectory.replaceAll("%", "%%")}`]),
    `ExecStart=${commandLine(command)}`,
    "ExecReload=/bin/kill -HUP $MAINPID",
    "Restart=on-failure",
    `RestartSec=${restartSeconds}s`,
    "# A bad config (78) does not get better by trying again.",
    "RestartPreventExitStatus=78",
    "KillSignal=SIGTERM",
    "# The main process stops its children itself.",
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
    `ReadWritePaths=${writablePaths.map(formatValue).join(" ")}`,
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
    "# setpriv calls it. Under NoNewPrivileges it cannot add a capability that the unit lacks.",
    "SystemCallFilter=capset",
    "# By default a denied call kills the process, and Node.js tries fchown in every file copy.",
    "SystemCallErrorNumber=EPERM",
  ].filter((line) => !((line.split("=")[0] ?? "") in settings));
  const added = given.filter((line) => !dependencySettings.test(line));
  return [...unit, "", ...service, ...added, "", "[Install]", "WantedBy=multi-user.target", ""].join("\n");
}

/** Formats one word of a setting that takes a list. */
export function formatValue(text: string): string {
  return quoteWord(escapeValue(text));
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

function commandLine([program = "", ...args]: readonly string[]): string {
  // systemd rejects executable paths that contain these characters.
  if (/["'\\]/.test(program)) return commandLine(["/usr/bin/env", program, ...args]);
  return [escapeValue(program), ...args.map(escapeArgument)].map(quoteWord).join(" ");
}

/** What targets decide for `restore`, and what a preview needs in order to read the backups. Pure. */
import { type ClusterSpec, type NodeConfig, nodeConfigSchema, toWire, withPresets } from "@quorumkit/schema";
import { optionAt } from "./args/wire.ts";
import { backsUpToFolder, backupFolder, drawsBackupPassword } from "./backups.ts";
import { isIn } from "./paths.ts";
import { type ConfigParts, splitSecrets } from "./secrets.ts";

type Backups = Pick<ClusterSpec, "backup" | "restore">;

/** Whether a component's args may turn on backups or a restore. An Output counts as yes. */
export function mayUseBackups(args: object): boolean {
  const presets = Object.fromEntries(["system", "preset", "size"].map((name) => [name, optionAt(args, name)]));
  const given = optionAt(args, "backup") instanceof Promise ? true : optionAt(args, "backup.enabled");
  const enabled = given ?? optionAt(withPresets(presets) as object, "backup.enabled") ?? false;
  return enabled !== false || optionAt(args, "restore") !== undefined;
}

/** The directory that `restore.from` names; undefined for a bucket. */
export function restoreDirectory({ restore }: Backups): string | undefined {
  return restore?.from.startsWith("/") === true ? restore.from.replace(/(?<=.)\/+$/, "") : undefined;
}

/**
 * The read-only mount that a container needs for `restore.from`.
 * @param volume where the container has its own volume for backups
 */
export function restoreMounts(spec: Backups, volume: string): { host: string; path: string }[] {
  const path = restoreDirectory(spec);
  const own = [volume, ...(backsUpToFolder(spec) ? [spec.backup.storage.path ?? volume] : [])];
  if (path === undefined || own.some((directory) => isIn(path, directory))) return [];
  // With the same string on both sides it would be a file that is copied.
  return [{ host: `${path}/`, path }];
}

/** Which of a node's paths the host that runs Pulumi can read. */
export type PathAccess = "all" | "none" | { readonly except: string };

/** Why a preview cannot read the backups that a node would read at its first start; undefined if it can. */
export function whyUnreachable(spec: Backups, config: NodeConfig, access: PathAccess): string | undefined {
  const { restore, backup } = config;
  const needsFile = restore !== undefined && (restore.password ?? restore.recoveryKey) === undefined;
  const paths = [
    restore === undefined ? backupFolder(config) : restoreDirectory(config),
    needsFile && backup.storage.encryption ? spec.backup.storage.passwordFile : undefined,
  ];
  const isRemote = (path: string): boolean => access === "none" || (access !== "all" && isIn(path, access.except));
  const remote = paths.find((path) => path !== undefined && isRemote(path));
  return remote === undefined ? undefined : `${remote} is not on this host`;
}

/** The smallest node config with the same backups. The generated password is passed separately. */
export function backupConfigOf(spec: Backups, config: NodeConfig): ConfigParts {
  const { passwordFile, ...storage } = config.backup.storage;
  const own = drawsBackupPassword(spec) || passwordFile === undefined ? storage : { ...storage, passwordFile };
  const wire = toWire(nodeConfigSchema, {
    system: config.system,
    node: { id: config.node.id },
    cluster: { name: config.cluster.name },
    storage: { dataDir: config.storage.dataDir },
    backup: { enabled: config.backup.enabled, storage: own },
    ...(config.restore === undefined ? {} : { restore: config.restore }),
  });
  return splitSecrets(wire as Record<string, unknown>);
}

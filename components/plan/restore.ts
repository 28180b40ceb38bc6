/** Target settings for `restore`, and the data that a preview needs to read the backups. Pure. */
import { join } from "node:path";
import { type ClusterSpec, type NodeConfig, nodeConfigSchema, toWire, withPresets } from "@quorumkit/schema";
import { optionAt } from "./args/wire.ts";
import { backupFolder, backupMounts, generatesBackupPassword } from "./backups.ts";
import { isWithin } from "./paths.ts";
import { type ConfigParts, splitSecrets } from "./secrets.ts";

type Backups = Pick<ClusterSpec, "backup" | "restore">;

/** Whether a component's args may enable backups or a restore. An Output counts as enabled. */
export function mayUseBackups(args: object): boolean {
  const presets = Object.fromEntries(["system", "preset", "size"].map((name) => [name, optionAt(args, name)]));
  const given = optionAt(args, "backup") instanceof Promise ? true : optionAt(args, "backup.enabled");
  const enabled = given ?? optionAt(withPresets(presets) as object, "backup.enabled") ?? false;
  return enabled !== false || optionAt(args, "restore") !== undefined;
}

/** Returns the directory in `restore.from` or of the copy that it names, or undefined for a bucket. */
export function restoreDirectory({ restore, backup }: Backups): string | undefined {
  const copy = backup.copies?.find(({ name, type }) => name === restore?.from && type === "filesystem");
  const from = copy?.path ?? restore?.from;
  return from?.startsWith("/") === true ? from.replace(/(?<=.)\/+$/, "") : undefined;
}

/** Returns the directory with the backups themselves, which a copy has under a prefix. */
export function getRestoreSource(spec: ClusterSpec): string | undefined {
  const directory = restoreDirectory(spec);
  const copy = spec.backup.copies?.find(({ name }) => name === spec.restore?.from);
  return directory === undefined || copy === undefined ? directory : join(directory, copy.prefix ?? spec.name);
}

/**
 * Returns the read-only mount that a container needs for `restore.from`.
 * @param volume mount path of the container's own backup volume
 */
export function restoreMounts(spec: Backups, volume: string): { host: string; path: string }[] {
  const path = restoreDirectory(spec);
  const own = [volume, ...backupMounts(spec)];
  if (path === undefined || own.some((directory) => isWithin(path, directory))) return [];
  // If both paths were identical, the mount would be treated as a file to copy.
  return [{ host: `${path}/`, path }];
}

/** Which of a node's paths the host that runs Pulumi can read. */
export type PathAccess = "all" | "none" | { readonly except: string };

/** Returns why a preview cannot read the backups that a node would restore on first start, or undefined if it can. */
export function whyUnreachable(spec: Backups, config: NodeConfig, access: PathAccess): string | undefined {
  const { restore, backup } = config;
  const needsFile = restore !== undefined && (restore.password ?? restore.recoveryKey) === undefined;
  const paths = [
    restore === undefined ? backupFolder(config) : restoreDirectory(config),
    needsFile && backup.storage.encryption ? spec.backup.storage.passwordFile : undefined,
  ];
  const isRemote = (path: string): boolean => access === "none" || (access !== "all" && isWithin(path, access.except));
  const remote = paths.find((path) => path !== undefined && isRemote(path));
  return remote === undefined ? undefined : `${remote} is not on this host`;
}

/** Returns the minimal node config with the same backup settings. The generated password is passed separately. */
export function getBackupConfig(spec: Backups, config: NodeConfig): ConfigParts {
  const { passwordFile, ...storage } = config.backup.storage;
  const own = generatesBackupPassword(spec) || passwordFile === undefined ? storage : { ...storage, passwordFile };
  const { copies } = config.backup;
  const wire = toWire(nodeConfigSchema, {
    system: config.system,
    node: { id: config.node.id },
    cluster: { name: config.cluster.name },
    storage: { dataDir: config.storage.dataDir },
    backup: { enabled: config.backup.enabled, storage: own, ...(copies && { copies }) },
    ...(config.restore === undefined ? {} : { restore: config.restore }),
  });
  return splitSecrets(wire as Record<string, unknown>);
}

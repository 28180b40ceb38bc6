/** The `restore` option: a cluster without data is bootstrapped from a backup. */
import type { NodeConfig } from "@quorumkit/schema";
import type { BackupRepository } from "../repository/repository.ts";
import { BackupError } from "../errors.ts";
import { addPassword, addPasswordToCopies } from "../repository/open.ts";
import { listCopies } from "../repository/location.ts";
import { parseIdentity, readBackupPassword } from "../repository/password.ts";
import type { RestorePoint, RestoreRequest } from "../types.ts";
import { listOwnLocations, rejectNewerBackups } from "./newer-backups.ts";
import { requireSameOwner, restoreData, type RestoreDataOptions, type RestoreReport } from "./restore-data.ts";
import { openSource, type RestoreSource, sourceSettings } from "./source.ts";

type RestoreOption = NonNullable<NodeConfig["restore"]>;

type BootstrapOptions = Pick<RestoreDataOptions, "onProgress" | "now" | "signal">;

/**
 * Finds the restore point and runs every check that needs no data directory. Writes nothing.
 * @throws BackupError
 */
export async function planBootstrap(
  config: NodeConfig,
  restore: RestoreOption,
): Promise<RestorePoint & { location: string }> {
  await using repository = await openRestoreSource(config, restore);
  return { ...(await findPoint(config, restore, repository)), location: repository.location };
}

/**
 * The data directory must be empty, and no other member may have data.
 * @throws BackupError, in which case nothing has changed
 */
export async function bootstrapFromBackup(
  config: NodeConfig,
  restore: RestoreOption,
  options: BootstrapOptions,
): Promise<RestoreReport> {
  await using repository = await openRestoreSource(config, restore);
  const point = await findPoint(config, restore, repository);
  return await restoreData({
    config,
    repository,
    force: false,
    backupId: "latest",
    point,
    ...options,
    beforeSwitch: () => shareKey(config, restore, options.onProgress),
  });
}

function openRestoreSource(config: NodeConfig, restore: RestoreOption): Promise<BackupRepository> {
  const { from, region, versionsAt } = restore;
  const source = { from, region, versionsAt: versionsAt === undefined ? undefined : new Date(versionsAt) };
  return openSource(config, { ...source, ...getRestoreSecret(restore) }).catch(explainPassword(restore));
}

function getRestoreSecret({ password, recoveryKey }: RestoreOption): RestoreSource {
  return recoveryKey === undefined ? { password } : { identity: parseIdentity("restore.recovery_key", recoveryKey) };
}

/** The repository's own messages name `backup.storage.password_file`, which a spec rarely has. */
function explainPassword({ from, password, recoveryKey }: RestoreOption): (error: unknown) => never {
  return (error) => {
    if (!(error instanceof BackupError) || recoveryKey !== undefined) throw error;
    const isMissing = error.code === "backup-config" && error.message.includes("password_file is missing");
    if (error.code !== "backup-wrong-key" && !isMissing) throw error;
    const cause =
      password === undefined
        ? `the backups in ${from} need the password of the cluster that wrote them`
        : `restore.password is not the password of the backups in ${from}`;
    const advice =
      "set restore.password to that cluster's backupPassword output, or restore.recovery_key to a private key";
    throw new BackupError("backup-wrong-key", `${cause}: ${advice}`, { cause: error });
  };
}

async function findPoint(
  config: NodeConfig,
  restore: RestoreOption,
  repository: BackupRepository,
): Promise<RestorePoint> {
  const { at, roundDown, revision, timeline, copied } = restore;
  const owner = { cluster: config.cluster.name, system: config.system };
  const request: RestoreRequest = { backupId: "latest", revision, timeline, copied, owner };
  // Listed first, so that a backup that is written meanwhile does not count as missing from the source.
  const { locations, warnings } = await listOwnLocations(config);
  const point = await repository.find(at === "latest" ? request : { ...request, at: new Date(at), roundDown });
  // A clone may have a different name.
  requireSameOwner(point, { ...owner, cluster: point.cluster }, false);
  await rejectNewerBackups(
    { config, restore, secret: getRestoreSecret(restore), source: repository.location, point },
    locations,
  );
  return { ...point, warnings: [...point.warnings, ...warnings] };
}

/**
 * A cluster that has lost its Pulumi state has a new backup password. That password gets access to the existing backups,
 * so that the cluster can continue them. The old password keeps working.
 */
async function shareKey(config: NodeConfig, restore: RestoreOption, onProgress: (text: string) => void): Promise<void> {
  const secret = getRestoreSecret(restore);
  if (!config.backup.enabled || (secret.password ?? secret.identity) === undefined) return;
  try {
    const password = await readBackupPassword(config.backup.storage);
    if (password === undefined) return;
    const settings = await sourceSettings(config, secret);
    await addPasswordToCopies({ ...settings, copies: listCopies(config.backup) }, password);
    await addPassword(settings, password);
  } catch (error) {
    if (!(error instanceof BackupError) || error.code === "backup-storage-unavailable") throw error;
    // An empty location needs no key. Any other problem is reported by the first backup.
    if (error.code !== "backup-not-found")
      onProgress(`the cluster's backup location cannot be opened: ${error.message}`);
  }
}

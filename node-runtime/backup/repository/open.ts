/** Opens the repository that the config specifies. */
import { join } from "node:path";
import { FilesystemObjectStore } from "../../object-store/filesystem-store.ts";
import { SegmentedObjectStore } from "../../object-store/segmented-store.ts";
import { TimeoutObjectStore } from "../../object-store/timeout-store.ts";
import type { ObjectStore } from "../../object-store/object-store.ts";
import { BackupError } from "../errors.ts";
import { createCipher, isEncrypted, noCipher } from "./cipher.ts";
import { readAll } from "./content.ts";
import { deletionAdvice } from "./deletions.ts";
import {
  createKey,
  keyName,
  readBackKey,
  readKeyring,
  replaceKey,
  restoreKey,
  storePassword,
  updateAccess,
} from "./key.ts";
import { describeRecipients, readKeyCopy } from "./key-copies.ts";
import { type Keyring, rotateKeyring } from "./keyring.ts";
import { cleanPrefix, backupStoreOwner, type CopyLocation, type RepositorySettings } from "./location.ts";
import { BackupRepository } from "./repository.ts";
import { isSameDisk, DiskReserve } from "./disk-reserve.ts";
import { removeSpooled } from "./spool.ts";

/**
 * @throws BackupError backup-wrong-key, backup-not-found (only without `create`), backup-config, backup-damaged, object
 * store errors
 */
export async function openRepository(settings: RepositorySettings): Promise<BackupRepository> {
  const { storage, password, identity, versionsAt } = settings;
  const create = settings.create && versionsAt === undefined;
  if (storage.encryption && identity === undefined && (password === undefined || password === "")) {
    throw new BackupError(
      "backup-config",
      "encrypted backups require a password: set backup.storage.password_file, or set backup.storage.encryption to false",
    );
  }
  const store = await openBackupStore({ ...settings, create });
  try {
    const existed = await store.prepare(create);
    if (!create) await requireBackups(store, existed, settings);
    const keyring = storage.encryption ? await openKey(store, { ...settings, create }) : undefined;
    const cipher = keyring === undefined ? noCipher : createCipher(...keyring);
    const spool = create ? await prepareSpool(store, settings) : undefined;
    const restore =
      keyring === undefined || password === undefined
        ? undefined
        : () => restoreKey(store, keyring, password, storage.recoveryRecipients ?? []);
    const context = { objectStore: store, cipher, keyring, spool, restoreKey: restore };
    return new BackupRepository(context, Date.now, settings.datasets);
  } catch (error) {
    await store.close();
    throw error;
  }
}

/**
 * Adds a password that opens the backups at a location.
 * @param settings must have a password or identity that already opens them
 * @throws BackupError backup-not-found if the location is empty, backup-wrong-key, object store errors
 */
export async function addPassword(settings: RepositorySettings, password: string): Promise<void> {
  await using store = new TimeoutObjectStore(await openObjectStore(settings));
  if (!(await store.prepare(false))) throw noBackupsError(store);
  await storePassword(store, await openKey(store, settings), password);
}

/** @throws BackupError backup-not-found if the location is empty, or if delete markers hide all of its full backups */
async function requireBackups(
  store: ObjectStore,
  existed: boolean,
  { storage, versionsAt }: RepositorySettings,
): Promise<void> {
  const names = new Set(storage.type === "s3" ? (await store.list("full")).map(({ name }) => name) : []);
  if ([...names].some((name) => name.endsWith(".json") && names.has(name.replace(/json$/, "data")))) return;
  // The versions of a bucket may all be from a different time.
  const hasObjects = versionsAt === undefined ? existed : names.size > 0 || (await store.list("delta")).length > 0;
  const advice = await deletionAdvice(store);
  if (hasObjects && advice === undefined) return;
  if (versionsAt === undefined) throw noBackupsError(store, advice);
  throw new BackupError(
    "backup-not-found",
    `there were no backups in ${store.description} at ${versionsAt.toISOString()}: ${advice ?? "check the time, and that the bucket is versioned and its lifecycle rule has not expired the versions"}`,
  );
}

/** A directory on the node's data disk needs no spool, because it is just as fast. */
async function prepareSpool(
  { description }: ObjectStore,
  { storage, dataDirectory }: RepositorySettings,
): Promise<string | undefined> {
  if (dataDirectory === undefined) return undefined;
  await removeSpooled(dataDirectory);
  return storage.type === "filesystem" && (await isSameDisk(description, dataDirectory)) ? undefined : dataDirectory;
}

/**
 * Returns the object store that backups are written to and read from.
 * @throws BackupError backup-config
 */
export async function openBackupStore(settings: RepositorySettings): Promise<ObjectStore> {
  return new SegmentedObjectStore(new TimeoutObjectStore(await openObjectStore(settings), undefined, settings.onRead));
}

/**
 * Returns the bare object store, without timeouts. Sends no request.
 * @throws BackupError backup-config
 */
export async function openObjectStore(
  settings: Pick<RepositorySettings, "storage" | "options" | "defaults" | "dataDirectory" | "create" | "versionsAt">,
): Promise<ObjectStore> {
  const { storage, options = backupStoreOwner.options, defaults, dataDirectory, create, versionsAt } = settings;
  const owner = { ...backupStoreOwner, options };
  if (versionsAt !== undefined && Number.isNaN(versionsAt.getTime())) {
    throw new BackupError(
      "backup-config",
      "--versions-at (restore.versions_at) must be a time such as 2026-11-21T02:00:00Z",
    );
  }
  const prefix = cleanPrefix(storage.prefix ?? defaults.prefix, options);
  if (storage.type === "filesystem") {
    const path = join(storage.path ?? defaults.path, prefix);
    if (versionsAt === undefined)
      return new FilesystemObjectStore(owner, path, (folder) => new DiskReserve(folder, dataDirectory));
    throw new BackupError(
      "backup-config",
      `--versions-at (restore.versions_at) requires a versioned S3 bucket, but ${path} is a directory: remove the option`,
    );
  }
  if (storage.bucket === undefined) {
    throw new BackupError("backup-config", "backup.storage.bucket is required if backup.storage.type is s3");
  }
  // Loaded lazily, so that only S3 users pay for the SDK's memory.
  const { openS3Store } = await import("../../object-store/s3/s3-store.ts");
  return openS3Store(owner, { ...storage, bucket: storage.bucket }, prefix, {
    followRedirect: !create,
    versionsAt,
  });
}

async function openKey(store: ObjectStore, settings: RepositorySettings): Promise<Keyring> {
  const { storage, password = "", formerPasswords = [], isRotated = false, identity, create } = settings;
  if (identity !== undefined) {
    const advice = (await describeRecipients(store)) === undefined ? await deletionAdvice(store) : undefined;
    if (advice === undefined) return readKeyCopy(store, identity);
    throw new BackupError("backup-damaged", `the recovery keys in ${store.description} are missing: ${advice}`);
  }
  const found = await readKeyring(store, [password, ...formerPasswords]);
  let keyring = found?.keyring ?? (await initializeKey(store, password, settings));
  if (!create) return keyring;
  const hasFormerPassword = found !== undefined && found.password !== password;
  // A restore adds the new cluster's password. That is no rotation: the operator may have saved only the original one.
  const needsNewKey = hasFormerPassword || (isRotated && found?.isAdditional !== true);
  const wanted = needsNewKey ? await rotateKeyring(keyring, password) : keyring;
  if (hasFormerPassword || wanted !== keyring) {
    await replaceKey(store, wanted, password);
    keyring = await readBackKey(store, password);
  }
  await updateAccess(store, keyring, storage.recoveryRecipients ?? []);
  return keyring;
}

async function initializeKey(store: ObjectStore, password: string, settings: RepositorySettings): Promise<Keyring> {
  const newest = await newestRecord(store);
  // Creating a new key next to backups whose key was lost would hide the loss.
  if (newest?.encrypted === true) {
    const advice = (await deletionAdvice(store)) ?? "restore it from a copy, or use a different location";
    throw new BackupError(
      "backup-damaged",
      `the object ${keyName} in ${store.description} is missing, so ${newest.name} and the other backups there cannot be decrypted: ${advice}`,
    );
  }
  if (settings.create) return createKey(store, password, await findKeyOfCopies(settings, password));
  if (newest === undefined) throw noBackupsError(store);
  throw new BackupError(
    "backup-config",
    `the backups in ${store.description} (${newest.name} and others) are not encrypted: set backup.storage.encryption to false to use them`,
  );
}

/** How long a new location waits for its copies. A copy that is down must not prevent its first backup. */
const copyTimeoutMilliseconds = 10_000;

/** Runs `work` on all copies at once. The result for a copy that fails or does not respond is undefined. */
function tryEachCopy<Result>(
  settings: RepositorySettings,
  work: (store: ObjectStore) => Promise<Result>,
): Promise<(Result | undefined)[]> {
  const run = async (copy: CopyLocation): Promise<Result> => {
    const store = new TimeoutObjectStore(await openObjectStore({ ...settings, ...copy }), copyTimeoutMilliseconds);
    return work(store).finally(() => store.close());
  };
  return Promise.all((settings.copies ?? []).map((copy) => run(copy).catch(() => undefined)));
}

/** Backups are copied as they are stored, so a location that replaces a lost one needs the same key to continue its copies. */
async function findKeyOfCopies(settings: RepositorySettings, password: string): Promise<Keyring | undefined> {
  const passwords = [password, ...(settings.formerPasswords ?? [])];
  const found = await tryEachCopy(settings, (store) => readKeyring(store, passwords));
  // A copy may have missed a rotation.
  const [newest] = found.filter((each) => each !== undefined).sort((a, b) => b.keyring.length - a.keyring.length);
  if (newest === undefined || newest.password === password) return newest?.keyring;
  return rotateKeyring(newest.keyring, password);
}

/** Adds a password to each copy that is reachable and that the password or identity in `settings` opens. */
export async function addPasswordToCopies(settings: RepositorySettings, password: string): Promise<void> {
  await tryEachCopy(settings, async (store) => storePassword(store, await openKey(store, settings), password));
}

/** Bounds the time that an outage takes to report. */
const maxRecordsTried = 10;

/**
 * Skips unreadable records.
 * @throws BackupError if none is readable, since it is then unknown whether a key was lost
 */
async function newestRecord(
  store: ObjectStore,
): Promise<{ readonly name: string; readonly encrypted: boolean } | undefined> {
  const records = (await Promise.all(["full", "delta"].map((folder) => store.list(folder))))
    .flat()
    .filter(({ name }) => name.endsWith(".json"))
    .sort((one, other) => (one.name < other.name ? -1 : 1));
  let failure: BackupError | undefined;
  for (const { name, sizeBytes } of records.slice(-maxRecordsTried).reverse()) {
    try {
      const stored = await store.get(name);
      if (stored !== undefined) return { name, encrypted: isEncrypted(await readAll(stored, sizeBytes)) };
    } catch (error) {
      if (!(error instanceof BackupError)) throw error;
      failure ??= error;
    }
  }
  if (failure !== undefined) throw failure;
  return undefined;
}

function noBackupsError(
  store: ObjectStore,
  advice = "check the location (restore.from or --from if set, otherwise backup.storage), or create a backup with quorumkit-node backup-data",
): BackupError {
  return new BackupError("backup-not-found", `there are no backups in ${store.description}: ${advice}`);
}

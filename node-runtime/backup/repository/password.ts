/** Reads the backup password and recovery identities, and uses them to encrypt and decrypt the repository key. */
import { scrypt } from "node:crypto";
import { readFile } from "node:fs/promises";
import { Worker } from "node:worker_threads";
import { WorkerClient } from "../../common/worker-rpc.ts";
import { Mutex } from "../../common/mutex.ts";
import { workerUrl } from "../../common/worker-url.ts";
import { BackupError } from "../errors.ts";
import type { KeyApi, KeyTask } from "./passphrase-worker.ts";
import type { BackupStorage, Identity } from "./location.ts";

/**
 * Returns the first line of backup.storage.password_file, or undefined if backups are not encrypted.
 * @throws BackupError backup-config
 */
export async function readBackupPassword(
  storage: Pick<BackupStorage, "encryption" | "passwordFile">,
): Promise<string | undefined> {
  if (!storage.encryption) return undefined;
  const { passwordFile } = storage;
  if (passwordFile === undefined) {
    throw new BackupError(
      "backup-config",
      "backup.storage.password_file is missing: set it to a file that contains the backup password, or set backup.storage.encryption to false",
    );
  }
  let text: string;
  try {
    text = await readFile(passwordFile, "utf8");
  } catch (error) {
    const code = error instanceof Error && "code" in error ? String(error.code) : "unknown";
    throw new BackupError(
      "backup-config",
      `backup.storage.password_file ${passwordFile} can't be read (${code}): make it readable by the node's user`,
      { cause: error },
    );
  }
  const password = text.split(/\r?\n/, 1)[0] ?? "";
  if (password === "") {
    throw new BackupError(
      "backup-config",
      `the first line of backup.storage.password_file ${passwordFile} is empty: it must contain the password`,
    );
  }
  return password;
}

/**
 * Reads an identity file in the format of age-keygen.
 * @throws BackupError backup-config
 */
export async function readIdentity(file: string): Promise<Identity> {
  const text = await readFile(file, "utf8").catch((error: unknown) => {
    const code = error instanceof Error && "code" in error ? String(error.code) : "unknown";
    throw new BackupError("backup-config", `--identity ${file} can't be read (${code})`, { cause: error });
  });
  return parseIdentity(file, text, `--identity ${file}`);
}

/**
 * @param file the source of the text, for messages
 * @throws BackupError backup-config
 */
export function parseIdentity(file: string, text: string, name = file): Identity {
  const keys = text.split(/\s+/).filter((word) => /^AGE-SECRET-KEY-1[0-9A-Z]{58}$/.test(word));
  if (keys.length > 0) return { file, keys };
  throw new BackupError(
    "backup-config",
    `${name} contains no age private key (AGE-SECRET-KEY-1…): use the file that age-keygen wrote, and decrypt it first if it has a passphrase`,
  );
}

const workerFile = workerUrl("./passphrase-worker", import.meta.url);
/** scrypt takes 64 MiB, and all copies are opened at the same time. */
const scryptMutex = new Mutex();
/** As for the stored key, so that a hash is no cheaper way to guess the password. */
const scryptCost = { N: 2 ** 16, r: 8, p: 1, maxmem: 128 * 1024 ** 2 };

export function stretchPassword(password: string, salt: string): Promise<Buffer> {
  return scryptMutex.runExclusive(
    () =>
      new Promise((resolve, reject) => {
        scrypt(password, salt, 32, scryptCost, (error, hash) => {
          if (error) reject(error);
          else resolve(hash);
        });
      }),
  );
}

/** Returns the ID under which the backup status in the store refers to a password. No API response contains it. */
export async function identifyPassword(password: string, cluster: string): Promise<string> {
  return (await stretchPassword(password, `quorumkit backup password ID/${cluster}`)).toString("hex", 0, 4);
}

/**
 * Encrypts or decrypts in a worker thread, because scrypt would block the event loop and key pair operations slow down all
 * promises (see cipher.ts).
 * @throws Error from age
 */
export function runInWorker(task: KeyTask): Promise<Uint8Array> {
  return scryptMutex.runExclusive(() => {
    const worker = new WorkerClient<KeyApi>(new Worker(workerFile, { name: "passphrase" }));
    return worker.call("run", task).finally(() => worker.terminate());
  });
}

/** Whether age reports that no passphrase or private key matches. A modified salt causes the same error. */
export function isWrongKeyError(error: unknown): boolean {
  return error instanceof Error && error.message.includes("no identity matched");
}

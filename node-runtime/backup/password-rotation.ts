/** Reports a rotation of the backup password until every location has the new one. The backup node does the rotation. */
import type { NodeConfig } from "@quorumkit/schema";
import type { Logger } from "pino";
import { withTimeout } from "../common/phases.ts";
import type { Store } from "../store/store.ts";
import { completeRotation, recordPassword } from "./password-history.ts";
import { identifyPassword, readBackupPassword } from "./repository/password.ts";
import { type BackupStatus, readBackupStatus } from "./status.ts";

interface RotationOptions {
  config: () => NodeConfig;
  store: Pick<Store, "get">;
  log: Pick<Logger, "warn">;
}

interface LoadedPassword {
  readonly password: string;
  /** Undefined until it has been computed. */
  id?: string;
  isRotating: boolean;
}

export interface RotationStatus {
  /** Undefined if backups are not encrypted, and just after the password was loaded. */
  readonly passwordId: string | undefined;
  /** What the rotation waits for. The lines are public, so they name no path, bucket or error. */
  readonly pending: string[];
}

/** The readiness probe reports the status, and must not wait for a slow disk. */
const timeoutMilliseconds = 500;

export class PasswordRotation {
  readonly #options: RotationOptions;
  #loading: Promise<void> = Promise.resolve();
  #loaded: LoadedPassword | undefined;
  #hasFailed = false;

  constructor(options: RotationOptions) {
    this.#options = options;
  }

  /** Every node saves the password, because it may be the backup node by the time the password is rotated. */
  reload(): void {
    this.#loading = this.#loading.then(async () => {
      try {
        this.#loaded = await this.#load();
        this.#hasFailed = false;
      } catch (error) {
        this.#hasFailed = true;
        this.#options.log.warn({ err: error }, "cannot save the backup password");
      }
    });
  }

  /** Reflects every earlier call of {@link reload}. An unknown state counts as pending. Never throws. */
  async status(): Promise<RotationStatus> {
    const pending = await withTimeout(this.#listPending(), timeoutMilliseconds).catch(() => ["its state is unknown"]);
    return { passwordId: this.#loaded?.id, pending: pending.map((line) => `backup password: ${line}`) };
  }

  async #load(): Promise<LoadedPassword | undefined> {
    const { config, log } = this.#options;
    const { backup, storage, cluster } = config();
    const password = backup.enabled ? await readBackupPassword(backup.storage) : undefined;
    if (password === undefined) return undefined;
    const { passwords, rotation } = await recordPassword(storage.dataDir, password);
    if (passwords.length > 1 && rotation === undefined && this.#loaded === undefined) {
      log.warn("an earlier release rotated the backup password without revoking the old one: rotate it again");
    }
    const loaded: LoadedPassword = { password, isRotating: rotation === "pending" };
    identifyPassword(password, cluster.name).then(
      (id) => (loaded.id = id),
      (error: unknown) => {
        log.warn({ err: error }, "cannot compute the ID of the backup password");
      },
    );
    return loaded;
  }

  async #listPending(): Promise<string[]> {
    await this.#loading;
    const loaded = this.#loaded;
    if (loaded === undefined) return [];
    if (this.#hasFailed) return ["it cannot be read or saved; see the node's log"];
    if (!loaded.isRotating) return [];
    const { backup, storage } = this.#options.config();
    const outdated = listOutdatedLocations(await readBackupStatus(this.#options.store), backup, loaded.id);
    if (outdated.length > 0) {
      return [`waiting for the new password to be stored in ${outdated.join(", ")} (see quorumkit-node backups)`];
    }
    // A later outage or a new copy must not look like an unfinished rotation.
    await completeRotation(storage.dataDir, loaded.password);
    loaded.isRotating = false;
    return [];
  }
}

function listOutdatedLocations(
  { password_ids: stored }: BackupStatus,
  { copies = [] }: NodeConfig["backup"],
  id: string | undefined,
): string[] {
  if (id === undefined || stored.storage !== id) return ["backup.storage"];
  return copies.filter(({ name }) => stored.copies[name] !== id).map(({ name }) => `the copy ${name}`);
}

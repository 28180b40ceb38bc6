/** Reports a rotation of the backup password until every location has the new one. The backup node does the rotation. */
import type { NodeConfig } from "@quorumkit/schema";
import { getPublicPasswordId } from "@quorumkit/schema/internal/backup-password.ts";
import type { Logger } from "pino";
import { withTimeout } from "../common/phases.ts";
import type { LiveConfig } from "../config/live-config.ts";
import type { Store } from "../store/store.ts";
import { completeRotation, recordPassword } from "./password-history.ts";
import { identifyPassword, readBackupPassword } from "./repository/password.ts";
import { type BackupStatus, readBackupStatus } from "./status.ts";

interface RotationOptions {
  config: Pick<LiveConfig, "current" | "joinToken">;
  store: Pick<Store, "get">;
  log: Pick<Logger, "warn">;
}

interface LoadedPassword {
  readonly password: string;
  /** Its ID in the backup status, which is computed in the background during a rotation. */
  id?: string;
  isRotating: boolean;
}

export interface RotationStatus {
  /** See {@link getPublicPasswordId}. */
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
    const passwordId = this.#loaded && getPublicPasswordId(this.#loaded.password, this.#options.config.joinToken);
    return { passwordId, pending: pending.map((line) => `backup password: ${line}`) };
  }

  async #load(): Promise<LoadedPassword | undefined> {
    const { config, log } = this.#options;
    const { backup, storage, cluster } = config.current;
    const password = backup.enabled ? await readBackupPassword(backup.storage) : undefined;
    if (password === undefined) return undefined;
    const { passwords, rotation } = await recordPassword(storage.dataDir, password);
    if (passwords.length > 1 && rotation === undefined && this.#loaded === undefined) {
      log.warn("an earlier release rotated the backup password without revoking the old one: rotate it again");
    }
    const loaded: LoadedPassword = { password, isRotating: rotation === "pending" };
    if (!loaded.isRotating) return loaded;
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
    const { backup, storage } = this.#options.config.current;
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
  const locations = [
    { name: "backup.storage", storedId: stored.storage },
    ...copies.map(({ name }) => ({ name: `the copy ${name}`, storedId: stored.copies[name] })),
  ];
  return locations.filter(({ storedId }) => id === undefined || storedId !== id).map(({ name }) => name);
}

/** Watches certificate files while the node runs. Valid changes are reloaded, invalid ones rejected. */
import { type FSWatcher, watch } from "node:fs";
import { dirname } from "node:path";
import type { Logger } from "pino";
import type { HealthCheck } from "../common/health-check.ts";
import { Loop } from "../common/loop.ts";
import { describeError } from "../config/file.ts";
import { type CertificateMaterial, type CertificatePaths, readMaterial } from "./material.ts";

interface CertificateSettings {
  /** The certificate's purpose: `api`, `p2p`, … */
  use: string;
  /** The group's path in the config, for example `api.tls`. */
  option: string;
  paths: CertificatePaths;
  log: Pick<Logger, "info" | "warn" | "error">;
  /** Milliseconds since the epoch. */
  now: () => number;
}

/** Certificate and key are separate files, so after one changes, wait for the other. */
const settleMilliseconds = 250;
/** Fallback poll interval, because some file systems emit no change events. */
const checkMilliseconds = 10 * 60_000;

export class CertificateFiles {
  readonly use: string;
  readonly #settings: CertificateSettings;
  readonly #listeners = new Set<(material: CertificateMaterial) => void>();
  readonly #watchers: FSWatcher[] = [];
  readonly #loop: Loop;
  #current: CertificateMaterial;
  #settling: NodeJS.Timeout | undefined;
  #checking: Promise<boolean> = Promise.resolve(false);
  #lastRejection = "";

  /**
   * Reads the files and starts watching them.
   * @throws Error that names the option and the file
   */
  static async open(settings: CertificateSettings): Promise<CertificateFiles> {
    const material = await readMaterial(settings.option, settings.paths);
    return new CertificateFiles(settings, material);
  }

  private constructor(settings: CertificateSettings, material: CertificateMaterial) {
    this.use = settings.use;
    this.#settings = settings;
    this.#current = material;
    const files = Object.values(settings.paths).filter((path): path is string => typeof path === "string");
    for (const directory of new Set(files.map((path) => dirname(path)))) this.#watchDirectory(directory);
    this.#loop = Loop.every(checkMilliseconds, () => void this.check());
  }

  get current(): CertificateMaterial {
    return this.#current;
  }

  get notAfter(): Date {
    return this.#current.notAfter;
  }

  /** @returns a function that unsubscribes */
  onChange(listener: (material: CertificateMaterial) => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /**
   * Rereads the files. Never throws.
   * @returns whether new certificates were applied
   */
  check(): Promise<boolean> {
    this.#checking = this.#checking.then(() => this.#checkNow());
    return this.#checking;
  }

  close(): void {
    void this.#loop.close();
    clearTimeout(this.#settling);
    for (const watcher of this.#watchers) watcher.close();
    this.#listeners.clear();
  }

  async #checkNow(): Promise<boolean> {
    const { option, paths, log, now, use } = this.#settings;
    try {
      const found = await readMaterial(option, paths);
      if (found.digest === this.#current.digest) return false;
      if (found.notAfter.getTime() <= now() && this.notAfter.getTime() > now()) {
        throw new Error(`${option}.cert_file: ${paths.certFile ?? ""} expired at ${found.notAfter.toISOString()}`);
      }
      this.#current = found;
      this.#lastRejection = "";
      log.info({ use, not_after: found.notAfter.toISOString() }, "certificate reloaded");
      for (const listener of this.#listeners) listener(found);
      return true;
    } catch (error) {
      const reason = describeError(error);
      // Log each distinct problem once, not on every check.
      if (reason !== this.#lastRejection)
        log.error({ use, reason }, "new certificate rejected; keeping the previous one");
      this.#lastRejection = reason;
      return false;
    }
  }

  /** Watches the directory instead of the file, because files are replaced by renaming and symlinks by retargeting. */
  #watchDirectory(directory: string): void {
    const { log, use } = this.#settings;
    const onWatchError = (error: unknown): void => {
      log.warn(
        { use, reason: describeError(error) },
        "cannot watch the certificate directory; changes will be detected with a delay",
      );
    };
    try {
      const watcher = watch(directory, { persistent: false }, () => {
        clearTimeout(this.#settling);
        this.#settling = setTimeout(() => void this.check(), settleMilliseconds);
        this.#settling.unref();
      });
      watcher.on("error", onWatchError);
      this.#watchers.push(watcher);
    } catch (error) {
      onWatchError(error);
    }
  }
}

const dayMilliseconds = 86_400_000;
/** Health is degraded from this many days before expiry. */
const warningDays = 14;

/** The node's certificates, by purpose. */
export class CertificateSet {
  readonly #log: CertificateSettings["log"];
  readonly #now: () => number;
  readonly #files = new Map<string, CertificateFiles>();

  constructor(log: CertificateSettings["log"], now: () => number) {
    this.#log = log;
    this.#now = now;
  }

  /**
   * Opens the files for one purpose, or returns those that are already open.
   * @throws Error that names the option and the file
   */
  async open({ use, option, paths }: Omit<CertificateSettings, "log" | "now">): Promise<CertificateFiles> {
    const known = this.#files.get(use);
    if (known !== undefined) return known;
    const files = await CertificateFiles.open({ use, option, paths, log: this.#log, now: this.#now });
    this.#files.set(use, files);
    return files;
  }

  get(use: string): CertificateFiles | undefined {
    return this.#files.get(use);
  }

  get all(): readonly CertificateFiles[] {
    return [...this.#files.values()];
  }

  async check(): Promise<void> {
    await Promise.all(this.all.map((files) => files.check()));
  }

  close(): void {
    for (const files of this.all) files.close();
    this.#files.clear();
  }

  /** Returns the `certificates` health check, or undefined if there are no certificates. */
  health(): HealthCheck | undefined {
    if (this.#files.size === 0) return undefined;
    const days = this.all.map(({ use, notAfter }) => ({
      use,
      days: Math.floor((notAfter.getTime() - this.#now()) / dayMilliseconds),
    }));
    const details = Object.fromEntries(days.map((each) => [`${each.use}_days_left`, each.days]));
    const soonest = days.reduce((earliest, each) => (each.days < earliest.days ? each : earliest));
    if (soonest.days >= warningDays) return { name: "certificates", status: "healthy", details };
    const expired = soonest.days < 0;
    const reason = expired
      ? `the certificate for ${soonest.use} has expired`
      : `the certificate for ${soonest.use} expires in ${soonest.days} days`;
    return { name: "certificates", status: expired ? "unhealthy" : "degraded", reason, details };
  }
}

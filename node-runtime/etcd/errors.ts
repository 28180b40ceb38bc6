/** Errors of a managed etcd. Each has a code and a message that explains the fix. */
import { formatChownHint } from "../common/files.ts";

export type EtcdErrorCode =
  | "etcd-missing"
  | "etcd-wrong-version"
  | "etcd-config-refused"
  | "etcd-port-in-use"
  | "etcd-address-unavailable"
  | "etcd-certificates"
  | "etcd-permission"
  | "etcd-disk-full"
  | "etcd-data-newer"
  | "etcd-data-damaged"
  | "etcd-data-in-use"
  | "etcd-data-not-moved"
  | "etcd-peers-unreachable"
  | "etcd-member-removed"
  | "etcd-restarted"
  | "etcd-failed"
  | "foreign-data";

/** A managed etcd failed to start or exited. `code` is stable and may be shown to API clients. */
export class EtcdError extends Error {
  override readonly name = "EtcdError";
  readonly code: EtcdErrorCode;
  /** The last lines of etcd's output, oldest first. Empty if etcd was not involved in the failure. */
  readonly lastLines: readonly string[];

  constructor(code: EtcdErrorCode, message: string, options: ErrorOptions & { lastLines?: readonly string[] } = {}) {
    super(message, options);
    this.code = code;
    this.lastLines = options.lastLines ?? [];
  }
}

export function fileError(error: unknown, path: string, option: string): EtcdError {
  const { code, message } = error as NodeJS.ErrnoException;
  if (code === "ENOSPC" || code === "EDQUOT") {
    return new EtcdError("etcd-disk-full", `cannot write ${path}: the disk is full. Free some disk space`, {
      cause: error,
    });
  }
  if (code === "EACCES" || code === "EPERM" || code === "EROFS" || code === "ENOTDIR") {
    return new EtcdError(
      "etcd-permission",
      `cannot use ${path} (${code}). ` +
        `${code === "EACCES" || code === "EPERM" ? `${formatChownHint(path)}, or set` : "Set"} ${option} to a different directory`,
      { cause: error },
    );
  }
  return new EtcdError("etcd-failed", `${path}: ${message}`, { cause: error });
}

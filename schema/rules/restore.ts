/** Validation rules for `restore`. */
import type { SharedConfig } from "../sections.ts";
import { type Rule, violationIf } from "./rule.ts";

const from = "s3://acme-backups/orders";

export const restoreRules: readonly Rule<SharedConfig>[] = [
  {
    id: "restore-has-one-target",
    severity: "error",
    description: "restore.at and restore.revision are mutually exclusive.",
    reads: ["restore"],
    check: ({ restore }) =>
      violationIf(restore?.revision !== undefined && restore.at !== "latest", {
        path: "restore.revision",
        message: "restore.at and restore.revision are mutually exclusive",
        want: "only one of them",
      }),
    counterexample: { restore: { from, at: "2026-11-21T08:00:00Z", revision: 4711 } },
  },
  {
    id: "restore-rounds-down-a-time",
    severity: "warning",
    description: "restore.round_down applies only to a time in restore.at.",
    reads: ["restore"],
    check: ({ restore }) =>
      violationIf(restore?.roundDown === true && restore.at === "latest", {
        path: "restore.round_down",
        message: "restore.round_down has no effect without a time in restore.at",
        want: "a time in restore.at",
      }),
    counterexample: { restore: { from, round_down: true } },
  },
  {
    id: "restore-names-an-existing-copy",
    severity: "error",
    description: "If restore.from is neither a bucket nor a directory, it must be the name of one of backup.copies.",
    reads: ["restore", "backup.copies"],
    check: ({ restore, backup: { copies = [] } }) => {
      const names = copies.map(({ name }) => name);
      if (restore === undefined || restore.from.includes("/") || names.includes(restore.from)) return [];
      const want = `s3://bucket/prefix, an absolute path or the name of a copy (${names.join(", ") || "there is none"})`;
      return [{ path: "restore.from", message: `backup.copies has no copy named ${restore.from}`, want }];
    },
    counterexample: { restore: { from: "offsite" } },
  },
  {
    id: "restore-has-one-secret",
    severity: "error",
    description: "restore.password and restore.recovery_key are mutually exclusive.",
    reads: ["restore"],
    check: ({ restore }) =>
      violationIf(restore?.password !== undefined && restore.recoveryKey !== undefined, {
        path: "restore.recoveryKey",
        message: "restore.password and restore.recovery_key are mutually exclusive",
        want: "only one of them",
      }),
    counterexample: { restore: { from, password: "example", recovery_key: "example" } },
  },
  {
    id: "restore-needs-managed-storage",
    severity: "error",
    description: "A restore requires a store that quorumkit manages. Restore an external etcd with etcd's own tools.",
    reads: ["restore", "consensus.mode"],
    check: ({ restore, consensus }) =>
      violationIf(restore !== undefined && consensus.mode === "external", {
        path: "restore",
        message: "restore does not support an external etcd",
        want: "consensus.mode: managed, or no restore",
      }),
    counterexample: {
      restore: { from },
      consensus: { mode: "external", endpoints: ["http://127.0.0.1:2379"] },
    },
  },
];

/** Validation rules for `restore`. */
import type { SharedConfig } from "../sections.ts";
import { type Rule, violationIf } from "./rule.ts";

const from = "s3://acme-backups/orders";

export const restoreRules: readonly Rule<SharedConfig>[] = [
  {
    id: "restore-has-one-target",
    severity: "error",
    description: "A restore goes to a time or to a revision.",
    reads: ["restore"],
    check: ({ restore }) =>
      violationIf(restore?.revision !== undefined && restore.at !== "latest", {
        path: "restore.revision",
        message: "restore.at and restore.revision exclude each other",
        want: "one of them",
      }),
    counterexample: { restore: { from, at: "2026-11-21T08:00:00Z", revision: 4711 } },
  },
  {
    id: "restore-has-one-secret",
    severity: "error",
    description: "Backups are opened with the password or with a recovery key.",
    reads: ["restore"],
    check: ({ restore }) =>
      violationIf(restore?.password !== undefined && restore.recoveryKey !== undefined, {
        path: "restore.recoveryKey",
        message: "restore.password and restore.recovery_key exclude each other",
        want: "one of them",
      }),
    counterexample: { restore: { from, password: "example", recovery_key: "example" } },
  },
  {
    id: "restore-needs-managed-storage",
    severity: "error",
    description:
      "A restore creates the data of the cluster's own store; an external etcd is restored with its own tools.",
    reads: ["restore", "consensus.mode"],
    check: ({ restore, consensus }) =>
      violationIf(restore !== undefined && consensus.mode === "external", {
        path: "restore",
        message: "restore cannot fill an external etcd",
        want: "consensus.mode: managed, or no restore",
      }),
    counterexample: {
      restore: { from },
      consensus: { mode: "external", endpoints: ["http://127.0.0.1:2379"] },
    },
  },
];

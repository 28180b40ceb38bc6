/** `quorumkit:backup:BootstrapCheck`: reports during a preview what a cluster without data will find in its backups. */
import { randomUUID } from "node:crypto";
import { backupConflict, canonicalJson, valueAt } from "@quorumkit/schema";
import * as z from "zod";
import { joinSecrets, type WireMap } from "../../plan/secrets.ts";
import { bootstrapCheckInputs } from "../../resources/host/inputs/backup.ts";
import type { CheckFailure, Context, Handler, Properties } from "../core/handler.ts";
import { readInputs } from "../core/inputs.ts";
import { createHandler } from "../core/create-handler.ts";
import type { OpenMembers } from "../identity/members.ts";
import type { BackupsFinding, BackupsQuery } from "./read-backups.ts";

type Inputs = z.output<typeof bootstrapCheckInputs>;

export interface BootstrapCheckDeps {
  openMembers: OpenMembers;
  readBackups: (query: BackupsQuery, signal: AbortSignal) => Promise<BackupsFinding>;
}

export function bootstrapCheck(deps: BootstrapCheckDeps): Handler {
  return createHandler(bootstrapCheckInputs, {
    secrets: ["secretConfig", "password"],
    // The resource only runs the check.
    isCompared: () => false,
    getId: () => randomUUID(),

    async checkLive(context, olds, news) {
      const unknowns = [...(context.unknowns ?? [])];
      if (unknowns.every((name) => name === "password"))
        return check(deps, context, olds, readInputs(bootstrapCheckInputs, news));
      await context.log("info", "the backups will be checked during the update, once the cluster's options are known");
      return [];
    },
  });
}

async function check(
  deps: BootstrapCheckDeps,
  context: Context,
  olds: Properties | undefined,
  inputs: Inputs,
): Promise<CheckFailure[]> {
  const { log, signal } = context;
  const config = getConfig(inputs);
  const restores = config["restore"] !== undefined;
  const before = olds === undefined ? undefined : getConfig(readInputs(bootstrapCheckInputs, olds))["restore"];
  // A warning is enough, because the node repeats the check when it starts.
  const members = await deps
    .openMembers(inputs.members, signal)
    .inspect()
    .catch(async (error: unknown) => {
      await log(
        "warning",
        `the backups were not checked, because the members' storage cannot be inspected: ${(error as Error).message}`,
      );
      return undefined;
    });
  if (members?.some(({ response }) => response?.ready === true && response.reasons.includes(backupConflict)) === true) {
    if (restores && before === undefined) return [{ property: "config", reason: alreadyRunning }];
    await log("warning", `${backupConflict}. Run quorumkit-node backups for details`);
    return [];
  }
  const isNew = members?.every(({ data }) => data === "none") === true;
  if (!isNew && (!restores || canonicalJson(before ?? null) === canonicalJson(config["restore"]))) return [];

  const finding = await findBackups(deps, context, inputs);
  if (!isNew) {
    const outcome = finding.kind === "ok" ? `it ${finding.summary}` : `it could not be verified: ${finding.message}`;
    await log(
      "warning",
      `restore has no effect if the members' existing volumes hold data. If they hold none, ${outcome}`,
    );
  } else if (finding.kind === "ok") {
    if (restores) for (const line of [finding.summary, ...finding.warnings]) await log("info", line);
  } else if (finding.kind === "unknown") {
    const next = restores
      ? "The cluster checks them at startup and serves no requests unless the restore succeeds"
      : nodeChecks;
    await log(
      restores ? "warning" : "info",
      `the backups could not be checked from this host: ${finding.message}. ${next}`,
    );
  } else if (restores) {
    return [{ property: "config", reason: `restore would fail: ${finding.message}` }];
  } else if (finding.code === "backup-other-timeline" && !inputs.members.elsewhere) {
    const reason = `no member has data, but the backups show that this cluster had some. If its disks or volumes still exist, bring them back. Otherwise: ${finding.message}`;
    return [{ property: "", reason }];
  } else {
    await log("warning", finding.message);
  }
  return [];
}

const nodeChecks =
  "If the backup location holds a different timeline, the cluster reports it in its health status and in the next preview";

const alreadyRunning =
  "restore cannot replace a running cluster. If the cluster was started empty by mistake, run pulumi destroy and " +
  "then pulumi up with restore set. Save the backupPassword output first if the backups were written with it";

async function findBackups(
  deps: BootstrapCheckDeps,
  { signal, unknowns }: Context,
  inputs: Inputs,
): Promise<BackupsFinding> {
  const { unreachable, password, randomPassword, runtime } = inputs;
  if (unreachable !== undefined) return { kind: "unknown", message: unreachable };
  const config = getConfig(inputs);
  const finding = await deps.readBackups({ config, password, runtime }, signal);
  const hasSecret = ["password", "recovery_key"].some((name) => valueAt(config, ["restore", name]) !== undefined);
  const passwordMayMatch = unknowns?.has("password") === true && !randomPassword && !hasSecret;
  return passwordMayMatch && finding.kind === "refused" && finding.code === "backup-wrong-key"
    ? { kind: "unknown", message: "the backup password is not known until the update" }
    : finding;
}

function getConfig({ config, secretConfig }: Inputs): WireMap {
  return joinSecrets({ config, secretConfig });
}

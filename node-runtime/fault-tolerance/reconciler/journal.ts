/** Recovery state that persists across checks and runs of the command: attempts, open findings, unsent events. */
import { mkdir } from "node:fs/promises";
import { dirname, join } from "node:path";
import type { NodeConfig } from "@quorumkit/schema";
import * as z from "zod";
import { recoveryDirectory } from "../../backup/settings.ts";
import { writeJsonDurably } from "../../cluster/durable-file.ts";
import { tryReadJson } from "../../common/files.ts";
import { nameFinding } from "./diagnosis/conditions.ts";
import type { Finding } from "./diagnosis/diagnosis.ts";
import { type RecoveryAction, recoveryActionNames, recoveryActions } from "./actions/table.ts";

/** An event sent to `POST /api/v1/cluster/recovery-events`. */
export const recoveryEvent = z.strictObject({
  id: z
    .string()
    .max(300)
    .regex(/^recovery\/[\x21-\x7e]+$/, "must start with recovery/ and contain no spaces"),
  at: z.iso.datetime(),
  condition: z.string().min(1).max(64),
  node: z.string().max(63).nullable(),
  action: z.string().min(1).max(200),
  outcome: z.enum(["found", "succeeded", "failed", "refused", "over"]),
  detail: z.string().max(2_000),
});

export type RecoveryEvent = z.output<typeof recoveryEvent>;

/** Creates the event for a finding, an action on it, or its resolution. Every writer derives the same ID. */
export function createRecoveryEvent(
  finding: Journal["open"][number],
  entry: { action: string; outcome: RecoveryEvent["outcome"]; detail: string; at: number },
): RecoveryEvent {
  const { condition, node, since } = finding;
  // Two hosts detect the same problem within the same minute.
  const minute = Math.floor(since / 60_000);
  const end = entry.outcome === "found" || entry.outcome === "over" ? entry.outcome : `${entry.outcome}/${entry.at}`;
  return {
    id: `recovery/${condition}/${node ?? "cluster"}/${minute}/${end}`,
    at: new Date(entry.at).toISOString(),
    condition,
    node,
    action: entry.action.slice(0, 200),
    outcome: entry.outcome,
    detail: (entry.detail || nameFinding(finding)).slice(0, 2_000),
  };
}

/** A past action. `node` is `*` for an action on the whole cluster. */
const recoveryAttempt = z.object({ node: z.string(), kind: z.enum(recoveryActionNames), at: z.number() });
export type RecoveryAttempt = z.output<typeof recoveryAttempt>;

export function getAttemptSubject(action: RecoveryAction, { node }: Finding): string {
  return recoveryActions[action].scope === "node" && node !== null ? node : "*";
}

const journalSchema = z.object({
  /** Oldest first. */
  attempts: z.array(recoveryAttempt),
  /** Findings that have been recorded and are not yet resolved. */
  open: z.array(z.object({ condition: z.string(), node: z.string().nullable(), since: z.number() })),
  unsent: z.array(recoveryEvent),
});

type Journal = z.output<typeof journalSchema>;

const empty: Journal = { attempts: [], open: [], unsent: [] };
/** Maximum number of events waiting for a node to accept them. The oldest are dropped first. */
const maxUnsent = 200;

export function journalPath(config: Pick<NodeConfig, "recovery" | "storage">): string {
  return join(recoveryDirectory(config), "journal.json");
}

/** Treats an unreadable journal as empty, because it only affects how soon an action is retried. */
export async function readJournal(path: string): Promise<Journal> {
  return journalSchema.safeParse(await tryReadJson(path)).data ?? empty;
}

/** @throws EtcdError if the write fails */
export async function writeJournal(path: string, journal: Journal): Promise<void> {
  await mkdir(dirname(path), { recursive: true, mode: 0o700 });
  const unsent: readonly RecoveryEvent[] = journal.unsent.slice(-maxUnsent);
  await writeJsonDurably(path, { ...journal, unsent });
}

/**
 * A majority of members is lost permanently, including their disks. The survivors reject writes, and the operator recovers
 * the cluster with the documented commands. Each acknowledged write is recorded with its revision, so the recovered data can
 * be checked exactly: everything up to the revision that the command reports, and nothing later.
 */
import { mkdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { run } from "../support/command.ts";
import { until } from "../support/until.ts";
import { requestJson } from "../support/json-request.ts";
import { Cluster } from "./cluster.ts";
import { credentials, type Member } from "./configs.ts";
import type { Random } from "../support/random.ts";
import { listEntries } from "./clients.ts";

export type RecoveryMethod = "restore-data" | "force-single";

interface Write {
  key: string;
  value: string;
  revision: number;
}

export interface LostQuorumResult {
  /** Writes acknowledged before the quorum was lost, ordered by revision. */
  acknowledged: Write[];
  /** The revision up to which the command reports all changes as recovered. */
  covered: number;
  /** The command's output. */
  printed: string;
  /** The survivors' responses to a write and to a stale read before the recovery. */
  refused: string;
  stale: string;
  /** `missing`: acknowledged writes that a member should have but lacks. `surplus`: keys that it should not have. */
  missing: string[];
  surplus: string[];
  /** Revision of the first write after the recovery. */
  next: number;
  /** Seconds from the loss until all members were ready again. */
  back: number;
}

const prefix = "lost/";

/** How long to write, in ms: long enough for several incremental backups. */
const writeMilliseconds: Record<RecoveryMethod, number> = { "restore-data": 12_000, "force-single": 2_000 };

export async function runLostQuorum(
  directory: string,
  members: 3 | 5,
  method: RecoveryMethod,
  random: Random,
): Promise<LostQuorumResult> {
  const cluster = await Cluster.start(directory, { members, more: { backup: await createBackupConfig(directory) } });
  try {
    const writers = new Writers(cluster);
    if (method === "restore-data") {
      await delay(2_000);
      await runOn(cluster, cluster.members[0], "backup-data");
    }
    await delay(writeMilliseconds[method]);
    const victims = await chooseMajority(cluster, random);
    const survivors = cluster.members.filter((member) => !victims.includes(member));
    if (method === "force-single") {
      // Partition the survivors, so that they lack some acknowledged writes.
      await cluster.partition(survivors, victims);
      await delay(2_500);
    }
    const begin = performance.now();
    await Promise.all(victims.map((victim) => cluster.kill(victim)));
    await cluster.healNetwork();
    const acknowledged = await writers.end();
    await Promise.all(victims.map((victim) => cluster.wipeData(victim)));
    const [first] = survivors;
    const refused = await waitForWriteRejection(first);
    const stale = await staleRead(first, acknowledged);
    const { printed, covered } = await (method === "restore-data" ? restore : forceSingle)(cluster, survivors);
    await cluster.waitUntilReady();
    const back = (performance.now() - begin) / 1000;
    const next = await verifyWritable(cluster);
    const discrepancies = await findDiscrepancies(cluster, writers.tried, acknowledged, covered);
    return { acknowledged, covered, printed, refused, stale, ...discrepancies, next, back };
  } finally {
    await cluster.remove();
  }
}

async function createBackupConfig(directory: string): Promise<Record<string, unknown>> {
  const folder = join(directory, "backups");
  await mkdir(folder);
  const passwordFile = join(directory, "backup-password");
  await writeFile(passwordFile, "fault-tests-password-of-backups", { mode: 0o600 });
  return {
    enabled: true,
    delta: { enabled: true, interval: "5s" },
    drill: { enabled: false },
    storage: { type: "filesystem", path: folder, encryption: true, password_file: passwordFile },
  };
}

/** Picks the leader and enough other members to break the quorum. */
async function chooseMajority(cluster: Cluster, random: Random): Promise<Member[]> {
  const leader = await cluster.leader();
  const count = Math.floor(cluster.members.length / 2) + 1;
  return [leader, ...random.shuffle(cluster.others(leader))].slice(0, count);
}

/** Clients that each keep writing new keys until they are stopped. */
class Writers {
  /** Every key that was sent, acknowledged or not. */
  readonly tried = new Set<string>();
  readonly #acknowledged: Write[] = [];
  readonly #work: Promise<void>[];
  #ended = false;

  constructor(cluster: Cluster) {
    this.#work = cluster.members.map((member) => this.#write(member));
  }

  async #write(member: Member): Promise<void> {
    for (let number = 1; !this.#ended; number += 1) {
      const key = `${prefix}${member.id}/${number}`;
      const value = `${member.id}.${number}`;
      this.tried.add(key);
      const revision = await put(member, key, value).catch(() => undefined);
      if (revision !== undefined) this.#acknowledged.push({ key, value, revision });
      else await delay(20);
    }
  }

  async end(): Promise<Write[]> {
    this.#ended = true;
    await Promise.all(this.#work);
    return this.#acknowledged.sort((a, b) => a.revision - b.revision);
  }
}

/** @returns the revision of an acknowledged write */
async function put(member: Member, key: string, value: string): Promise<number | undefined> {
  const url = `${member.url}/api/v1/kv/${key}`;
  const { status, body } = await requestJson(url, { method: "PUT", headers: credentials, body: value, timeout: 4_000 });
  return status === 200 ? (body as { mod_revision: number }).mod_revision : undefined;
}

/** Waits until a member has detected the loss of quorum, and returns its response to a write. */
function waitForWriteRejection(member: Member | undefined): Promise<string> {
  return until("writes are refused without a quorum", 90_000, async () => {
    const url = `${member?.url ?? ""}/api/v1/kv/${prefix}refused`;
    const { status, body } = await requestJson(url, { method: "PUT", headers: credentials, body: "no" });
    const { code } = body as { code?: string };
    return code === "no-quorum" ? `${status} ${code}` : undefined;
  });
}

async function staleRead(member: Member | undefined, [write]: readonly Write[]): Promise<string> {
  const url = `${member?.url ?? ""}/api/v1/kv/${write?.key ?? ""}?consistency=stale`;
  const { status, body } = await requestJson(url, { headers: credentials });
  return `${status} ${String((body as { value?: unknown }).value === write?.value)}`;
}

interface Recovered {
  printed: string;
  covered: number;
}

/** Stops all members, restores the backup on one, and starts the others with empty disks. */
async function restore(cluster: Cluster, survivors: readonly Member[]): Promise<Recovered> {
  await Promise.all(survivors.map((survivor) => cluster.kill(survivor)));
  await Promise.all(survivors.map((survivor) => cluster.wipeData(survivor)));
  const [first, ...others] = cluster.members;
  const { text, document } = await runOn(cluster, first, "restore-data", "--backup-id", "latest");
  await restartMembers(cluster, first, others);
  return { printed: text, covered: Number(document["revision_before"]) };
}

/** Turns one survivor into a single-member cluster with all its data; the others rejoin with empty disks. */
async function forceSingle(cluster: Cluster, survivors: readonly Member[]): Promise<Recovered> {
  const [first, ...others] = survivors;
  // Abandon the other survivors, as an operator would with unreachable members.
  await Promise.all(others.map((other) => cluster.kill(other)));
  await Promise.all(others.map((other) => cluster.wipeData(other)));
  const { text, document } = await runOn(cluster, first, "recover", "force-single", "--yes", "--no-start");
  await restartMembers(cluster, first, first === undefined ? [] : cluster.others(first));
  return { printed: text, covered: Number(document["revision"]) };
}

async function restartMembers(cluster: Cluster, first: Member | undefined, others: readonly Member[]): Promise<void> {
  if (first === undefined) throw new Error("no member is left");
  await cluster.launch(first);
  await cluster.waitUntilReady([first]);
  for (const other of others) await cluster.launch(other);
}

/** Runs a node CLI command with --json on a member's host. */
async function runOn(
  cluster: Cluster,
  member: Member | undefined,
  ...command: readonly string[]
): Promise<{ text: string; document: Record<string, unknown> }> {
  if (member === undefined) throw new Error("no member is left");
  const [program = "", ...args] = cluster.commandOn(member, ...command, "--config", member.configFile, "--json");
  const text = await run(program, args, { env: cluster.environment });
  return { text: text.trim(), document: JSON.parse(text) as Record<string, unknown> };
}

/** @returns the lowest revision of the new writes */
async function verifyWritable(cluster: Cluster): Promise<number> {
  const revisions: number[] = [];
  for (const member of cluster.members) {
    const revision = await put(member, `${prefix}after/${member.id}`, "new");
    if (revision === undefined) throw new Error(`${member.id} takes no write after the recovery`);
    revisions.push(revision);
  }
  return Math.min(...revisions);
}

async function findDiscrepancies(
  cluster: Cluster,
  tried: ReadonlySet<string>,
  acknowledged: readonly Write[],
  covered: number,
): Promise<{ missing: string[]; surplus: string[] }> {
  const missing: string[] = [];
  const surplus: string[] = [];
  const later = new Set(acknowledged.filter(({ revision }) => revision > covered).map(({ key }) => key));
  for (const member of cluster.members) {
    const entries = await listEntries(member, prefix);
    for (const { key, value, revision } of acknowledged) {
      if (revision <= covered && entries.get(key)?.value !== value) missing.push(`${key} at ${member.id}`);
    }
    for (const key of entries.keys()) {
      const known = tried.has(key) || key.startsWith(`${prefix}after/`);
      if (later.has(key) || !known) surplus.push(`${key} at ${member.id}`);
    }
  }
  return { missing, surplus };
}

/** Formats the result for the test report. */
export function describeLostQuorum({ acknowledged, covered, ...run }: LostQuorumResult): string[] {
  const kept = acknowledged.filter(({ revision }) => revision <= covered).length;
  return [
    `${acknowledged.length} acknowledged writes; ${kept} up to revision ${covered}, which came back, ${acknowledged.length - kept} after it, which are lost`,
    `meanwhile a write: ${run.refused}; a stale read: ${run.stale}`,
    `missing: ${run.missing.length}, surplus: ${run.surplus.length}; all members ready ${run.back.toFixed(1)} s after the loss; the next write got revision ${run.next}`,
    `the command said: ${run.printed}`,
  ];
}

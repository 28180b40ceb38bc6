/** Writes to a node and records what it acknowledged, for verification after a crash. */

import { Agent, request } from "node:http";

/** The writes that must survive. */
export class AcknowledgedWrites {
  /** Key -> revision of the acknowledged write. Each key is written once. */
  readonly keys = new Map<string, number>();
  /** Register -> the last acknowledged number and the last sent number. */
  readonly registers = new Map<string, { acknowledged: number; sent: number }>();
  /** Ids of submitted tasks. */
  readonly tasks = new Set<string>();
  /** Ids of tasks whose completion was acknowledged. */
  readonly completed = new Set<string>();
}

/** One client: writes its own keys, increments its register, and submits and completes tasks until the node is killed. */
export async function writeUntilKilled(url: string, name: string, acked: AcknowledgedWrites): Promise<void> {
  const register = acked.registers.get(name) ?? { acknowledged: 0, sent: 0 };
  acked.registers.set(name, register);
  try {
    for (let number = 1; ; number += 1) {
      const key = `once/${name}/${number}`;
      const { mod_revision: revision } = await send(url, "PUT", `/api/v1/kv/${key}`, number);
      acked.keys.set(key, Number(revision));
      register.sent += 1;
      await send(url, "PUT", `/api/v1/kv/register/${name}`, register.sent);
      register.acknowledged = register.sent;
      if (number % 4 === 0) await runTask(url, name, acked);
    }
  } catch (error) {
    if (error instanceof Refused) throw error;
    // The connection broke: the node was killed.
  }
}

async function runTask(url: string, name: string, acked: AcknowledgedWrites): Promise<void> {
  const { id } = await send(url, "POST", "/api/v1/tasks", { type: name, payload: { name } });
  acked.tasks.add(String(id));
  const claimed = await send(url, "POST", "/api/v1/tasks/claim", { worker_id: name, types: [name] });
  const [task] = claimed["tasks"] as { id: string; claim: { fencing_token: number } }[];
  if (task === undefined) return;
  await send(url, "POST", `/api/v1/tasks/${task.id}/complete`, { fencing_token: task.claim.fencing_token, result: 1 });
  acked.completed.add(task.id);
}

/** The node responded with an error. Unlike a broken connection, this fails the test. */
class Refused extends Error {
  override readonly name = "Refused";
}

/** On cores shared with the node, node:http keeps more writes in flight than fetch. */
const agent = new Agent({ keepAlive: true });

function send(url: string, method: string, path: string, body: unknown): Promise<Record<string, unknown>> {
  const text = JSON.stringify(body);
  const headers = { "content-type": "application/json", "content-length": String(Buffer.byteLength(text)) };
  return new Promise((resolve, reject) => {
    const sent = request(url + path, { method, headers, agent }, (response) => {
      const chunks: Buffer[] = [];
      response.on("data", (chunk: Buffer) => chunks.push(chunk));
      response.on("error", reject);
      response.on("end", () => {
        const responseText = Buffer.concat(chunks).toString();
        const status = response.statusCode ?? 0;
        if (status < 200 || status > 299) reject(new Refused(`${method} ${path}: ${status} ${responseText}`));
        else resolve(JSON.parse(responseText) as Record<string, unknown>);
      });
    });
    sent.on("error", reject);
    sent.end(text);
  });
}

/** Describes each acknowledged write that was lost or changed. */
export async function findLostWrites(url: string, acked: AcknowledgedWrites): Promise<string[]> {
  const violations: string[] = [];
  const found = new Map<string, { value: unknown; revision: number }>();
  for (const prefix of ["once/", "register/"]) {
    for await (const entry of listKeys(url, prefix)) {
      found.set(entry.key, { value: entry.value, revision: entry.mod_revision });
    }
  }
  for (const [key, revision] of acked.keys) {
    const entry = found.get(key);
    if (entry === undefined) violations.push(`${key} is gone`);
    else if (entry.revision !== revision) violations.push(`${key} is at ${entry.revision}, not at ${revision}`);
    else if (entry.value !== Number(key.split("/")[2])) violations.push(`${key} holds ${String(entry.value)}`);
  }
  for (const [name, { acknowledged, sent }] of acked.registers) {
    const value = Number(found.get(`register/${name}`)?.value ?? 0);
    if (value < acknowledged || value > sent) {
      violations.push(`register ${name} holds ${value}; ${acknowledged} was acknowledged, ${sent} was sent`);
    }
  }
  violations.push(...(await findLostTasks(url, acked)));
  return violations;
}

async function findLostTasks(url: string, acked: AcknowledgedWrites): Promise<string[]> {
  const statuses = new Map<string, string>();
  let cursor: string | null = "";
  while (cursor !== null) {
    const more: string = cursor === "" ? "" : `&cursor=${encodeURIComponent(cursor)}`;
    const page = await readPage<{ tasks: { id: string; status: string }[]; next_cursor: string | null }>(
      `${url}/api/v1/tasks?limit=1000${more}`,
    );
    for (const { id, status } of page.tasks) statuses.set(id, status);
    cursor = page.next_cursor;
  }
  const lost = [...acked.tasks].filter((id) => !statuses.has(id)).map((id) => `task ${id} is gone`);
  const undone = [...acked.completed]
    .filter((id) => statuses.get(id) !== "completed")
    .map((id) => `task ${id} was completed and is ${statuses.get(id) ?? "gone"}`);
  return [...lost, ...undone];
}

interface ListedEntry {
  key: string;
  value: unknown;
  mod_revision: number;
}

async function* listKeys(url: string, prefix: string): AsyncGenerator<ListedEntry> {
  let cursor: string | null = "";
  while (cursor !== null) {
    const more: string = cursor === "" ? "" : `&cursor=${cursor}`;
    const page = await readPage<{ entries: ListedEntry[]; next_cursor: string | null }>(
      `${url}/api/v1/kv?prefix=${prefix}&limit=1000${more}`,
    );
    yield* page.entries;
    cursor = page.next_cursor;
  }
}

async function readPage<Page>(url: string): Promise<Page> {
  const response = await fetch(url);
  if (!response.ok) throw new Error(`${url}: ${response.status} ${await response.text()}`);
  return (await response.json()) as Page;
}

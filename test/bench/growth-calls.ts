/** The requests of the growth benchmark, and the state that they run against. */
import assert from "node:assert/strict";
import { EventEmitter, once } from "node:events";
import { Agent } from "node:http";
import { requestJson } from "../support/json-request.ts";
import { until } from "../support/until.ts";
import { type GrowthNode, repeat, sample } from "./growth-node.ts";

/** One row of the table, for one node. */
export interface Call {
  readonly name: string;
  /** Requests in one round. */
  readonly times: number;
  readonly send: () => Promise<unknown>;
}

interface Task {
  id: string;
  claim: { fencing_token: number };
}

const types = 50;

/** Requests per round: for most calls, for list pages, and for pages that scan a thousand tasks. */
const many = 50;
const some = 20;
const few = 5;

const keyPath = (index: number) => `/api/v1/kv/growth/${String(index).padStart(6, "0")}`;

const post = (body: object) => ({ method: "POST", body });

const submit = (node: GrowthNode, type: string) => node.request<Task>("/api/tasks", post({ type, payload: sample }));

const put = (node: GrowthNode, index: number) => node.request(keyPath(index), { method: "PUT", body: sample });

async function claim(node: GrowthNode, body: object): Promise<Task> {
  const { tasks } = await node.request<{ tasks: Task[] }>("/api/tasks/claim", post({ worker_id: "growth", ...body }));
  assert.ok(tasks[0] !== undefined, `there is no task for ${JSON.stringify(body)}`);
  return tasks[0];
}

/** Returns a generator of numbers spread evenly below `size`. */
function createIndexSequence(size: number): () => number {
  let count = 0;
  return () => (count++ * 7_919) % size;
}

/**
 * Fills a node with `size` pending tasks, `size` keys and about as many operations log records.
 * @returns the read-only calls
 */
export async function fill(node: GrowthNode, size: number): Promise<Call[]> {
  const running = 100;
  const ids: string[] = [];
  await repeat(size + running, 64, async (index) => ids.push((await submit(node, `type-${index % types}`)).id));
  await claim(node, { limit: running });
  await repeat(size, 64, (index) => put(node, index));
  const next = createIndexSequence(size);
  const get = (name: string, times: number, path: () => string): Call => ({
    name,
    times,
    send: () => node.request(path()),
  });
  const page = (name: string, times: number, path: string, list: string, length: number): Call => ({
    name,
    times,
    send: async () => {
      assert.equal((await node.request<Record<string, unknown[]>>(path))[list]?.length, length, path);
    },
  });
  return [
    get("get a task", many, () => `/api/tasks/${ids[next()] ?? ""}`),
    page("list 50 tasks", some, "/api/tasks?limit=50", "tasks", 50),
    page("list 50 pending", some, "/api/tasks?limit=50&status=pending", "tasks", 50),
    page("list 10 of a type", few, "/api/tasks?limit=10&type=type-7", "tasks", 10),
    page("an empty filtered page", few, "/api/tasks?limit=50&type=none", "tasks", 0),
    get("counts", many, () => "/api/tasks/stats"),
    get("health/detailed", some, () => "/api/v1/health/detailed"),
    page("100 operations", some, "/api/operations?limit=100&order=descending", "operations", 100),
    get("get a key", many, () => keyPath(next())),
    page("list 100 keys", some, "/api/v1/kv?prefix=growth/&limit=100", "entries", 100),
  ];
}

/** Returns the write calls. Run in this order, they leave the number of pending tasks and keys unchanged. */
export function createWriteCalls(node: GrowthNode, size: number): Call[] {
  const held: Task[] = [];
  const nextKey = createIndexSequence(size);
  const nextSubmitted = createIndexSequence(types);
  const nextClaimed = createIndexSequence(types);
  const nextHeld = createIndexSequence(many);
  const report = (action: string, task: Task | undefined) =>
    node.request(`/api/tasks/${task?.id ?? ""}/${action}`, post({ fencing_token: task?.claim.fencing_token }));
  return [
    { name: "submit", times: many, send: () => submit(node, `type-${nextSubmitted()}`) },
    {
      name: "claim by type",
      times: many / 2,
      send: async () => held.push(await claim(node, { types: [`type-${nextClaimed()}`] })),
    },
    { name: "claim", times: many / 2, send: async () => held.push(await claim(node, {})) },
    { name: "heartbeat", times: many, send: () => report("heartbeat", held[nextHeld()]) },
    { name: "complete", times: many, send: () => report("complete", held.pop()) },
    { name: "put a key", times: many, send: () => put(node, nextKey()) },
  ];
}

/** Runs `work` while workers long-poll a node: half for one shared task type, the others for one type each. */
export async function withWorkers<Result>(
  node: GrowthNode,
  count: number,
  work: (calls: Call[]) => Promise<Result>,
): Promise<Result> {
  const agent = new Agent({ keepAlive: true });
  const events = new EventEmitter();
  const workers = Array.from({ length: count }, async (_, index) => {
    const body = {
      worker_id: `worker-${index}`,
      types: [index % 2 === 0 ? "shared" : `own-${index}`],
      wait_seconds: 30,
    };
    for (;;) {
      const response = await requestJson(`${node.url}/api/tasks/claim`, { ...post(body), agent, timeout: 60_000 });
      assert.equal(response.status, 200, JSON.stringify(response.body));
      if ((response.body as { tasks: Task[] }).tasks.length > 0) events.emit("taken");
    }
  });
  const measured = async () => {
    await until(`${count} workers wait`, 90_000, async () => {
      const { claims_waiting: waiting } = await node.request<{ claims_waiting: number }>("/api/health/operations");
      return waiting === count ? true : undefined;
    });
    return work([
      { name: "submit, for nobody", times: some, send: () => submit(node, "unwanted") },
      {
        name: "submit, and one takes it",
        times: some,
        send: () => Promise.all([once(events, "taken"), submit(node, "shared")]),
      },
    ]);
  };
  try {
    // A worker only finishes if it fails.
    return await Promise.race([measured(), ...workers]);
  } finally {
    agent.destroy();
  }
}

/** A client of the task API that tries the members in turn, as docs/workers.md recommends. */
import assert from "node:assert/strict";
import { requestJson } from "../support/json-request.ts";
import { until } from "../support/until.ts";

export interface Task {
  id: string;
  status: string;
  attempts: number;
  payload: unknown;
  labels: Record<string, string>;
  claim: { fencing_token: number };
}

export class TaskClient {
  readonly #urls: readonly string[];
  #turn = 0;

  constructor(nodes: readonly { url: string }[]) {
    this.#urls = nodes.map(({ url }) => url);
  }

  /** Returns the body of the response, which must be successful. */
  async request<Body>(method: string, path: string, body?: unknown): Promise<Body> {
    const response = await until(`a member responds to ${method} ${path}`, 180_000, async () => {
      const attempt = await requestJson(`${this.#urls[this.#turn++ % this.#urls.length] ?? ""}/api/${path}`, {
        method,
        body,
      });
      assert.ok(attempt.status < 500, JSON.stringify(attempt.body));
      return attempt;
    });
    assert.ok(response.status < 300, `${method} ${path}: ${JSON.stringify(response.body)}`);
    return response.body as Body;
  }

  submit(submission: object): Promise<Task> {
    return this.request("POST", "tasks", submission);
  }

  async claim(type: string, more: object = {}): Promise<Task[]> {
    return (await this.request<{ tasks: Task[] }>("POST", "tasks/claim", { worker_id: "w", types: [type], ...more }))
      .tasks;
  }

  report({ id, claim }: Task, action: string, more: object = {}): Promise<Task> {
    return this.request("POST", `tasks/${id}/${action}`, { fencing_token: claim.fencing_token, ...more });
  }

  async list(query = ""): Promise<Task[]> {
    const tasks: Task[] = [];
    for (let cursor: string | null = ""; cursor !== null;) {
      const page: { tasks: Task[]; next_cursor: string | null } = await this.request(
        "GET",
        `tasks?limit=1000&${query}${cursor}`,
      );
      tasks.push(...page.tasks);
      cursor = page.next_cursor === null ? null : `&cursor=${page.next_cursor}`;
    }
    return tasks;
  }
}

/** Asserts that each node's counts of a type equal those of its tasks. */
export async function assertCounts(nodes: readonly { url: string }[], type: string): Promise<void> {
  const byStatus = Object.groupBy(await new TaskClient(nodes).list(`type=${type}`), ({ status }) => status);
  for (const node of nodes) {
    const { counts } = await new TaskClient([node]).request<{ counts: Record<string, number> }>(
      "GET",
      `task-types/${type}`,
    );
    for (const [status, count] of Object.entries(counts))
      assert.equal(count, byStatus[status]?.length ?? 0, `${type} ${status}`);
  }
}

/** Waits until the schedule has caught up, and asserts that it has one task for each second. */
export async function readSlots(client: TaskClient): Promise<Task[]> {
  const now = Date.now();
  const tasks = await until("the schedule has caught up", 180_000, async () => {
    const found = await client.list("type=tick");
    return Date.parse(found.at(-1)?.labels["slot"] ?? "") >= now ? found : undefined;
  });
  const slots = tasks.map(({ labels }) => Date.parse(labels["slot"] ?? ""));
  assert.deepEqual(
    slots,
    slots.map((_, index) => (slots[0] ?? 0) + index * 1000),
  );
  return tasks;
}

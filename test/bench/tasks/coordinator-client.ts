/** The Coordinator's task API, called with undici. Requests go to the leader, as the load balancer sends them. */
import { requirePackage } from "./packages.ts";
import { type ClientOptions, crash, type Payload, type QueueClient, queueName } from "./queue-client.ts";

interface ClaimedTask {
  id: string;
  payload: Payload;
  claim: { fencing_token: number };
}

interface Claimed {
  tasks: ClaimedTask[];
}

/** The part of undici that the benchmark uses. */
interface Pool {
  request: (options: object) => Promise<{ statusCode: number; body: Pick<Response, "json" | "text"> }>;
}

const headers = { "content-type": "application/json" };

export function connectCoordinator({
  addresses,
  workers,
  batchSize,
  isChained,
  onClaimed,
  onCompleted,
}: ClientOptions): QueueClient {
  const undici = requirePackage("undici") as { Pool: new (address: string) => Pool };
  const pool = new undici.Pool(addresses[0] ?? "");
  const call = async (route: string, json?: object): Promise<unknown> => {
    const path = `/api/v1/tasks${route}`;
    const request = json === undefined ? { method: "GET" } : { method: "POST", headers, body: JSON.stringify(json) };
    const { statusCode, body } = await pool.request({ path, ...request });
    if (statusCode >= 300) throw new Error(`${path} responded with ${statusCode}: ${await body.text()}`);
    return body.json();
  };
  /** @returns the next tasks */
  const complete = async (tasks: readonly ClaimedTask[], claim: object): Promise<ClaimedTask[]> => {
    for (const { payload } of tasks) onClaimed(payload);
    const results = tasks.map(({ id, claim: { fencing_token } }) => ({ id, fencing_token }));
    const next = isChained
      ? ((await call("/complete", { results, claim })) as Claimed).tasks
      : await Promise.all(results.map(({ id, ...body }) => call(`/${id}/complete`, body))).then(() => []);
    for (const { payload } of tasks) onCompleted(payload);
    return next;
  };
  const work = async (worker: number): Promise<never> => {
    const claim = { worker_id: `worker-${worker}`, types: [queueName], limit: batchSize };
    for (;;) {
      let { tasks } = (await call("/claim", { ...claim, wait_seconds: 10 })) as Claimed;
      while (tasks.length > 0) tasks = await complete(tasks, claim);
    }
  };
  for (let worker = 0; worker < workers; worker += 1) work(worker).catch(crash);
  return {
    submit: (payloads) => {
      const tasks = payloads.map((payload) => ({ type: queueName, payload }));
      return batchSize === 1 ? call("", tasks[0]) : call("/batch", { tasks });
    },
    countCompleted: async () => ((await call("/stats")) as { totals: { complete: number } }).totals.complete,
  };
}

/** The Coordinator's task API, called with undici. Requests are spread over the addresses. */
import { requirePackage } from "./packages.ts";
import { type ClientOptions, crash, type Payload, type QueueClient, queueName } from "./queue-client.ts";

interface ClaimedTask {
  id: string;
  payload: Payload;
  claim: { fencing_token: number };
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
  onClaimed,
  onCompleted,
}: ClientOptions): QueueClient {
  const undici = requirePackage("undici") as { Pool: new (address: string) => Pool };
  const pools = addresses.map((address) => new undici.Pool(address));
  const call = async (client: number, route: string, json?: object): Promise<unknown> => {
    const path = `/api/v1/tasks${route}`;
    const request = json === undefined ? { method: "GET" } : { method: "POST", headers, body: JSON.stringify(json) };
    const { statusCode, body } = await (pools[client % pools.length] as Pool).request({ path, ...request });
    if (statusCode >= 300) throw new Error(`${path} responded with ${statusCode}: ${await body.text()}`);
    return body.json();
  };
  const complete = async (worker: number, { id, payload, claim }: ClaimedTask): Promise<void> => {
    onClaimed(payload);
    await call(worker, `/${id}/complete`, { fencing_token: claim.fencing_token });
    onCompleted(payload);
  };
  const work = async (worker: number): Promise<never> => {
    const claim = { worker_id: `worker-${worker}`, types: [queueName], limit: batchSize, wait_seconds: 10 };
    for (;;) {
      const { tasks } = (await call(worker, "/claim", claim)) as { tasks: ClaimedTask[] };
      await Promise.all(tasks.map((task) => complete(worker, task)));
    }
  };
  for (let worker = 0; worker < workers; worker += 1) work(worker).catch(crash);
  let submissions = 0;
  return {
    submit: (payloads) => {
      const tasks = payloads.map((payload) => ({ type: queueName, payload }));
      submissions += 1;
      return batchSize === 1 ? call(submissions, "", tasks[0]) : call(submissions, "/batch", { tasks });
    },
    countCompleted: async () => ((await call(0, "/stats")) as { counts: { completed: number } }).counts.completed,
  };
}

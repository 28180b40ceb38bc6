/** pg-boss on PostgreSQL. By default it keeps completed jobs for a week. */
import type { EventEmitter } from "node:events";
import { requirePackage } from "./packages.ts";
import { type ClientOptions, crash, type Payload, type QueueClient, queueName } from "./queue-client.ts";

interface Job {
  id: string;
  data: Payload;
}

/** The part of the package that the benchmark uses. */
interface PgBoss extends EventEmitter {
  start: () => Promise<unknown>;
  createQueue: (name: string, options: object) => Promise<void>;
  send: (name: string, data: Payload | undefined) => Promise<unknown>;
  insert: (name: string, jobs: Pick<Job, "data">[]) => Promise<unknown>;
  fetch: (name: string, options: object) => Promise<Job[]>;
  complete: (name: string, ids: string[]) => Promise<unknown>;
  work: (name: string, options: object, handler: (jobs: Job[]) => Promise<void>) => Promise<unknown>;
  getDb: () => { executeSql: (sql: string) => Promise<{ rows: { count: string }[] }> };
}

/** More than the default of 10, so that more commits share an fsync. */
const poolSize = 32;

export async function connectPgBoss(options: ClientOptions): Promise<QueueClient> {
  const { addresses, workers, batchSize, isIdle, onClaimed, onCompleted } = options;
  const { PgBoss } = requirePackage("pg-boss") as { PgBoss: new (options: object) => PgBoss };
  const boss = new PgBoss({ connectionString: addresses[0], max: poolSize, useListenNotify: isIdle, schedule: false });
  await boss.on("error", crash).start();
  // NOTIFY serializes commits, so only the idle queue uses it.
  const name = isIdle ? `${queueName}-idle` : queueName;
  await boss.createQueue(name, { notify: isIdle });
  const handle = async (jobs: Job[]): Promise<void> => {
    for (const { data } of jobs) onClaimed(data);
    await boss.complete(
      name,
      jobs.map(({ id }) => id),
    );
    for (const { data } of jobs) onCompleted(data);
  };
  // After an empty fetch, a worker waits for the next submission. It has neither a polling delay nor wasted queries.
  let nextSubmission = Promise.withResolvers<undefined>();
  const poll = async (): Promise<never> => {
    for (;;) {
      const { promise } = nextSubmission;
      const jobs = await boss.fetch(name, { batchSize });
      await (jobs.length > 0 ? handle(jobs) : promise);
    }
  };
  // Only `work` is woken by NOTIFY. Under load it would be slower than `fetch`, because it sleeps after a partial batch.
  if (isIdle) await boss.work(name, { localConcurrency: workers }, handle);
  else for (let worker = 0; worker < workers; worker += 1) poll().catch(crash);
  return {
    submit: async (payloads) => {
      const jobs = payloads.map((data) => ({ data }));
      await (batchSize === 1 ? boss.send(name, payloads[0]) : boss.insert(name, jobs));
      nextSubmission.resolve(undefined);
      nextSubmission = Promise.withResolvers();
    },
    countCompleted: async () => {
      const { rows } = await boss.getDb().executeSql("SELECT count(*) FROM pgboss.job WHERE state = 'completed'");
      return Number(rows[0]?.count);
    },
  };
}

/** BullMQ on Redis. By default it keeps completed jobs. */
import type { EventEmitter } from "node:events";
import { requirePackage } from "./packages.ts";
import { type ClientOptions, crash, type Payload, type QueueClient, queueName } from "./queue-client.ts";

interface Job {
  data: Payload;
}

/** The part of the package that the benchmark uses. */
interface BullMq {
  Queue: new (
    name: string,
    options: object,
  ) => {
    add: (name: string, data: Payload | undefined) => Promise<unknown>;
    addBulk: (jobs: (Job & { name: string })[]) => Promise<unknown>;
    getCompletedCount: () => Promise<number>;
  };
  Worker: new (name: string, processor: (job: Job) => Promise<void>, options: object) => EventEmitter;
}

export function connectBullMq({ addresses, workers, batchSize, onClaimed, onCompleted }: ClientOptions): QueueClient {
  const { Queue, Worker } = requirePackage("bullmq") as BullMq;
  const { hostname, port } = new URL(addresses[0] ?? "");
  const connection = { host: hostname, port: Number(port), enableAutoPipelining: true };
  const queue = new Queue(queueName, { connection });
  const processJob = ({ data }: Job): Promise<void> => {
    onClaimed(data);
    return Promise.resolve();
  };
  // BullMQ cannot claim in batches, so it gets the concurrency to hold as many tasks as the other queues' workers.
  // One Worker is faster than many, each with its own connections.
  new Worker(queueName, processJob, { connection, concurrency: workers * batchSize })
    .on("completed", ({ data }: Job) => {
      onCompleted(data);
    })
    .on("error", crash);
  return {
    submit: (payloads) =>
      batchSize === 1
        ? queue.add(queueName, payloads[0])
        : queue.addBulk(payloads.map((data) => ({ name: queueName, data }))),
    countCompleted: () => queue.getCompletedCount(),
  };
}

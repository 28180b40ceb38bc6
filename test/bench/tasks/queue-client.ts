/** What the load generator needs from a task queue. */

export interface Payload {
  sequence: number;
  text: string;
}

export interface ClientOptions {
  addresses: readonly string[];
  workers: number;
  /** Tasks per submission and per claim. */
  batchSize: number;
  /** Whether a completion also claims the next tasks. Only the Coordinator has the choice. */
  isChained: boolean;
  /** Whether the queue is usually empty, so that a worker must be woken. */
  isIdle: boolean;
  onClaimed: (payload: Payload) => void;
  /** Called after the server has acknowledged the completion. */
  onCompleted: (payload: Payload) => void;
}

/** Its workers run until the process exits. Any failure ends the process. */
export interface QueueClient {
  submit: (payloads: readonly Payload[]) => Promise<unknown>;
  /** Returns the number of tasks that the server has completed. */
  countCompleted: () => Promise<number>;
}

export const queueName = "bench";

export function crash(error: Error): never {
  throw error;
}

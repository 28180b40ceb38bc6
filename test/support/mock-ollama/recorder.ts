/** Records the requests that a mock model server received, and their outcomes. */
import type { IncomingHttpHeaders } from "node:http";

export interface ReceivedRequest {
  method: string;
  /** Includes the query. */
  path: string;
  headers: IncomingHttpHeaders;
  /** The parsed JSON, the raw string if it is not JSON, or undefined if there is no body. */
  body: unknown;
}

/** Counts since startup. All except `requests` and `paths` count only inference requests. */
export interface Counts {
  requests: number;
  /** By path, without queries. */
  paths: Record<string, number>;
  generating: number;
  /** Completed responses. */
  answered: number;
  /** Injected faults. */
  errors: number;
  hung: number;
  dropped: number;
  /** The client disconnected before the end. */
  cancelled: number;
  /** Current and peak number of concurrent requests. */
  active: number;
  mostActive: number;
}

function emptyCounts(): Counts {
  return {
    requests: 0,
    paths: {},
    generating: 0,
    answered: 0,
    errors: 0,
    hung: 0,
    dropped: 0,
    cancelled: 0,
    active: 0,
    mostActive: 0,
  };
}

export class Recorder {
  readonly counts = emptyCounts();
  readonly received: ReceivedRequest[] = [];
  readonly #waiting = new Set<() => void>();

  /** @param keep number of recent requests to keep */
  recordRequest(request: ReceivedRequest, keep: number): void {
    const { counts, received } = this;
    const [path = ""] = request.path.split("?");
    counts.requests += 1;
    counts.paths[path] = (counts.paths[path] ?? 0) + 1;
    if (keep > 0) received.push(request);
    if (received.length > keep) received.splice(0, received.length - keep);
    this.#notify();
  }

  began(): void {
    this.counts.generating += 1;
    this.counts.active += 1;
    this.counts.mostActive = Math.max(this.counts.mostActive, this.counts.active);
    this.#notify();
  }

  /** Records a hang. The request stays active until it ends. */
  hung(): void {
    this.counts.hung += 1;
    this.#notify();
  }

  ended(outcome: "answered" | "errors" | "dropped" | "cancelled"): void {
    this.counts.active -= 1;
    this.counts[outcome] += 1;
    this.#notify();
  }

  /** Returns the JSON bodies of the recorded requests, oldest first. */
  bodies(): Record<string, unknown>[] {
    return this.received
      .map(({ body }) => body)
      .filter((body): body is Record<string, unknown> => typeof body === "object" && body !== null);
  }

  /** Waits until the counts satisfy the condition. The timeout is in ms. */
  async waitFor(what: string, condition: (counts: Counts) => boolean, timeout = 20_000): Promise<void> {
    if (condition(this.counts)) return;
    await new Promise<void>((resolve, reject) => {
      const check = (): void => {
        if (!condition(this.counts)) return;
        this.#waiting.delete(check);
        clearTimeout(timer);
        resolve();
      };
      const timer = setTimeout(() => {
        this.#waiting.delete(check);
        reject(new Error(`not within ${timeout / 1000} s: ${what}; ${JSON.stringify(this.counts)}`));
      }, timeout);
      this.#waiting.add(check);
    });
  }

  #notify(): void {
    for (const check of this.#waiting) check();
  }
}

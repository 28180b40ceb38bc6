/** What a mock model server got, and what became of it. */
import type { IncomingHttpHeaders } from "node:http";

/** A request as it came. */
export interface Received {
  method: string;
  /** With its query. */
  path: string;
  headers: IncomingHttpHeaders;
  /** Parsed; the text itself where it is no JSON, and undefined where there is none. */
  body: unknown;
}

/** Numbers since the start. All but `requests` and `paths` are of requests for answers of a model. */
export interface Counts {
  requests: number;
  /** By path, without queries. */
  paths: Record<string, number>;
  generating: number;
  /** Answered whole. */
  answered: number;
  /** Faults that happened. */
  errors: number;
  hung: number;
  dropped: number;
  /** The client went away before the end. */
  cancelled: number;
  /** Being worked on now, and at most at the same time. */
  active: number;
  mostActive: number;
}

function noCounts(): Counts {
  return {
    ...{ requests: 0, paths: {}, generating: 0, answered: 0, errors: 0, hung: 0, dropped: 0, cancelled: 0 },
    ...{ active: 0, mostActive: 0 },
  };
}

export class Recorder {
  readonly counts = noCounts();
  readonly received: Received[] = [];
  readonly #waiting = new Set<() => void>();

  /** @param keep how many of the latest are kept */
  came(request: Received, keep: number): void {
    const { counts, received } = this;
    const [path = ""] = request.path.split("?");
    counts.requests += 1;
    counts.paths[path] = (counts.paths[path] ?? 0) + 1;
    if (keep > 0) received.push(request);
    if (received.length > keep) received.splice(0, received.length - keep);
    this.#tell();
  }

  began(): void {
    this.counts.generating += 1;
    this.counts.active += 1;
    this.counts.mostActive = Math.max(this.counts.mostActive, this.counts.active);
    this.#tell();
  }

  /** A fault happens; the request goes on being active until it ends. */
  hung(): void {
    this.counts.hung += 1;
    this.#tell();
  }

  ended(how: "answered" | "errors" | "dropped" | "cancelled"): void {
    this.counts.active -= 1;
    this.counts[how] += 1;
    this.#tell();
  }

  /** Bodies of the requests for answers of a model, the oldest first. */
  bodies(): Record<string, unknown>[] {
    return this.received
      .map(({ body }) => body)
      .filter((body): body is Record<string, unknown> => typeof body === "object" && body !== null);
  }

  /** Resolves as soon as the numbers are so; the time limit (ms) is for what never comes. */
  async reached(what: string, wanted: (counts: Counts) => boolean, limit = 20_000): Promise<void> {
    if (wanted(this.counts)) return;
    await new Promise<void>((resolve, reject) => {
      const look = (): void => {
        if (!wanted(this.counts)) return;
        this.#waiting.delete(look);
        clearTimeout(timer);
        resolve();
      };
      const timer = setTimeout(() => {
        this.#waiting.delete(look);
        reject(new Error(`not within ${limit / 1000} s: ${what}; ${JSON.stringify(this.counts)}`));
      }, limit);
      this.#waiting.add(look);
    });
  }

  #tell(): void {
    for (const look of this.#waiting) look();
  }
}

/** Clients that continuously request streams and record the result of each request. */

export interface RequestResult {
  /** HTTP status; 0 if there was no response. */
  status: number;
  /**
   * - `whole`: ended with its final record.
   * - `error-record`: started, then ended with the API's error record.
   * - `refused`: rejected before it started, with a status and an error in the API's format.
   * - `broken`: none of these, which must never happen.
   */
  how: "whole" | "error-record" | "refused" | "broken";
  /** Whether its first record arrived. */
  began: boolean;
  /** Start and end time, from performance.now(). */
  asked: number;
  ended: number;
  detail: string;
}

const endpoints = [
  { path: "/api/generate", body: (text: string) => ({ prompt: text }), last: /"done":true/, error: /^\{"error":"/m },
  { path: "/api/chat", body: chat, last: /"done":true/, error: /^\{"error":"/m },
  {
    path: "/v1/chat/completions",
    body: (text: string) => ({ ...chat(text), stream: true }),
    last: /^data: \[DONE\]$/m,
    error: /^data: \{"error":\{/m,
  },
] as const;

function chat(text: string): { messages: { role: string; content: string }[] } {
  return { messages: [{ role: "user", content: text }] };
}

export class StreamLoad {
  readonly endings: RequestResult[] = [];
  readonly #urls: () => readonly string[];
  readonly #model: string;
  readonly #clients: Promise<void>[];
  #stopped = false;
  #turn = 0;
  #waiting: (() => void)[] = [];

  /** @param urls returns the current URLs of the target nodes */
  constructor({ urls, model, clients }: { urls: () => readonly string[]; model: string; clients: number }) {
    this.#urls = urls;
    this.#model = model;
    this.#clients = Array.from({ length: clients }, () => this.#runClient());
  }

  /** Waits until this many more requests have finished. */
  async waitForMore(count: number): Promise<void> {
    const wanted = this.endings.length + count;
    while (this.endings.length < wanted && !this.#stopped) {
      await new Promise<void>((resolve) => {
        this.#waiting.push(resolve);
      });
    }
  }

  /** Stops after the in-flight requests have finished. */
  async stop(): Promise<RequestResult[]> {
    this.#stopped = true;
    await Promise.all(this.#clients);
    return this.endings;
  }

  async #runClient(): Promise<void> {
    while (!this.#stopped) {
      const urls = this.#urls();
      const turn = (this.#turn += 1);
      const url = urls[turn % urls.length];
      if (url === undefined) throw new Error("there is no node to ask");
      this.endings.push(await this.#send(url, turn));
      for (const resolve of this.#waiting.splice(0)) resolve();
    }
  }

  async #send(url: string, turn: number): Promise<RequestResult> {
    const endpoint = endpoints[turn % endpoints.length] ?? endpoints[0];
    const result: RequestResult = {
      status: 0,
      how: "broken",
      began: false,
      asked: performance.now(),
      ended: 0,
      detail: "",
    };
    let text = "";
    try {
      const response = await fetch(`${url}${endpoint.path}`, {
        method: "POST",
        headers: { "content-type": "application/json" },
        body: JSON.stringify({ model: this.#model, ...endpoint.body(`question ${turn}: the node is up`) }),
        signal: AbortSignal.timeout(120_000),
      });
      result.status = response.status;
      const decoder = new TextDecoder();
      for await (const part of response.body ?? []) {
        result.began ||= response.ok;
        text += decoder.decode(part as Uint8Array, { stream: true });
      }
      if (!response.ok) result.how = text.includes('"error"') ? "refused" : "broken";
      else if (endpoint.last.test(text)) result.how = "whole";
      else if (endpoint.error.test(text)) result.how = "error-record";
    } catch (error) {
      result.detail = error instanceof Error ? `${error.message} ${String(error.cause)}` : String(error);
    }
    result.ended = performance.now();
    if (result.how !== "whole") result.detail += ` ${endpoint.path} ${result.status} ${text.slice(-300)}`;
    return result;
  }
}

/** Summarizes the results in one line. */
export function tally(endings: readonly RequestResult[]): string {
  const count = (how: RequestResult["how"]): number => endings.filter((result) => result.how === how).length;
  return `${endings.length} requests: ${count("whole")} whole, ${count("error-record")} ended with an error record after they had begun, ${count("refused")} refused before, ${count("broken")} broken off without a word`;
}

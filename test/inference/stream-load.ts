/** Clients that continuously request streams and record the result of each request. */

export interface Ending {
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

const questions = [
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
  readonly endings: Ending[] = [];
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
    this.#clients = Array.from({ length: clients }, () => this.#client());
  }

  /** Waits until this many more requests have finished. */
  async more(count: number): Promise<void> {
    const wanted = this.endings.length + count;
    while (this.endings.length < wanted && !this.#stopped) {
      await new Promise<void>((resolve) => {
        this.#waiting.push(resolve);
      });
    }
  }

  /** Stops after the in-flight requests have finished. */
  async stop(): Promise<Ending[]> {
    this.#stopped = true;
    await Promise.all(this.#clients);
    return this.endings;
  }

  async #client(): Promise<void> {
    while (!this.#stopped) {
      const urls = this.#urls();
      const turn = (this.#turn += 1);
      const url = urls[turn % urls.length];
      if (url === undefined) throw new Error("there is no node to ask");
      this.endings.push(await this.#ask(url, turn));
      for (const told of this.#waiting.splice(0)) told();
    }
  }

  async #ask(url: string, turn: number): Promise<Ending> {
    const question = questions[turn % questions.length] ?? questions[0];
    const ending: Ending = { status: 0, how: "broken", began: false, asked: performance.now(), ended: 0, detail: "" };
    let text = "";
    try {
      const answer = await fetch(`${url}${question.path}`, {
        method: "POST",
        headers: { "content-type": "application/json" },
        body: JSON.stringify({ model: this.#model, ...question.body(`question ${turn}: the node is up`) }),
        signal: AbortSignal.timeout(120_000),
      });
      ending.status = answer.status;
      const decoder = new TextDecoder();
      for await (const part of answer.body ?? []) {
        ending.began ||= answer.ok;
        text += decoder.decode(part as Uint8Array, { stream: true });
      }
      if (!answer.ok) ending.how = text.includes('"error"') ? "refused" : "broken";
      else if (question.last.test(text)) ending.how = "whole";
      else if (question.error.test(text)) ending.how = "error-record";
    } catch (error) {
      ending.detail = error instanceof Error ? `${error.message} ${String(error.cause)}` : String(error);
    }
    ending.ended = performance.now();
    if (ending.how !== "whole") ending.detail += ` ${question.path} ${ending.status} ${text.slice(-300)}`;
    return ending;
  }
}

/** Summarizes the results in one line. */
export function tally(endings: readonly Ending[]): string {
  const count = (how: Ending["how"]): number => endings.filter((ending) => ending.how === how).length;
  return `${endings.length} requests: ${count("whole")} whole, ${count("error-record")} ended with an error record after they had begun, ${count("refused")} refused before, ${count("broken")} broken off without a word`;
}

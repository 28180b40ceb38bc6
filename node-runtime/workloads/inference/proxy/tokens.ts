/** Counts a request's tokens as its response passes through, and charges them to the key's quota incrementally. */
import type { Quotas } from "../../../http/access/quotas.ts";
import type { ModelRequest } from "./request.ts";

export interface TokenCount {
  input: number;
  output: number;
}

/** Ollama's counts come last, after a possibly long context. OpenAI's `usage` is the last object before [DONE]. */
const tailBytes = 512;
const newline = 10;
/** The usual rule of thumb, for prompts that no model server has counted. */
const bytesPerToken = 4;

type MeteredRequest = Pick<ModelRequest, "style" | "stream" | "quota" | "textBytes">;

export class TokenMeter {
  readonly #request: MeteredRequest;
  readonly #quotas: Pick<Quotas, "spend" | "hasLeft">;
  readonly #tail: Buffer[] = [];
  #bytes = 0;
  #newlines = 0;
  #charged = 0;

  constructor(request: MeteredRequest, quotas: Pick<Quotas, "spend" | "hasLeft">) {
    this.#request = request;
    this.#quotas = quotas;
  }

  push(chunk: Buffer): void {
    if (this.#request.stream) {
      for (let at = chunk.indexOf(newline); at !== -1; at = chunk.indexOf(newline, at + 1)) this.#newlines += 1;
    }
    const tail = this.#tail;
    tail.push(chunk);
    this.#bytes += chunk.length;
    for (let first = tail[0]; first !== undefined && this.#bytes - first.length >= tailBytes; first = tail[0]) {
      tail.shift();
      this.#bytes -= first.length;
    }
  }

  /** Charges the tokens that a stream has used so far. @returns whether the stream may continue */
  charge(): boolean {
    const { quota } = this.#request;
    if (quota === undefined || !this.#spendUpTo(this.#streamedTokens)) return true;
    const left = this.#quotas.hasLeft(quota);
    if (typeof left === "boolean") return left;
    // A store lookup is in progress. The next check has its result.
    left.catch(() => undefined);
    return true;
  }

  /**
   * Charges the remaining tokens, using the backend's counts or else an estimate. @param complete whether the response is
   * complete; counts anywhere but at its end may be model output
   */
  close(complete: boolean): TokenCount {
    const tokens = (complete ? this.#reported() : undefined) ?? {
      input: Math.ceil(this.#request.textBytes() / bytesPerToken),
      output: this.#streamedTokens,
    };
    this.#spendUpTo(tokens.input + tokens.output);
    return tokens;
  }

  /** Each stream record is one token, except for the final record. */
  get #streamedTokens(): number {
    const records = Math.floor(this.#newlines / this.#request.style.linesPerToken);
    const last = this.#tail.at(-1);
    return last !== undefined && this.#request.style.endsStream(last) === true ? Math.max(0, records - 1) : records;
  }

  /** @returns whether any tokens were charged */
  #spendUpTo(tokens: number): boolean {
    const { quota } = this.#request;
    if (quota === undefined || tokens <= this.#charged) return false;
    this.#quotas.spend(quota, tokens - this.#charged);
    this.#charged = tokens;
    return true;
  }

  #reported(): TokenCount | undefined {
    const [only] = this.#tail;
    const kept = this.#tail.length === 1 && only !== undefined ? only : Buffer.concat(this.#tail, this.#bytes);
    const end = kept.toString("latin1", Math.max(0, kept.length - tailBytes));
    const { counts } = this.#request.style;
    const input = lastNumber(end, counts.input);
    const output = lastNumber(end, counts.output);
    return input === undefined && output === undefined ? undefined : { input: input ?? 0, output: output ?? 0 };
  }
}

/** Uses the last occurrence, because `/v1/completions` has zeros in all earlier records. */
function lastNumber(text: string, name: string): number | undefined {
  const index = text.lastIndexOf(name);
  const number = index === -1 ? NaN : Number.parseInt(text.slice(index + name.length, index + name.length + 15), 10);
  return number >= 0 ? number : undefined;
}

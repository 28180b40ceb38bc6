/** Counts a request's tokens as its response passes through, and charges them to the key's quota incrementally. */
import type { Quotas } from "../../../http/access/quotas.ts";
import type { ModelRequest } from "./request.ts";
import type { JsonObject } from "./stream-state.ts";
import { UsageScanner } from "./usage-scanner.ts";

export interface TokenCount {
  input: number;
  output: number;
}

/** The usual rule of thumb, for text that no model server has counted. */
const bytesPerToken = 4;
/** The assumed speed of a model whose output the gateway does not see. */
const tokensPerSecond = 20;

type MeteredRequest = Pick<ModelRequest, "quota" | "promptBytes" | "outputLimit" | "choices">;

export class TokenMeter {
  readonly #request: MeteredRequest;
  readonly #quotas: Pick<Quotas, "spend" | "hasLeft">;
  readonly #scanner = new UsageScanner();
  #charged = 0;

  constructor(request: MeteredRequest, quotas: Pick<Quotas, "spend" | "hasLeft">) {
    this.#request = request;
    this.#quotas = quotas;
  }

  /** Counts a part of a response that is not a stream. */
  push(chunk: Buffer): void {
    this.#scanner.push(chunk);
  }

  /** Counts a parsed record of a stream. */
  addRecord(record: JsonObject): void {
    this.#scanner.addRecord(record);
  }

  /**
   * Charges a token for each record that a stream has sent so far.
   * @returns whether the stream may continue
   */
  charge(): boolean {
    const { quota, outputLimit } = this.#request;
    return quota === undefined || !this.#spendUpTo(Math.min(this.#scanner.records, outputLimit())) || this.hasLeft();
  }

  /** Returns false only if this node knows that the quota is exhausted. */
  hasLeft(): boolean {
    const { quota } = this.#request;
    const left = quota === undefined || this.#quotas.hasLeft(quota);
    if (typeof left === "boolean") return left;
    // A store lookup is in progress. The next check has its result.
    left.catch(() => undefined);
    return true;
  }

  /**
   * Charges the remaining tokens: the backend's counts, or else an estimate above 0.
   * @param complete whether the response is complete; an incomplete one may have preliminary counts
   * @param silentMilliseconds how long the backend has worked since it last sent anything
   */
  close(complete: boolean, silentMilliseconds: number): TokenCount {
    const { input, output, textBytes } = this.#scanner;
    // Ollama reports zeros, or nothing, if it ends a response at its repeat limit.
    const isReported = complete && (output > 0 || (input > 0 && textBytes === 0));
    // llama.cpp counts only the first of several completions.
    const isExact = isReported && this.#request.choices === 1;
    const tokens = isExact ? { input, output } : this.#estimate(complete, isReported ? 0 : silentMilliseconds);
    this.#spendUpTo(tokens.input + tokens.output);
    return tokens;
  }

  /** Never returns less than the reported counts. */
  #estimate(complete: boolean, silentMilliseconds: number): TokenCount {
    const { input, output, records, textBytes } = this.#scanner;
    const { promptBytes, outputLimit } = this.#request;
    // The final record carries no token.
    const seen = Math.max(complete ? records - 1 : records, Math.ceil(textBytes / bytesPerToken));
    const unseen = Math.floor((silentMilliseconds * tokensPerSecond) / 1000);
    // A complete response shows all the text that was generated, but not the work for an image or a model load.
    const generated = complete ? Math.max(seen, unseen) : seen + unseen;
    return {
      input: Math.max(1, input, Math.ceil(promptBytes() / bytesPerToken)),
      output: Math.max(output, Math.min(generated, outputLimit())),
    };
  }

  /** @returns whether any tokens were charged */
  #spendUpTo(tokens: number): boolean {
    const { quota } = this.#request;
    if (quota === undefined || tokens <= this.#charged) return false;
    this.#quotas.spend(quota, tokens - this.#charged);
    this.#charged = tokens;
    return true;
  }
}

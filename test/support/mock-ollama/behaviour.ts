/** The behaviour of a mock model server: its models, its speed and its faults. */
import { Random } from "../random.ts";
import type { ProfileName } from "./profiles.ts";

export interface MockModel {
  /** Includes the tag. */
  name: string;
  /** 64 hex digits. Default: derived from the name. */
  digest?: string;
  /** In bytes. Default: 1,000,000. */
  size?: number;
}

/** A fault to inject. The first fault in the list that matches a request is applied. */
export interface Fault {
  /** `error`: responds with {@link status}. `hang`: sends nothing more until released. `drop`: destroys the connection. */
  kind: "error" | "hang" | "drop";
  /** For `error`. Default: 500. */
  status?: number;
  /** For `error`. Default: a message that no client should ever see. */
  message?: string;
  /**
   * For `hang` and `drop`: tokens to write first. With the default of 0, the fault occurs before the headers.
   * For `error`: if set, a server with a profile reports the error in its stream, after this many tokens.
   */
  afterTokens?: number;
  /** Fraction of requests affected, from 0 to 1. The seed determines which. Default: all. */
  share?: number;
  /** Number of requests affected. Default: unlimited. */
  next?: number;
  /** Whether it also affects health checks and model queries. Default: only inference requests. */
  everything?: boolean;
}

export interface MockBehaviour {
  /** The OpenAI-compatible server to imitate, which lacks the routes under `/api`. Default: Ollama. */
  profile?: ProfileName | undefined;
  version: string;
  models: readonly MockModel[];
  /** Names of the models in memory. */
  loaded: readonly string[];
  /** The fraction of each loaded model that is in GPU memory, from 0 to 1. */
  gpuShare: number;
  firstTokenMilliseconds: number;
  /** Rate after the first token. 0 sends all tokens immediately. */
  tokensPerSecond: number;
  /** Tokens per response, unless the request asks for fewer (num_predict, max_tokens). */
  tokens: number;
  /** The token count reported for a prompt. */
  promptTokens: number;
  /** Whether each streamed token contains its write time: `@<nanoseconds on the host's monotonic clock>`. */
  stamps: boolean;
  faults: readonly Fault[];
  /** Seed for faults that have a `share`. */
  seed: number;
  /** Number of recent requests whose bodies are kept. */
  keep: number;
}

export const defaultBehaviour: MockBehaviour = {
  version: "0.24.0",
  models: [{ name: "tiny:latest" }],
  loaded: [],
  gpuShare: 1,
  firstTokenMilliseconds: 0,
  tokensPerSecond: 0,
  tokens: 8,
  promptTokens: 5,
  stamps: false,
  faults: [],
  seed: 1,
  keep: 1_000,
};

/** The mock's default error message, which lets tests detect leaks. */
export const secretMessage =
  "an error was encountered while running the model: llama runner at /root/.ollama/models has failed";

/** Chooses the fault of each request. */
export class FaultChooser {
  readonly #faults: readonly Fault[];
  readonly #remaining: number[];
  readonly #random: Random;

  constructor({ faults, seed }: Pick<MockBehaviour, "faults" | "seed">) {
    this.#faults = faults;
    this.#remaining = faults.map(({ next }) => next ?? Number.POSITIVE_INFINITY);
    this.#random = new Random(seed);
  }

  /** @param generates whether it is an inference request */
  choose(generates: boolean): Fault | undefined {
    for (const [index, fault] of this.#faults.entries()) {
      const remaining = this.#remaining[index] ?? 0;
      if (remaining <= 0 || !(generates || fault.everything === true)) continue;
      if (fault.share !== undefined && this.#random.number() >= fault.share) continue;
      this.#remaining[index] = remaining - 1;
      return fault;
    }
    return undefined;
  }
}

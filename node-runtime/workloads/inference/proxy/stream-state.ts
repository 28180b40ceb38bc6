/** Interprets the parsed records of a stream: whether it is complete, has failed, or only reports usage. */
import { isMap } from "@quorumkit/schema";
import type { StreamRecord } from "./records.ts";

export type JsonObject = Readonly<Record<string, unknown>>;

export type RecordTest = (record: StreamRecord, value: JsonObject) => boolean;

export class StreamState {
  readonly #isLast: RecordTest;
  #ended = false;
  /** Whether each of the choices so far has finished, by index. */
  readonly #choices = new Map<unknown, boolean>();

  constructor(isLast: RecordTest) {
    this.#isLast = isLast;
  }

  /** Whether the stream may end here. Some servers omit `[DONE]`, so it is enough that all choices have finished. */
  get isComplete(): boolean {
    return this.#ended || (this.#choices.size > 0 && [...this.#choices.values()].every(Boolean));
  }

  add(record: StreamRecord, value: JsonObject): void {
    this.#ended ||= this.#isLast(record, value);
    const { choices } = value;
    if (!Array.isArray(choices)) return;
    for (const choice of choices as unknown[]) {
      if (!isMap(choice)) continue;
      const { index = 0, finish_reason: reason } = choice;
      if (this.#choices.get(index) !== true) this.#choices.set(index, Boolean(reason));
    }
  }
}

/** Servers name an event in its `event` field, in its data, or in both. */
export function hasType({ event }: StreamRecord, { type }: JsonObject, wanted: string): boolean {
  return event === wanted || type === wanted;
}

export function isError(record: StreamRecord, value: JsonObject): boolean {
  const isUnnamedError = Boolean(value["error"]) || value["object"] === "error";
  return isUnnamedError || hasType(record, value, "error") || hasType(record, value, "response.failed");
}

/** Ollama's `/v1/completions` adds this to every record. */
const usageOfZeros = ',"usage":{"prompt_tokens":0,"completion_tokens":0,"total_tokens":0}';

/** Returns the text of an OpenAI record as it would be without `include_usage`. */
export function withoutUsage({ text }: StreamRecord, { usage, choices }: JsonObject): string {
  if (!isMap(usage)) return text;
  const hasOutput = Array.isArray(choices) && !choices.every(isEmptyChoice);
  return hasOutput ? text.replace(usageOfZeros, "") : "";
}

/** LiteLLM's usage record has such a choice. */
function isEmptyChoice(choice: unknown): boolean {
  if (!isMap(choice) || Boolean(choice["finish_reason"])) return false;
  const { delta } = choice;
  return isMap(delta) && Object.values(delta).every((part) => part === null);
}

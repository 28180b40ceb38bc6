/**
 * Splits a stream into records: server-sent events, or lines. Only complete records are passed on, so the gateway can add
 * its own between them. All strings are Latin-1, which keeps every byte and does not change the structure of JSON.
 */
import { createParser, type EventSourceParser } from "eventsource-parser";

export type Framing = "events" | "lines";

export interface StreamRecord {
  /** As the backend sent it, including the separator. */
  text: string;
  /** The type of a named event. */
  event: string | undefined;
  /** Undefined for comments and blank lines. */
  data: string | undefined;
}

const separators: Readonly<Record<Framing, RegExp>> = { events: /(?:\n|\r\n|\r(?!\n)){2}/g, lines: /\n/g };

export class RecordReader {
  readonly #separator: RegExp;
  readonly #parser: EventSourceParser | undefined;
  #pending = "";
  /** The last character of `pending`, at which a separator may start. Reading it from there would copy the whole string. */
  #last = "";
  #record: StreamRecord = { text: "", event: undefined, data: undefined };

  constructor(framing: Framing) {
    this.#separator = separators[framing];
    if (framing === "lines") return;
    this.#parser = createParser({
      onEvent: ({ event, data }) => {
        this.#record.event = event;
        this.#record.data = data;
      },
      // Older versions of llama.cpp's server report errors in a field that the standard lacks.
      onError: ({ field, value }) => {
        if (field === "error") Object.assign(this.#record, { event: "error", data: value });
      },
    });
  }

  /** Size of the incomplete record. */
  get pendingBytes(): number {
    return this.#pending.length;
  }

  /** @returns the records that the chunk completes */
  push(chunk: Buffer): StreamRecord[] {
    const separator = this.#separator;
    const text = this.#last + chunk.toString("latin1");
    const records: StreamRecord[] = [];
    let start = this.#last.length;
    separator.lastIndex = 0;
    while (separator.test(text)) {
      const end = separator.lastIndex;
      records.push(this.#parse(this.#pending + text.slice(start, end)));
      this.#pending = "";
      start = end;
    }
    this.#pending += text.slice(start);
    this.#last = this.#pending === "" ? "" : text.slice(-1);
    return records;
  }

  /** Returns the rest of the stream as a record, although it lacks its separator. */
  flush(): StreamRecord {
    const record = this.#parse(this.#pending);
    this.#parser?.feed("\n\n");
    return record;
  }

  #parse(text: string): StreamRecord {
    const isLine = this.#parser === undefined && text.trim() !== "";
    this.#record = { text, event: undefined, data: isLine ? text : undefined };
    this.#parser?.feed(text);
    return this.#record;
  }
}

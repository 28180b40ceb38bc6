/**
 * Separates a script's output from what the login prints around it, for example in `.bashrc`. The host prints a marker before
 * and after the script, on both of its streams.
 */
import { randomUUID } from "node:crypto";
import { shellQuote } from "@quorumkit/schema";

const id = randomUUID();
const marker = `<${id}>`;

/** The command does not contain the marker, because a login may echo it. It has no backslash, which fish would interpret. */
const printMarker = `printf "<%s>" ${id}`;
const wrapper = `${printMarker}; ${printMarker} >&2; sh -c "$1"; code=$?; ${printMarker}; ${printMarker} >&2; exit $code`;

/** Returns a command that runs the script between the markers. */
export function frameScript(script: string): string {
  return `sh -c ${shellQuote(wrapper)} sh ${shellQuote(script)}`;
}

/** Reads one stream of that command. */
export class FrameReader {
  readonly #onOutput: (text: string) => void;
  #markers = 0;
  /** The end of the previous chunk, if it may be the start of a marker. */
  #partial = "";
  #outside = "";

  /** @param onOutput receives the script's own output as it arrives */
  constructor(onOutput: (text: string) => void) {
    this.#onOutput = onOutput;
  }

  /** Whether the script has run to its end, and all of its output has arrived. */
  get isComplete(): boolean {
    return this.#markers === 2;
  }

  /** What the login, sudo and ssh have printed. */
  get outside(): string {
    return this.#outside + this.#partial;
  }

  push(chunk: string): void {
    const text = this.#partial + chunk;
    const start = text.lastIndexOf("<");
    const tail = start === -1 ? "" : text.slice(start);
    this.#partial = tail !== marker && marker.startsWith(tail) ? tail : "";
    const parts = text.slice(0, text.length - this.#partial.length).split(marker);
    for (const [index, part] of parts.entries()) {
      if (index > 0) this.#markers += 1;
      if (this.#markers !== 1) this.#outside += part;
      else if (part !== "") this.#onOutput(part);
    }
  }
}

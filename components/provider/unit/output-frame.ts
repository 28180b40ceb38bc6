/**
 * Isolates a script from the login that starts it: its shell, its environment, and what a profile such as `.bashrc` prints or
 * reads. The host prints a marker before the script, and the exit code between two markers after it, on both of its streams.
 */
import { randomUUID } from "node:crypto";

const id = randomUUID();
const marker = `<${id}>`;

/** Precedes the script's input. A profile that reads lines gets the empty ones. */
export const inputPreamble = `${"\n".repeat(32)}${id}\n`;

/** The command does not contain the marker, because a login may echo it. */
const printMarker = `printf "<%s>" ${id}`;

/** One line without backslashes, single quotes and exclamation marks, so that every shell passes it on unchanged. */
const wrapper = [
  `line=; until [ "$line" = ${id} ]; do read -r line || { echo standard input was consumed >&2; exit 1; }; done`,
  `cd /; umask 022; ${printMarker}; ${printMarker} >&2`,
  'code=0; env -i LC_ALL=C "PATH=$PATH:/usr/sbin:/usr/bin:/sbin:/bin" sh -c "$(printf %b "$1")" || code=$?',
  // A profile's trap can change the exit code of the login.
  `end=$(${printMarker})$code$(${printMarker}); printf %s "$end"; printf %s "$end" >&2`,
].join("; ");

/** Returns a command that runs the script between the markers. It means the same to sh, fish and csh. */
export function frameScript(script: string): string {
  const toOctal = (character: string): string => `\\0${character.charCodeAt(0).toString(8).padStart(3, "0")}`;
  return `sh -c '${wrapper}' sh '${script.replaceAll(/['\\!\n]/g, toOctal)}'`;
}

/** Reads one stream of that command. */
export class FrameReader {
  readonly #onOutput: (text: string) => void;
  #markers = 0;
  /** The end of the previous chunk, if it may be the start of a marker. */
  #partial = "";
  #outside = "";
  #trailer = "";

  /** @param onOutput receives the script's own output as it arrives */
  constructor(onOutput: (text: string) => void) {
    this.#onOutput = onOutput;
  }

  /** The script's exit code, once it has run to its end and all of its output has arrived. */
  get exitCode(): number | undefined {
    return this.#markers === 3 ? Number(this.#trailer) : undefined;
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
      if (this.#markers === 2) this.#trailer += part;
      else if (this.#markers !== 1) this.#outside += part;
      else if (part !== "") this.#onOutput(part);
    }
  }
}

/** Full-screen output on the terminal's alternate screen. The previous contents are restored on exit. */
import { emitKeypressEvents } from "node:readline";
import { stripVTControlCharacters, styleText } from "node:util";

const enter = "\u001b[?1049h\u001b[?25l";
const leave = "\u001b[?25h\u001b[?1049l";
const home = "\u001b[H";
const clearLine = "\u001b[K";
const clearBelow = "\u001b[J";

export class Screen {
  readonly #onEnd: () => void;
  #render: ((size: { columns: number; rows: number }) => readonly string[]) | undefined;
  #closed = false;

  /** @param onEnd called on `q`, Escape and Ctrl-C */
  constructor(onEnd: () => void) {
    this.#onEnd = onEnd;
    process.stdout.write(enter);
    process.stdout.on("resize", this.#draw);
    if (process.stdin.isTTY) {
      emitKeypressEvents(process.stdin);
      process.stdin.setRawMode(true);
      process.stdin.on("keypress", this.#onKey);
      process.stdin.resume();
    }
    // Restores the cursor even if the process exits with an exception.
    process.once("exit", this.#leave);
  }

  /** Renders now and on every resize. */
  show(render: (size: { columns: number; rows: number }) => readonly string[]): void {
    this.#render = render;
    this.#draw();
  }

  close(): void {
    process.stdout.off("resize", this.#draw);
    process.off("exit", this.#leave);
    if (process.stdin.isTTY) {
      process.stdin.off("keypress", this.#onKey);
      process.stdin.setRawMode(false);
      process.stdin.pause();
    }
    this.#leave();
  }

  readonly #draw = (): void => {
    const { columns, rows } = process.stdout;
    if (this.#closed || this.#render === undefined) return;
    const lines = this.#render({ columns, rows }).slice(0, rows);
    process.stdout.write(`${home}${lines.join(`${clearLine}\r\n`)}${clearLine}${clearBelow}`);
  };

  readonly #leave = (): void => {
    if (this.#closed) return;
    this.#closed = true;
    process.stdout.write(leave);
  };

  readonly #onKey = (_text: string | undefined, key: { name?: string; ctrl?: boolean }): void => {
    if (key.name === "q" || key.name === "escape" || (key.ctrl === true && key.name === "c")) this.#onEnd();
  };
}

export type Colour = Parameters<typeof styleText>[0];

/** `45s`, `12m`, `3h`, `8d`. */
export function formatShortAge(seconds: number): string {
  if (seconds < 120) return `${Math.round(seconds)}s`;
  if (seconds < 7_200) return `${Math.round(seconds / 60)}m`;
  if (seconds < 172_800) return `${Math.round(seconds / 3_600)}h`;
  return `${Math.round(seconds / 86_400)}d`;
}

export type Paint = (colour: Colour, text: string) => string;

export function createPainter(colours: boolean): Paint {
  return colours ? (colour, text) => styleText(colour, text, { stream: process.stdout }) : (_colour, text) => text;
}

/** Returns the display width of a string. */
export function width(text: string): number {
  return stripVTControlCharacters(text).length;
}

export function wrap(sentence: string, columns: number, indent: number): string[] {
  const lines: string[] = [];
  let line = "";
  for (const word of stripVTControlCharacters(sentence).split(/\s+/)) {
    if (line !== "" && line.length + 1 + word.length > columns - indent - 2) {
      lines.push(line);
      line = word;
    } else line = line === "" ? word : `${line} ${word}`;
  }
  return [...lines, line].map((text) => " ".repeat(indent) + text);
}

/** Truncates a line to the width and preserves its colours. */
export function truncate(line: string, columns: number): string {
  if (width(line) <= columns) return line;
  let shown = 0;
  let result = "";
  // eslint-disable-next-line no-control-regex -- the escape sequences of colours take no room
  for (const part of line.split(/(\u001b\[[0-9;]*m)/)) {
    if (part.startsWith("\u001b")) result += part;
    else {
      const available = Math.max(0, columns - 1 - shown);
      result += shown < columns ? (part.length > available ? `${part.slice(0, available)}…` : part) : "";
      shown += part.length > available ? columns : part.length;
    }
  }
  return result;
}

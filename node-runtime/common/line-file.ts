/** An append-only file of lines that tolerates a temporarily full disk. */
import { closeSync, fstatSync, openSync, writeSync } from "node:fs";

export class LineFile {
  readonly #file: number;
  /** Whether the last line was truncated because the disk was full. */
  #truncated = false;
  #size: number;

  /**
   * Opens or creates the file.
   * @throws the system error on failure
   */
  constructor(path: string, mode: number) {
    this.#file = openSync(path, "a", mode);
    this.#size = fstatSync(this.#file).size;
  }

  get size(): number {
    return this.#size;
  }

  /**
   * @param line including its newline
   * @throws if the line could not be written completely
   */
  append(line: string): void {
    const bytes = Buffer.from(this.#truncated ? `\n${line}` : line);
    const written = writeSync(this.#file, bytes);
    this.#size += written;
    this.#truncated = written < bytes.length;
    if (this.#truncated) throw new Error("not enough disk space to write a complete line");
  }

  close(): void {
    closeSync(this.#file);
  }
}

/** After a reload, nginx's old workers run until their last stream ends. This bounds their number, and so their memory. */
import { readFileSync } from "node:fs";

const maxOldWorkers = 24;

function readWrittenBytes(pid: number): number {
  try {
    return Number(/^wchar: (\d+)/m.exec(readFileSync(`/proc/${pid}/io`, "utf8"))?.[1] ?? 0);
  } catch {
    return 0;
  }
}

export class OldWorkers {
  /** The bytes that each worker had written at the previous reload, oldest worker first. */
  readonly #written = new Map<number, number>();
  readonly #current = new Set<number>();

  /**
   * Follows nginx's error log.
   * @returns the workers to terminate: those that have sent the least since the previous reload
   */
  observe(message: string): number[] {
    const [, started, exited] = /^(?:start worker process (\d+)$|worker process (\d+) exited)/.exec(message) ?? [];
    if (started !== undefined) this.#current.add(Number(started));
    if (exited !== undefined) for (const workers of [this.#current, this.#written]) workers.delete(Number(exited));
    if (message !== "start worker processes") return [];

    const old = Array.from(this.#written, ([pid, before]) => ({ pid, sent: readWrittenBytes(pid) - before }));
    for (const pid of [...this.#written.keys(), ...this.#current]) this.#written.set(pid, readWrittenBytes(pid));
    this.#current.clear();
    const surplus = Math.max(0, old.length - maxOldWorkers);
    return old
      .sort((left, right) => left.sent - right.sent)
      .slice(0, surplus)
      .map(({ pid }) => pid);
  }
}

import { setImmediate } from "node:timers/promises";

const sliceMilliseconds = 1;

/** Interrupts long work in the index's thread, so that waiting searches run in between. */
export class TimeSlice {
  #end = performance.now() + sliceMilliseconds;

  get isOver(): boolean {
    return performance.now() >= this.#end;
  }

  async yield(): Promise<void> {
    await setImmediate();
    this.#end = performance.now() + sliceMilliseconds;
  }
}

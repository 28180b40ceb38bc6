/** Rejects uploads that are too large or cannot be stored, as early as their size is known. */
import { formatSize } from "../../common/format-size.ts";
import { ApiProblem } from "../../http/problem.ts";
import type { ArtifactContext } from "./context.ts";
import { diskFull } from "./problems.ts";

/** Disk space for a body that is still arriving. */
export interface Reservation extends Disposable {
  /** The part that is not on disk yet. */
  bytes: number;
}

export class Admission {
  readonly #deps: ArtifactContext;
  readonly #reservations = new Set<Reservation>();

  constructor(deps: ArtifactContext) {
    this.#deps = deps;
  }

  /** @throws ApiProblem */
  checkSize(size: number): void {
    const { maxBlobSize } = this.#deps.settings();
    if (size <= maxBlobSize) return;
    this.#deps.metrics.rejected.size.inc();
    const limit = `${formatSize(maxBlobSize)} (artifacts.max_artifact_size)`;
    throw new ApiProblem("body-too-large", `the content is larger than ${limit}`);
  }

  /**
   * Checks only this node's disk, and only if every member gets a copy. Each member also checks each block.
   * @throws ApiProblem
   */
  async reserve(bytes: number): Promise<Reservation> {
    const { directory, topology, storageGuard } = this.#deps;
    await storageGuard.beforeWrite();
    if (directory !== undefined && topology.factor >= topology.members.length) {
      const { free } = await directory.measure();
      const reserved = [...this.#reservations].reduce((sum, other) => sum + Math.max(0, other.bytes), 0);
      if (reserved + Math.max(bytes, 1) > free) throw diskFull();
    }
    const reservation: Reservation = { bytes, [Symbol.dispose]: () => void this.#reservations.delete(reservation) };
    this.#reservations.add(reservation);
    return reservation;
  }
}

/** The node's lifecycle state, which the probes and the request hooks read. */
import type { DataReport } from "@quorumkit/schema/internal/node-api/node.ts";

/** `starting` -> `ready` -> `draining` -> `stopped`; `removed` once the node is no longer a cluster member. */
type Phase = "starting" | "ready" | "removed" | "draining" | "stopped";

export class NodeState {
  /** The latest finding of the data guard. */
  data: DataReport | undefined;

  #phase: Phase = "starting";
  #step = "config";
  #waiting: readonly string[] = [];
  #removalReason = "";
  #engineFailure: string | undefined;

  #stopAnnouncedUntil = 0;

  /**
   * Records that the node will be stopped soon.
   * @param until expiry of the announcement, in ms since the epoch
   */
  announceStop(until: number): void {
    this.#stopAnnouncedUntil = until;
  }

  /**
   * Whether a stop announcement is in effect.
   * @param now in ms since the epoch
   */
  stopAnnounced(now: number): boolean {
    return now < this.#stopAnnouncedUntil;
  }

  get phase(): Phase {
    return this.#phase;
  }

  /** Whether the node serves requests. A draining node still does, although it reports not ready. */
  get serving(): boolean {
    return this.#phase === "ready" || this.#phase === "draining";
  }

  /** Whether startup has completed, regardless of the current phase. */
  get started(): boolean {
    return this.#phase !== "starting";
  }

  /** Why the node is not ready. Empty if it is ready. */
  get reasons(): readonly string[] {
    switch (this.#phase) {
      case "starting":
        return this.#waiting.length > 0 ? this.#waiting : [`starting: ${this.#step}`];
      case "ready":
        return [];
      case "removed":
        return [this.#removalReason];
      case "draining":
        return ["draining: the node is about to stop"];
      case "stopped":
        return ["stopped"];
    }
  }

  /** Whether startup is only waiting for other members, and this node has no fault. */
  get waitingForMembers(): boolean {
    return this.#phase === "starting" && this.#waiting.length > 0;
  }

  /** Why the engine process exited, including its exit code. Undefined while it runs. */
  get engineFailure(): string | undefined {
    return this.#engineFailure;
  }

  /** Records that the engine process exited, or with undefined that it has recovered. */
  engineFailed(reason: string | undefined): void {
    this.#engineFailure = reason;
  }

  starting(step: string): void {
    this.#step = step;
    this.#waiting = [];
  }

  /** Records which members startup is waiting for, one sentence each. An empty list means that it continues. */
  waiting(reasons: readonly string[]): void {
    this.#waiting = reasons;
  }

  ready(): void {
    if (this.#phase === "starting") this.#phase = "ready";
  }

  /** Records that the node left or was removed from its cluster. It then serves only probes until it stops. */
  leave(reason: string): void {
    this.#removalReason = reason;
    if (this.#phase !== "stopped" && this.#phase !== "draining") this.#phase = "removed";
  }

  draining(): void {
    if (this.#phase !== "stopped") this.#phase = "draining";
  }

  stopped(): void {
    this.#phase = "stopped";
  }
}

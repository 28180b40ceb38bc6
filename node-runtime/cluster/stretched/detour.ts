/**
 * Handles a partial partition, in which the local member has lost a leader that other members still reach. The store is then
 * routed through one of them, like a gateway's. Requests that may have arrived are never resent, so no write is applied
 * twice.
 */
import type { MemberView } from "../../store/etcd/monitor.ts";
import type { Member } from "../membership/members.ts";
import type { RollCall } from "../membership/roll-call.ts";

/** Long enough that an ordinary election does not trigger rerouting. */
export const leaderlessMilliseconds = 5_000;

interface DetourOptions {
  /** Returns the local member's view, or undefined while it is unresponsive. */
  readonly own: () => Pick<MemberView, "leaderId" | "memberId"> | undefined;
  readonly rollCall: () => Promise<RollCall>;
  /** Routes the store to a member, or to the local one if undefined. */
  readonly use: (member: Member | undefined) => void;
  /** Monotonic clock, in milliseconds. */
  readonly elapsed: () => number;
}

export class Detour {
  readonly #options: DetourOptions;
  #leaderlessSince: number | undefined;
  #through: Member | undefined;

  constructor(options: DetourOptions) {
    this.#options = options;
  }

  async look(): Promise<void> {
    const member = await this.#wanted();
    if (member?.id === this.#through?.id) return;
    this.#through = member;
    this.#options.use(member);
  }

  async #wanted(): Promise<Member | undefined> {
    const { own, rollCall, elapsed } = this.#options;
    const view = own();
    if (view?.leaderId !== null) {
      this.#leaderlessSince = undefined;
      return undefined;
    }
    this.#leaderlessSince ??= elapsed();
    if (elapsed() - this.#leaderlessSince < leaderlessMilliseconds) return undefined;
    const usable = (await rollCall()).reports
      .filter(({ member, healthy }) => healthy && !member.learner && member.id !== view.memberId)
      .sort((one, other) => (one.roundTripMilliseconds ?? 0) - (other.roundTripMilliseconds ?? 0))
      .map(({ member }) => member);
    return usable.find(({ id }) => id === this.#through?.id) ?? usable[0];
  }
}

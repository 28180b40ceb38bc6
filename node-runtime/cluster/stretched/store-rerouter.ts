/**
 * Handles a partial partition, in which the local member has lost a leader that other members still reach. The store is then
 * routed through one of them, like a gateway's. Requests that may have arrived are never resent, so no write is applied
 * twice.
 */
import type { MemberView } from "../../store/etcd/monitor.ts";
import type { Member } from "../membership/members.ts";
import type { MemberStatusPoll } from "../membership/member-status-poll.ts";

/** Long enough that an ordinary election does not trigger rerouting. */
export const leaderlessMilliseconds = 5_000;

interface StoreRerouterOptions {
  /** Returns the local member's view, or undefined while it is unresponsive. */
  readonly getLocalView: () => Pick<MemberView, "leaderId" | "memberId"> | undefined;
  readonly pollMembers: () => Promise<MemberStatusPoll>;
  /** Routes the store to a member, or to the local one if undefined. */
  readonly routeTo: (member: Member | undefined) => void;
  /** Monotonic clock, in milliseconds. */
  readonly elapsed: () => number;
}

export class StoreRerouter {
  readonly #options: StoreRerouterOptions;
  #leaderlessSince: number | undefined;
  #currentTarget: Member | undefined;

  constructor(options: StoreRerouterOptions) {
    this.#options = options;
  }

  async check(): Promise<void> {
    const member = await this.#chooseTarget();
    if (member?.id === this.#currentTarget?.id) return;
    this.#currentTarget = member;
    this.#options.routeTo(member);
  }

  async #chooseTarget(): Promise<Member | undefined> {
    const { getLocalView, pollMembers, elapsed } = this.#options;
    const view = getLocalView();
    if (view?.leaderId !== null) {
      this.#leaderlessSince = undefined;
      return undefined;
    }
    this.#leaderlessSince ??= elapsed();
    if (elapsed() - this.#leaderlessSince < leaderlessMilliseconds) return undefined;
    const usable = (await pollMembers()).reports
      .filter(({ member, healthy }) => healthy && !member.learner && member.id !== view.memberId)
      .sort((one, other) => (one.roundTripMilliseconds ?? 0) - (other.roundTripMilliseconds ?? 0))
      .map(({ member }) => member);
    return usable.find(({ id }) => id === this.#currentTarget?.id) ?? usable[0];
  }
}

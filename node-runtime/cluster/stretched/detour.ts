/**
 * Half a link: the own member has lost a leader that others still have. The store then goes through one of those, as that
 * of a gateway does. It sends nothing again that may have arrived, so no write is done twice.
 */
import type { MemberView } from "../../store/etcd/monitor.ts";
import type { Member } from "../membership/members.ts";
import type { RollCall } from "../membership/roll-call.ts";

/** An election is no reason to go elsewhere. */
export const leaderlessMilliseconds = 5_000;

interface DetourOptions {
  /** What the own member says; undefined while it doesn't answer. */
  readonly own: () => Pick<MemberView, "leaderId" | "memberId"> | undefined;
  readonly rollCall: () => Promise<RollCall>;
  /** Leads the store to a member; undefined: to the own one. */
  readonly use: (member: Member | undefined) => void;
  /** Milliseconds of a clock that is never set back. */
  readonly elapsed: () => number;
}

export class Detour {
  readonly #options: DetourOptions;
  #leaderlessSince: number | undefined;
  #through: Member | undefined;

  constructor(options: DetourOptions) {
    this.#options = options;
  }

  /** One look. */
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

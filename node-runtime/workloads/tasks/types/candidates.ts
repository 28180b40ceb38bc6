/**
 * Finds the pending tasks that may be claimed now, given the pause, concurrency limit and rate limit of their types.
 *
 * The limits are exact across nodes. Only a claim raises the number of running tasks, and each claim of a limited type writes
 * the type's gate key. A claim that guards this key therefore commits only if no other one has since the count was taken.
 */
import type { Entry } from "../../../store/store.ts";
import type { Guard, SharedWrite } from "../committer.ts";
import type { TaskContext } from "../context.ts";
import { followUpRead } from "../follow-up-reads.ts";
import { gatePrefix, getTaskIdFromKey, queueOrder, queuePrefix, typeQueuePrefix } from "../layout.ts";
import { hasLimit, type TypePolicy } from "./type-policies.ts";

const candidatesPerQueue = 64;

/** After a lost race, a node prefers its own share of the tasks for this long. */
const contentionMilliseconds = 1_000;

/** As many claims as fit in one transaction. Those in a second one would find the gate changed. */
const maxLimitedClaims = 20;

/** Maximum number of types whose queues are read at once for a claim of any type. */
const typesPerStep = 128;

const countsRetryMilliseconds = 200;

/** What the claims of one type need in one round. */
interface Gate {
  readonly type: string;
  readonly policy: TypePolicy;
  /** How many tasks may be claimed. */
  readonly available: number;
  readonly guards: readonly Guard[];
  readonly shared?: SharedWrite;
}

export interface Candidate {
  readonly id: string;
  /** Sorts in claim order across queues. */
  readonly order: string;
  /** Of its queue key. */
  readonly revision: number;
  readonly gate: Gate;
}

/** The value of a gate key. */
interface RateWindow {
  readonly start: number;
  readonly claims: number;
}

/** The state of one round, so that all its queues share one allowance for each type. */
interface Round {
  readonly gates: Map<string, Promise<Gate>>;
  readonly admitted: Map<Gate, Set<string>>;
  readonly share: Share | undefined;
}

/** This node's position among the nodes. */
interface Share {
  readonly index: number;
  readonly count: number;
}

export class CandidateReader {
  readonly #deps: TaskContext;
  readonly #wake: (type: string) => void;
  /** Types at their concurrency limit. */
  readonly #saturated = new Set<string>();
  /** For types at their rate limit. */
  readonly #timers = new Map<string, NodeJS.Timeout>();
  #rotation = 0;
  #lostAt = Number.NEGATIVE_INFINITY;

  /** @param wake called when a type that was at a limit may have capacity again */
  constructor(deps: TaskContext, wake: (type: string) => void) {
    this.#deps = deps;
    this.#wake = wake;
    deps.counts.on("freed", (type) => {
      if (this.#saturated.delete(type)) wake(type);
    });
  }

  close(): void {
    for (const timer of this.#timers.values()) clearTimeout(timer);
  }

  /** Call it if another node has claimed a candidate first. */
  reportConflict(): void {
    this.#lostAt = performance.now();
  }

  /** Returns the first claimable tasks of each queue that has any. */
  async read(queues: ReadonlySet<string>): Promise<Map<string, readonly Candidate[]>> {
    const round: Round = { gates: new Map(), admitted: new Map(), share: this.#getShare() };
    const limit = candidatesPerQueue * Math.min(round.share?.count ?? 1, 4);
    const heads = await Promise.all(
      [...queues].map(async (prefix) => {
        const { entries, more } = await this.#deps.store.range({ prefix, limit });
        const candidates = await this.#admit(entries, round, prefix === queuePrefix);
        // Tasks that cannot be claimed may hide those of other types.
        const isBlocked = prefix === queuePrefix && more && candidates.length < entries.length;
        return [prefix, (isBlocked ? await this.#readEachType(round, entries) : undefined) ?? candidates] as const;
      }),
    );
    return new Map(heads.filter(([, candidates]) => candidates.length > 0));
  }

  #getShare(): Share | undefined {
    if (performance.now() - this.#lostAt > contentionMilliseconds) return undefined;
    const { cluster, nodeId } = this.#deps;
    const ids = cluster.nodes().flatMap((node) => (node.isReachable ? [node.nodeId] : []));
    return ids.length > 1 ? { index: ids.sort().indexOf(nodeId), count: ids.length } : undefined;
  }

  async #admit(entries: readonly Entry[], round: Round, forAnyType: boolean): Promise<Candidate[]> {
    const types = [...new Set(entries.map(({ value }) => value))];
    const gates = await Promise.all(types.map((type) => this.#getGate(type, round)));
    return entries.flatMap(({ key, value, modRevision }) => {
      const gate = gates[types.indexOf(value)];
      if (gate === undefined || (forAnyType && gate.policy.queue?.isDeadLetterQueue)) return [];
      const id = getTaskIdFromKey(key);
      return reserve(round, gate, id) ? [{ id, order: getOrder(key, gate, round), revision: modRevision, gate }] : [];
    });
  }

  /**
   * Merges the queues of the types. If there are very many, they take turns, so priorities apply only within a step.
   * @returns undefined if the types are not known yet
   */
  async #readEachType(round: Round, [head]: readonly Entry[]): Promise<Candidate[] | undefined> {
    const { counts, store } = this.#deps;
    const current = await counts.peek("pending");
    if (current === undefined) {
      this.#wakeAfter(head?.value ?? "", countsRetryMilliseconds);
      return undefined;
    }
    const types = [...current].flatMap(([type, { pending }]) => (pending > 0 ? [type] : []));
    this.#rotation = (this.#rotation + typesPerStep) % Math.max(types.length, 1);
    types.push(...types.splice(0, this.#rotation));
    const limit = types.length > 8 ? 4 : candidatesPerQueue;
    for (let first = 0; first < types.length; first += typesPerStep) {
      const heads = await Promise.all(
        types.slice(first, first + typesPerStep).map(async (type) => {
          const { entries, more } = await store.range({ prefix: typeQueuePrefix(type), limit, ...followUpRead });
          const candidates = await this.#admit(entries, round, true);
          return {
            candidates,
            end:
              more && candidates.length === limit
                ? candidates
                    .map(({ order }) => order)
                    .sort()
                    .at(-1)
                : undefined,
          };
        }),
      );
      // Beyond the end of a truncated head, better tasks may be unread.
      const [end] = heads.flatMap((each) => each.end ?? []).sort();
      const found = heads
        .flatMap(({ candidates }) => candidates)
        .filter(({ order }) => end === undefined || order <= end);
      if (found.length > 0) return found.sort((a, b) => (a.order < b.order ? -1 : 1)).slice(0, candidatesPerQueue);
    }
    return [];
  }

  #getGate(type: string, { gates }: Round): Promise<Gate> {
    const gate = gates.get(type) ?? this.#readGate(type);
    gates.set(type, gate);
    return gate;
  }

  async #readGate(type: string): Promise<Gate> {
    const { policies, store, now } = this.#deps;
    const { policy, guard } = await policies.read(type, followUpRead);
    if (policy.paused || !hasLimit(policy))
      return { type, policy, available: policy.paused ? 0 : Infinity, guards: [guard] };
    const key = gatePrefix + type;
    const entry = await store.get(key, followUpRead);
    const free = await this.#countFree(type, policy);
    const window = getWindow(entry === null ? undefined : (JSON.parse(entry.value) as RateWindow), policy, now());
    const { limit, period } = policy.rateLimit ?? { limit: Infinity, period: 0 };
    if (window.claims >= limit) this.#wakeAfter(type, window.start + period - now());
    return {
      type,
      policy,
      available: Math.min(free, limit - window.claims, maxLimitedClaims),
      guards: [guard, { key, target: "modRevision", revision: entry?.modRevision ?? 0 }],
      shared: { key, encode: (claims) => JSON.stringify({ ...window, claims: window.claims + claims }) },
    };
  }

  async #countFree(type: string, { concurrency }: TypePolicy): Promise<number> {
    if (concurrency === undefined) return Infinity;
    // Set first, so that a task that ends during the read still causes another round.
    this.#saturated.add(type);
    const counts = await this.#deps.counts.peek("running");
    if (counts === undefined) this.#wakeAfter(type, countsRetryMilliseconds);
    const free = counts === undefined ? 0 : concurrency - (counts.get(type)?.running ?? 0);
    if (free > 0) this.#saturated.delete(type);
    return free;
  }

  #wakeAfter(type: string, delay: number): void {
    clearTimeout(this.#timers.get(type));
    const wake = (): void => {
      this.#timers.delete(type);
      this.#wake(type);
    };
    this.#timers.set(type, setTimeout(wake, Math.max(delay, 1)).unref());
  }
}

/**
 * Nodes that all take the oldest tasks lose most of their transactions to each other. While that happens, each one takes
 * its own share of the head first. Priorities still apply.
 */
function getOrder(key: string, gate: Gate, { share }: Round): string {
  const order = queueOrder(key);
  if (share === undefined) return order;
  const isOwn = gate.shared !== undefined || Number.parseInt(key.slice(-6), 16) % share.count === share.index;
  return order.replace("/", isOwn ? "/0" : "/1");
}

function reserve({ admitted }: Round, gate: Gate, id: string): boolean {
  if (gate.available === Infinity) return true;
  const ids = admitted.get(gate) ?? new Set();
  admitted.set(gate, ids);
  if (ids.size < gate.available) ids.add(id);
  return ids.has(id);
}

/** A window starts with the first claim after the previous one. One far in the future is from a clock that was set back. */
function getWindow(stored: RateWindow | undefined, { rateLimit }: TypePolicy, now: number): RateWindow {
  // This window has long ended if a limit is set later.
  if (rateLimit === undefined) return { start: 0, claims: 0 };
  const { period } = rateLimit;
  const isOpen = stored !== undefined && now < stored.start + period && now > stored.start - period - 5_000;
  return isOpen ? stored : { start: now, claims: 0 };
}

/** The running tasks and the rate windows, from which the owner decides how many tasks of a type may be claimed. */
import { pagesWithPrefix } from "../../../store/pages.ts";
import type { Entry, Store } from "../../../store/store.ts";
import { claimPrefix, duePrefix, gatePrefix, getTaskIdFromKey, policyPrefix } from "../layout.ts";
import { decodeClaim, type KeyChange } from "../task-codec.ts";
import { decodePolicy, type TypePolicy } from "../types/type-policy.ts";

interface RunningTask {
  readonly type: string;
  readonly expiresAt: number;
}

/** The value of a gate key. */
interface RateWindow {
  readonly start: number;
  readonly claims: number;
}

const noPolicy: TypePolicy = {};

export class ClaimLimits {
  readonly #policies = new Map<string, TypePolicy>();
  readonly #windows = new Map<string, RateWindow>();
  readonly #running = new Map<string, RunningTask>();
  readonly #runningByType = new Map<string, number>();

  static async load(store: Store): Promise<ClaimLimits> {
    const limits = new ClaimLimits();
    // In format 2, only the index of a claim has the type.
    const types = new Map<string, string>();
    const readClaims = async (): Promise<void> => {
      await scan(store, duePrefix("expiry"), (key, { value }) => types.set(getTaskIdFromKey(key), value));
      await scan(store, claimPrefix, (id, entry) => {
        const { type = types.get(id) ?? "", expiresAt } = decodeClaim(entry);
        limits.setRunning(id, { type, expiresAt });
      });
    };
    await Promise.all([
      readClaims(),
      scan(store, policyPrefix, (type, entry) => limits.#policies.set(type, decodePolicy(entry))),
      scan(store, gatePrefix, (type, { value }) => limits.#windows.set(type, JSON.parse(value) as RateWindow)),
    ]);
    return limits;
  }

  get policies(): ReadonlyMap<string, TypePolicy> {
    return this.#policies;
  }

  isRunning(id: string): boolean {
    return this.#running.has(id);
  }

  getNextExpiry(): number {
    let next = Infinity;
    for (const { expiresAt } of this.#running.values()) next = Math.min(next, expiresAt);
    return next;
  }

  /** Returns the IDs of tasks whose claims have expired. */
  listExpired(now: number, limit: number): string[] {
    const ids: string[] = [];
    for (const [id, { expiresAt }] of this.#running) if (expiresAt <= now && ids.push(id) === limit) break;
    return ids;
  }

  /** @param task undefined if it no longer runs */
  setRunning(id: string, task: RunningTask | undefined): void {
    const before = this.#running.get(id);
    if (before !== undefined) this.#addRunning(before.type, -1);
    if (task === undefined) this.#running.delete(id);
    else {
      this.#running.set(id, task);
      this.#addRunning(task.type, 1);
    }
  }

  getPolicy(type: string): TypePolicy {
    return this.#policies.get(type) ?? noPolicy;
  }

  /** @returns the writes that store it. An empty policy is deleted. */
  setPolicy(type: string, policy: TypePolicy): KeyChange[] {
    const key = policyPrefix + type;
    const value = JSON.stringify(policy);
    if (value === "{}") this.#policies.delete(type);
    else this.#policies.set(type, policy);
    const changes: KeyChange[] = [value === "{}" ? { operation: "delete", key } : { operation: "put", key, value }];
    if (policy.rateLimit === undefined && this.#windows.delete(type))
      changes.push({ operation: "delete", key: gatePrefix + type });
    return changes;
  }

  /** Returns how many tasks may be claimed, and when the rate limit allows more. */
  getAllowance(type: string, now: number): { tasks: number; renewsAt?: number } {
    const { paused, concurrency = Infinity, rateLimit } = this.getPolicy(type);
    const free = paused ? 0 : concurrency - (this.#runningByType.get(type) ?? 0);
    if (rateLimit === undefined) return { tasks: free };
    const { start, claims } = this.#getWindow(type, rateLimit.period, now);
    return { tasks: Math.min(free, rateLimit.limit - claims), renewsAt: start + rateLimit.period };
  }

  /** @returns the write that stores the rate window, if the type has one */
  countClaim(type: string, now: number): KeyChange[] {
    const { rateLimit } = this.getPolicy(type);
    if (rateLimit === undefined) return [];
    const { start, claims } = this.#getWindow(type, rateLimit.period, now);
    const window = { start, claims: claims + 1 };
    this.#windows.set(type, window);
    return [{ operation: "put", key: gatePrefix + type, value: JSON.stringify(window) }];
  }

  /** A window starts with the first claim after the previous one. One far in the future is from a clock that was set back. */
  #getWindow(type: string, period: number, now: number): RateWindow {
    const stored = this.#windows.get(type);
    const isOpen = stored !== undefined && now < stored.start + period && now > stored.start - period - 5_000;
    return isOpen ? stored : { start: now, claims: 0 };
  }

  #addRunning(type: string, amount: 1 | -1): void {
    const count = (this.#runningByType.get(type) ?? 0) + amount;
    if (count === 0) this.#runningByType.delete(type);
    else this.#runningByType.set(type, count);
  }
}

/** @param visit gets the key without the prefix */
async function scan(store: Store, prefix: string, visit: (name: string, entry: Entry) => unknown): Promise<void> {
  for await (const { entries } of pagesWithPrefix(store, prefix))
    for (const entry of entries) visit(entry.key.slice(prefix.length), entry);
}

/** Plans where the replicas of shards belong. Weaviate copies them. Pure. */

export interface ShardReplicas {
  readonly className: string;
  readonly shard: string;
  /** Instance names. */
  readonly replicas: readonly string[];
}

export interface PlacementState {
  readonly shards: readonly ShardReplicas[];
  /** The instances that should hold replicas. One that is down keeps its replicas until its member is removed or replaced. */
  readonly active: readonly string[];
  /** The instances in Weaviate's cluster. One that has been removed from it never returns. */
  readonly existing: ReadonlySet<string>;
  readonly ready: ReadonlySet<string>;
  /** The instances whose replicas may lack documents. */
  readonly behind: ReadonlySet<string>;
  readonly replicationFactor: number;
}

export type Step = Omit<ShardReplicas, "replicas"> &
  (
    | { readonly type: "COPY" | "MOVE"; readonly source: string; readonly target: string }
    | { readonly type: "REMOVE"; readonly source: string }
    /** An empty replica of a shard that has lost all of its replicas. */
    | { readonly type: "CREATE"; readonly target: string }
  );

export interface Plan {
  /** At most one per shard. Repairs come before balancing. */
  readonly steps: readonly Step[];
  /** The shards that need a step, but lack a ready source or target. */
  readonly blocked: readonly ShardReplicas[];
}

/** One instance's part of a collection. */
export interface Share {
  readonly className: string;
  /** The shards of which it has a replica that serves reads. */
  readonly held: readonly string[];
  /** The part of the shards that have too few replicas, and none on this instance. */
  readonly awaitedFraction: number;
  readonly isReceiving: boolean;
  readonly hasLostShards: boolean;
}

/**
 * A replica that is down still counts, so that its member can be replaced.
 * @param shards of one collection, with only the complete replicas of existing instances
 */
export function describeShare(
  name: string,
  shards: readonly ShardReplicas[],
  wanted: number,
): Omit<Share, "className" | "isReceiving"> {
  const awaited = shards.filter(
    ({ replicas }) => replicas.length > 0 && replicas.length < wanted && !replicas.includes(name),
  );
  return {
    held: shards.flatMap(({ shard, replicas }) => (replicas.includes(name) ? shard : [])),
    awaitedFraction: awaited.length / Math.max(1, shards.length),
    hasLostShards: shards.some(({ replicas }) => replicas.length === 0),
  };
}

export function planPlacement({ shards, active, existing, ready, behind, replicationFactor }: PlacementState): Plan {
  const wanted = Math.min(replicationFactor, active.length);
  const isCurrent = (name: string): boolean => ready.has(name) && !behind.has(name);
  const load = new Map(active.map((name) => [name, 0]));
  const loadOf = (name: string): number => load.get(name) ?? 0;
  const addLoad = (name: string, count: number): unknown => load.set(name, loadOf(name) + count);
  const byLoad = (names: readonly string[]): string[] => names.toSorted((left, right) => loadOf(left) - loadOf(right));
  const findTarget = ({ replicas }: ShardReplicas): string | undefined =>
    byLoad(active.filter((name) => ready.has(name) && !replicas.includes(name)))[0];
  for (const { replicas } of shards) for (const name of replicas) addLoad(name, 1);

  const steps: Step[] = [];
  const blocked: ShardReplicas[] = [];
  const add = (step: Step): void => {
    steps.push(step);
    if (step.type !== "REMOVE") addLoad(step.target, 1);
    if (step.type === "MOVE" || step.type === "REMOVE") addLoad(step.source, -1);
  };
  const settled: ShardReplicas[] = [];
  for (const each of shards) {
    const { replicas, ...shard } = each;
    const kept = replicas.filter((name) => active.includes(name));
    const leaving = replicas.filter((name) => !active.includes(name));
    if (kept.length < wanted) {
      const sources = [...leaving, ...kept].filter((name) => ready.has(name));
      const source = sources.find(isCurrent) ?? sources[0];
      const target = findTarget(each);
      // Writes are applied in order, so one write to a lost shard would block all collections.
      const isLost = !replicas.some((name) => existing.has(name));
      if (isLost && target !== undefined) add({ ...shard, type: "CREATE", target });
      else if (source === undefined || target === undefined) blocked.push(each);
      else add({ ...shard, type: leaving.includes(source) ? "MOVE" : "COPY", source, target });
    } else if (replicas.length > wanted) {
      const source = leaving[0] ?? kept.find((name) => !ready.has(name)) ?? byLoad(kept).at(-1) ?? "";
      const remaining = replicas.filter((name) => name !== source);
      // The remaining replicas must have everything that the removed one has.
      const isSafe = ready.has(source) ? remaining.every((name) => isCurrent(name) || leaving.includes(name)) : true;
      if (isSafe && remaining.some(isCurrent)) add({ ...shard, type: "REMOVE", source });
      else blocked.push(each);
    } else settled.push(each);
  }
  if (steps.length > 0 || !active.every((name) => ready.has(name))) return { steps, blocked };
  for (const each of settled) {
    const { replicas, ...shard } = each;
    const source = byLoad(replicas).at(-1);
    const target = findTarget(each);
    if (source !== undefined && target !== undefined && loadOf(source) - loadOf(target) > 1)
      add({ ...shard, type: "MOVE", source, target });
  }
  return { steps, blocked };
}

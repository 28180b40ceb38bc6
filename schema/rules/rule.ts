/** Cross-field rules, which zod cannot express per field. Each rule has a counterexample that violates only that rule. */

/** A violation of a rule. Paths are dotted camelCase names, for example `faultTolerance.selfHealing.enablePredictive`. */
export interface Violation {
  /** The field to change. */
  path: string;
  /** Describes the problem. */
  message: string;
  /** Briefly describes the expected value. */
  want: string;
}

/** Returns the violation if `violated` is true, and otherwise none. */
export function violationIf(violated: boolean, violation: Violation): Violation[] {
  return violated ? [violation] : [];
}

/** Checks each item of the list at `path`. `check` also gets the preceding items, and returns paths relative to its item. */
export function checkEach<Item>(
  path: string,
  items: readonly Item[],
  check: (item: Item, earlier: readonly Item[]) => Violation | Violation[] | false,
): Violation[] {
  return items.flatMap((item, index) =>
    [check(item, items.slice(0, index)) || []]
      .flat()
      .map((violation) => ({ ...violation, path: `${path}.${index}.${violation.path}` })),
  );
}

/** Rejects the items of the list at `path` whose `key` repeats that of an earlier one. `describe` gets the quoted name. */
export function checkUnique<Key extends string>(
  path: string,
  items: readonly Record<Key, string>[],
  key: Key,
  describe = (name: string): string => `the name ${name} is used twice`,
): Violation[] {
  return checkEach(path, items, (item, earlier) => {
    const isDuplicate = earlier.some((other) => other[key] === item[key]);
    return isDuplicate && { path: key, message: describe(JSON.stringify(item[key])), want: "a unique name" };
  });
}

/** A rule over the fields of `Value`. It may apply to both the cluster spec and the node config. */
export interface Rule<Value> {
  /** A stable kebab-case ID: `election-timeout-at-least-five-heartbeats`. */
  id: string;
  /** An error rejects the spec. A warning is printed and planning continues. */
  severity: "error" | "warning";
  /** The rule in one sentence, for the reference pages. */
  description: string;
  /** The fields that it reads, as dotted camelCase names. */
  reads: readonly string[];
  /** Returns the violations. They are discarded if the check has read an invalid value. */
  check: (value: Value) => Violation[];
  /** A partial spec in file format (snake_case) that violates only this rule when merged over the smallest valid spec. */
  counterexample: Record<string, unknown>;
}

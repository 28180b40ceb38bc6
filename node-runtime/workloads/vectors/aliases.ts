/** Lists and changes aliases. An alias is a second name of a collection. */
import { ApiProblem } from "../../http/problem.ts";
import type { Compare } from "../../store/store.ts";
import { type Collections, noCollection } from "./collections.ts";
import type { VectorContext } from "./context.ts";
import { aliasesKey, encodeAliases } from "./layout.ts";
import { collectionNotFound, invalidBody, reviseProblem, vectorProblem } from "./problems.ts";
import { allowsName, requireName, requireNoFilter, type Scope } from "./scope.ts";

/** All aliases are one value in the store. */
const maxAliases = 1_000;

/** Each change needs two comparisons in the transaction. */
export const maxChanges = 50;

type AliasMap = ReadonlyMap<string, string>;

interface AliasDeps extends Pick<VectorContext, "store" | "barrier"> {
  readonly collections: Collections;
}

export class Aliases {
  readonly #deps: AliasDeps;

  constructor(deps: AliasDeps) {
    this.#deps = deps;
  }

  async list(scope: Scope): Promise<AliasMap> {
    return selectVisible(scope, (await this.#deps.collections.readAliases()).targets);
  }

  /**
   * Applies all changes or none.
   * @param changes the new collection of each alias, or null to remove it
   * @returns the aliases afterwards
   */
  async change(scope: Scope, changes: ReadonlyMap<string, string | null>): Promise<AliasMap> {
    const { store, barrier, collections } = this.#deps;
    requireNoFilter(scope, "change aliases");
    if (changes.size === 0 || changes.size > maxChanges) {
      throw invalidBody("aliases", `must have 1 to ${maxChanges} changes, got ${changes.size}`);
    }
    for (;;) {
      const { targets, unchanged } = await collections.readAliases();
      const next = new Map(targets);
      const compare = [unchanged];
      for (const [alias, name] of changes) {
        try {
          requireName(scope, alias);
          requireName(scope, alias, targets.get(alias));
          if (name === null) next.delete(alias);
          else compare.push(...(await this.#point(scope, next, alias, name)));
        } catch (error) {
          throw error instanceof ApiProblem ? reviseProblem(error, `body aliases.${alias}: ${error.message}`) : error;
        }
      }
      if (next.size > maxAliases) {
        const detail = `the cluster would have ${next.size} aliases, more than the limit of ${maxAliases}`;
        throw vectorProblem("insufficient-storage", detail, { members: { reason: "aliases" } });
      }
      const { succeeded, revision } = await store.txn({
        compare,
        then: [{ operation: "put", key: aliasesKey, value: encodeAliases(next) }],
      });
      if (!succeeded) continue;
      await barrier.acknowledge(revision);
      return selectVisible(scope, next);
    }
  }

  /** @returns what must still be true at the commit */
  async #point(scope: Scope, aliases: Map<string, string>, alias: string, name: string): Promise<Compare[]> {
    const { collections } = this.#deps;
    const target = await collections.resolve(scope, name);
    if (target === undefined) throw collectionNotFound(name);
    if ((await collections.get(alias)) !== undefined) {
      throw vectorProblem("collection-exists", "a collection has this name");
    }
    aliases.set(alias, target.name);
    return [target.exists, noCollection(alias)];
  }
}

function selectVisible(scope: Scope, aliases: AliasMap): AliasMap {
  return new Map([...aliases].filter((names) => names.every((name) => allowsName(scope, name))));
}

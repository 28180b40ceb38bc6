/** Records the payload indexes that Qdrant's clients create. They have no effect, because every field is indexed. */
import { putCollection } from "./collections.ts";
import { collectionNotFound, invalidBody } from "./problems.ts";
import { hasFilter, type Scope } from "./scope.ts";
import type { WriterDeps } from "./writer.ts";

const maxIndexes = 1_000;

export class PayloadIndexes {
  readonly #deps: WriterDeps;

  constructor(deps: WriterDeps) {
    this.#deps = deps;
  }

  /** @param type null removes the index */
  async set(scope: Scope, name: string, field: string, type: string | null): Promise<void> {
    const { collections, store, barrier } = this.#deps;
    for (;;) {
      const collection = await collections.resolve(scope, name);
      if (collection === undefined) throw collectionNotFound(name);
      // Connectors create indexes when they start, so this must succeed, but a tenant must not change what others see.
      if (hasFilter(scope)) return;
      const indexes = new Map(Object.entries(collection.payloadIndexes ?? {}));
      if ((indexes.get(field) ?? null) === type) return;
      if (type === null) indexes.delete(field);
      else if (indexes.set(field, type).size > maxIndexes)
        throw invalidBody("field_name", `a collection can have at most ${maxIndexes} indexes`);
      const put = putCollection({ ...collection, payloadIndexes: Object.fromEntries(indexes) });
      const { succeeded, revision } = await store.txn({ compare: [collection.exists], then: [put] });
      if (succeeded) return barrier.acknowledge(revision);
    }
  }
}

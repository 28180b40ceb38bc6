import { describe } from "node:test";
import { shareStore, type OpenStore } from "./contract/harness.ts";
import { describeConcurrency } from "./contract/concurrency.ts";
import { describeLeases } from "./contract/leases.ts";
import { describeLimits } from "./contract/limits.ts";
import { describeModel } from "./contract/model.ts";
import { describeRanges } from "./contract/ranges.ts";
import { describeTransactions } from "./contract/transactions.ts";
import { describeWatches } from "./contract/watches.ts";

export type { OpenStore, StoreUnderTest } from "./contract/harness.ts";

/**
 * The contract that every `Store` engine must satisfy. `openEmpty` returns a new, empty store with no other writers, a
 * progress interval of at most 100 ms and a history of at least 1000 revisions.
 */
export function describeStoreContract(name: string, openEmpty: OpenStore): void {
  describe(`store contract: ${name}`, () => {
    const open = shareStore(openEmpty);
    describeTransactions(open);
    describeRanges(open, openEmpty);
    describeLimits(open);
    describeWatches(open);
    describeLeases(open);
    describeConcurrency(open);
    describeModel(open);
  });
}

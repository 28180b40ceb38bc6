import type { Store } from "./store.ts";

/**
 * Returns a view of the store that forwards everything except the overridden methods.
 * @param reservedOperations how many operations the view adds to each transaction
 */
export function forwardingStore(
  store: Store,
  overrides: Partial<Omit<Store, "limits">>,
  reservedOperations = 0,
): Store {
  return {
    // A deferred store knows its limits only once it is open.
    get limits() {
      return { ...store.limits, maximumOperations: store.limits.maximumOperations - reservedOperations };
    },
    get: (key, options) => store.get(key, options),
    range: (options) => store.range(options),
    txn: (request) => store.txn(request),
    watch: (options) => store.watch(options),
    compact: (revision) => store.compact(revision),
    grantLease: (milliseconds) => store.grantLease(milliseconds),
    keepAliveLease: (id) => store.keepAliveLease(id),
    revokeLease: (id) => store.revokeLease(id),
    checksum: () => store.checksum(),
    status: () => store.status(),
    close: () => store.close(),
    ...overrides,
  };
}

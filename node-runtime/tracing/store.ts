/** Adds a span for each store operation of a request. The spans contain no keys or values. */
import { traceCall } from "../common/spans.ts";
import { forwardingStore } from "../store/forwarding-store.ts";
import type { Store } from "../store/store.ts";

export function tracedStore(store: Store, system: "etcd" | "sqlite"): Store {
  const trace = <Result>(operation: string, call: () => Promise<Result>): Promise<Result> => {
    const attributes = { "db.system.name": system, "db.operation.name": operation };
    return traceCall(() => ({ name: `store ${operation}`, kind: "internal", attributes }), call);
  };
  return forwardingStore(store, {
    get: (key, options) => trace("get", () => store.get(key, options)),
    range: (options) => trace("range", () => store.range(options)),
    txn: (request) => trace("txn", () => store.txn(request)),
    compact: (revision) => trace("compact", () => store.compact(revision)),
    grantLease: (milliseconds) => trace("grant_lease", () => store.grantLease(milliseconds)),
    keepAliveLease: (id) => trace("keep_alive_lease", () => store.keepAliveLease(id)),
    revokeLease: (id) => trace("revoke_lease", () => store.revokeLease(id)),
  });
}

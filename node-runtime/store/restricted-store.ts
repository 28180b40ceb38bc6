/** A view of the store that can write only keys with certain prefixes. Reads are not restricted. */
import { forwardingStore } from "./forwarding-store.ts";
import { compareKeys, getPrefixEnd, toKeyInterval } from "./keys.ts";
import type { Operation, Store } from "./store.ts";

/** A transaction is rejected if either of its branches has a write outside the prefixes. */
export function restrictWrites(store: Store, prefixes: readonly string[]): Store {
  return forwardingStore(store, {
    txn: (request) => {
      const isForbidden = (operation: Operation): boolean => !isAllowed(operation, prefixes);
      const forbidden = request.then?.find(isForbidden) ?? request.else?.find(isForbidden);
      if (forbidden === undefined) return store.txn(request);
      const target = JSON.stringify("key" in forbidden ? forbidden.key : toKeyInterval(forbidden));
      const declared = prefixes.join(", ") || "none";
      return Promise.reject(
        new Error(`${forbidden.operation} of ${target} is outside the declared keyspaces (${declared})`),
      );
    },
  });
}

function isAllowed(operation: Operation, prefixes: readonly string[]): boolean {
  if (operation.operation === "get" || operation.operation === "range") return true;
  if (operation.operation !== "deleteRange") return prefixes.some((prefix) => operation.key.startsWith(prefix));
  const { start, end } = toKeyInterval(operation);
  return (
    end !== null &&
    prefixes.some((prefix) => start.startsWith(prefix) && compareKeys(end, getPrefixEnd(prefix) ?? "") <= 0)
  );
}

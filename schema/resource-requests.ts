/** As on Kubernetes, limits may be set without requests. A default request never exceeds its limit. */
import { parseSize } from "./kit/size.ts";
import { coresOf } from "./kit/string-formats.ts";

type Amounts = Record<"cpu" | "memory", string>;

/** Returns replacement defaults for the requests that would exceed their limit. */
export function capRequestsToLimits({ requests, limits }: { requests: Amounts; limits: Amounts }): {
  requests: Partial<Amounts>;
} {
  return {
    requests: {
      ...(coresOf(requests.cpu) > coresOf(limits.cpu) ? { cpu: limits.cpu } : {}),
      ...(parseSize(requests.memory) > parseSize(limits.memory) ? { memory: limits.memory } : {}),
    },
  };
}

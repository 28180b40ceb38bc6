/** Limits may be written alone, as on Kubernetes: a request that nobody wrote is no more than its limit. */
import { parseSize } from "./kit/size.ts";
import { coresOf } from "./kit/text.ts";

type Amounts = Record<"cpu" | "memory", string>;

/** The defaults of those requests of a section that would be beyond their limit. */
export function requestsWithin({ requests, limits }: { requests: Amounts; limits: Amounts }): {
  requests: Partial<Amounts>;
} {
  return {
    requests: {
      ...(coresOf(requests.cpu) > coresOf(limits.cpu) ? { cpu: limits.cpu } : {}),
      ...(parseSize(requests.memory) > parseSize(limits.memory) ? { memory: limits.memory } : {}),
    },
  };
}

/** What a workload contributes to the contract tests, as `fixture` in `node-runtime/workloads/<name>/testing/contract.ts`. */
import type { TestContext } from "node:test";
import type { JsonResponse, JsonRequestOptions } from "../support/json-request.ts";

/** Sends an authenticated request to one node. */
export type Client = (path: string, question?: JsonRequestOptions) => Promise<JsonResponse>;

/** The items that the tests write. */
export const items = ["first", "second", "third"] as const;
export type Item = (typeof items)[number];

export interface WorkloadFixture {
  /** The prefix of the declared keyspace that `write` changes. */
  keyspace: string;
  /** Starts what one node needs, and returns the workload's section of its config. */
  setUp?: (t: TestContext) => Promise<Record<string, unknown>>;
  /** Stores an item through the workload's API, including a file in each dataset that is backed up. */
  write: (client: Client, item: Item) => Promise<JsonResponse>;
  /** Whether the API returns the item with all of its content. Throws if a request fails for a different reason. */
  exists: (client: Client, item: Item) => Promise<boolean>;
}

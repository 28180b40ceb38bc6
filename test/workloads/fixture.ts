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
  /** Starts what one node needs on `host` (default: loopback), and returns the workload's section of its config. */
  setUp?: (t: Pick<TestContext, "after">, host?: string) => Promise<Record<string, unknown>>;
  /** Stores an item through the workload's API, including a file in each dataset that is backed up. */
  write: (client: Client, item: Item) => Promise<JsonResponse>;
  /** Whether the API returns the item with all of its content. Throws if a request fails for a different reason. */
  exists: (client: Client, item: Item) => Promise<boolean>;
  load: LoadFixture;
}

/** The requests that the tests in test/procedures send to a cluster. */
interface LoadFixture {
  /** Stores a record. It is repeated until it is acknowledged, so an attempt that arrives late must be harmless. */
  write: (client: Client, id: string) => Promise<JsonResponse>;
  /** Like {@link WorkloadFixture.exists}, for a record. */
  exists: (client: Client, id: string) => Promise<boolean>;
  /** Stores data that uses up etcd's quota, if the workload has any. */
  fill?: (client: Client, id: string, padding: string) => Promise<Filled>;
}

export interface Filled {
  response: JsonResponse;
  /** Deletes the data again. */
  remove: () => Promise<JsonResponse>;
}

export async function importFixture(workload: string): Promise<WorkloadFixture> {
  const path = `../../node-runtime/workloads/${workload}/testing/contract.ts`;
  return ((await import(path)) as { fixture: WorkloadFixture }).fixture;
}

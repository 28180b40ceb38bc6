/** What a system contributes to the test of the declared impacts. */
import assert from "node:assert/strict";
import type { TestContext } from "node:test";
import type { Client } from "../workloads/fixture.ts";
import type { ReloadingNode } from "./reloading-node.ts";

export interface Clients {
  node: ReloadingNode;
  admin: Client;
  /** Has an API key with every kind of limit. */
  app: Client;
}

export interface Scenario {
  /** The workload's section of the spec. */
  section: string;
  /** Starts what the node needs, and returns that section. Its limits keep all data for the whole test. */
  setUp: (t: TestContext) => Promise<object>;
  /** The workload's limits of the app's API key. */
  keyLimits: object;
  /** Stores data, and returns the function that checks it and the clients. */
  populate: (clients: Clients) => Promise<() => Promise<void>>;
  /** Runs the workload's background work to completion. */
  maintain?: (clients: Clients) => Promise<void>;
}

/** Sends a request that must succeed, and returns the body of its response. */
export async function succeed<Body = unknown>(
  client: Client,
  method: string,
  path: string,
  body?: unknown,
): Promise<Body> {
  const response = await client(path, { method, body });
  assert.ok(response.status < 300, `${method} ${path}: ${response.status} ${JSON.stringify(response.body)}`);
  return response.body as Body;
}

/** Larger than the lowest value of every size limit of a request. */
export const padding = "x".repeat(2_000);

/** A node in this process whose clock a test advances. It collects garbage only on request. */
import type { TestContext } from "node:test";
import { startTestNode } from "../../node-runtime/node/testing/in-process-node.ts";
import { Client } from "./support.ts";

export const base = "/api/v1/artifacts";

export async function startClockedNode(t: TestContext, artifacts: object = {}, more: object = {}) {
  let skipped = 0;
  const config = {
    system: "maif",
    recovery: { enabled: false },
    artifacts: { garbage_collection: { enabled: false }, ...artifacts },
    ...more,
  };
  const node = await startTestNode(t, config, { now: () => Date.now() + skipped });
  const address = { url: node.url, metricsUrl: `http://127.0.0.1:${node.metricsPort}` };
  const client = new Client(address);
  return {
    node,
    address,
    client,
    skipHours: (hours: number) => void (skipped += hours * 3_600_000),
    collect: async (query = "", body?: object) =>
      (await client.expect(200, "POST", `${base}/-/garbage-collection${query}`, body)).json,
    listTags: async (name: string) => (await client.expect(200, "GET", `/v2/${name}/tags/list`)).json["tags"],
    listVersions: async (name: string) => {
      const { versions } = (await client.expect(200, "GET", `${base}/${name}/-/versions`)).json;
      return (versions as { version: number }[]).map(({ version }) => version);
    },
  };
}

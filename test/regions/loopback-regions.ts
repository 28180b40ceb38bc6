/** Two single-node regions in standby mode and one witness, on loopback, with links that a test can break. */
import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import type { TestContext } from "node:test";
import { Client, type Config, SingleNode } from "../artifacts/support.ts";
import { until } from "../support/until.ts";

const token = "the-admin-token-of-the-region-tests";

/** Starts a link to a node. It breaks when it has carried `budget` bytes. */
async function startLink(t: TestContext, target: string): Promise<{ url: string; budget: number }> {
  const sockets = new Set<Socket>();
  const server = createServer((client) => {
    const upstream = connect(Number(new URL(target).port), "127.0.0.1");
    for (const socket of [client, upstream]) {
      sockets.add(socket);
      socket
        .on("error", () => undefined)
        .on("close", () => [client.destroy(), upstream.destroy(), sockets.delete(socket)]);
    }
    client.pipe(upstream);
    upstream.on("data", (chunk: Buffer) => {
      link.budget -= chunk.length;
      if (link.budget > 0) client.write(chunk);
      else upstream.destroy();
    });
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => {
    server.close();
    for (const socket of sockets) socket.destroy();
  });
  const link = { url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`, budget: Infinity };
  return link;
}

/** Starts the primary, `east`. `west` is not started; `link` connects it to the primary, and `witnessLink` to the witness. */
export async function createRegions(t: TestContext, sections: object, disasterRecovery: object = { lease: "10s" }) {
  // `system` is not a section.
  const config = sections as Config;
  const security = { admin_token: token };
  const witness = await SingleNode.start(t, { security });
  const east = await SingleNode.create(t, { security, ...config });
  const west = await SingleNode.create(t, { security, ...config });
  const link = await startLink(t, east.setup.url);
  const witnessLink = await startLink(t, witness.setup.url);
  for (const [region, node] of Object.entries({ east, west })) {
    const regions = [
      { name: "east", url: link.url },
      { name: "west", url: west.setup.url },
    ];
    const topology = {
      mode: "standby",
      region,
      primary: "east",
      regions,
      witnesses: [node === west ? witnessLink.url : witness.setup.url],
      witness_token: token,
    };
    await node.setup.write({ multi_region: { ...topology, disaster_recovery: disasterRecovery } });
  }
  const untilWritable = ({ setup }: SingleNode): Promise<true> =>
    until("the region is the primary", 180_000, async () => {
      const { json } = await new Client(setup, { authorization: `Bearer ${token}` }).send(
        "GET",
        "/api/v1/regions/status",
      );
      return json["writable"] === true || undefined;
    });
  await east.start();
  await untilWritable(east);
  return { east, west, link, witnessLink, untilWritable };
}

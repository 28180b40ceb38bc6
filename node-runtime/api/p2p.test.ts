import assert from "node:assert/strict";
import { test } from "node:test";
import fastify, { type FastifyInstance } from "fastify";
import { serializerCompiler, validatorCompiler } from "fastify-type-provider-zod";
import { P2pError } from "../p2p/errors.ts";
import { getAddress, runTestPeer } from "../p2p/testing/peers.ts";
import { createDisabledP2p, type P2pView } from "../p2p/view.ts";
import { p2pBootstrapResponse, p2pPeersResponse, p2pRoutes, p2pStatusResponse } from "./p2p.ts";

function createApp(p2p: P2pView): FastifyInstance {
  const app = fastify();
  app.setValidatorCompiler(validatorCompiler);
  app.setSerializerCompiler(serializerCompiler);
  p2pRoutes(app, { p2p });
  return app;
}

async function get(app: FastifyInstance, name: string): Promise<unknown> {
  const response = await app.inject(`/api/v1/p2p/${name}`);
  assert.equal(response.statusCode, 200, response.body);
  return response.json();
}

test("reports that p2p is disabled", async () => {
  const app = createApp(createDisabledP2p(new P2pError("p2p-off", "p2p.enabled is off")));
  assert.equal(p2pStatusResponse.parse(await get(app, "status")).enabled, false);
  assert.deepEqual(await get(app, "peers"), { peers: [] });
  assert.deepEqual(await get(app, "bootstrap"), { targets: [] });
});

test("reports peers, targets and the worker if p2p is enabled", async (t) => {
  const first = await runTestPeer(t, "node-1");
  const second = await runTestPeer(t, "node-2", { bootstrap: [await getAddress(first)] });
  await second.event("peer-trusted");
  await second.event("load");
  const app = createApp(second.p2p);
  const status = p2pStatusResponse.parse(await get(app, "status"));
  assert.deepEqual([status.enabled, status.peer_id, status.worker?.state], [true, second.p2p.peerId, "running"]);
  assert.deepEqual(status.connections, { inbound: 0, outbound: 1, trusted: 1 });
  assert.deepEqual(
    status.load.map(({ node_id }) => node_id),
    ["node-1"],
  );
  const { peers } = p2pPeersResponse.parse(await get(app, "peers"));
  assert.deepEqual([peers[0]?.node_id, peers[0]?.peer_id], ["node-1", first.p2p.peerId]);
  const { targets } = p2pBootstrapResponse.parse(await get(app, "bootstrap"));
  assert.deepEqual([targets[0]?.source, targets[0]?.state], ["bootstrap", "connected"]);
  // The API keeps serving while the worker is down.
  await second.kill();
  await second.event("worker", ({ status: { phase } }) => phase === "waiting");
  assert.deepEqual(await get(app, "peers"), { peers: [] });
});

import assert from "node:assert/strict";
import { test } from "node:test";
import type { NodeConfig } from "@quorumkit/schema";
import { startOrder } from "./emergency.ts";

test("every host prints the same start order, without gateways", () => {
  const members = ["node-10", "node-2", "node-1"].map((id) => ({ id, role: "member" }));
  const nodes = [...members, { id: "gateway-1", role: "gateway" }];
  for (const node of nodes) {
    const config = { node, cluster: { peers: nodes.filter((peer) => peer !== node) } } as unknown as NodeConfig;
    assert.deepEqual(startOrder(config), ["node-1", "node-2", "node-10"]);
  }
});

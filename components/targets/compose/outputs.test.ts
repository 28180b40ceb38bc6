import assert from "node:assert/strict";
import { test } from "node:test";
import * as pulumi from "@pulumi/pulumi";
import { resolveOutput } from "../../../test/engine/mocks.ts";
import { ComposeCluster } from "./compose-cluster.ts";

test("outputs are known with typical user mocks, which return the inputs", async () => {
  const newResource = ({ name, inputs }: pulumi.runtime.MockResourceArgs) => ({ id: name, state: inputs as object });
  await pulumi.runtime.setMocks({ newResource, call: () => ({}) });
  const target = { kind: "compose" } as const;
  const cluster = new ComposeCluster("orders", { name: "orders", system: "coordinator", members: 3, target });
  assert.equal(await resolveOutput(cluster.address), "http://127.0.0.1:80");
  assert.equal(await resolveOutput(cluster.grafanaAddress), "http://127.0.0.1:3000");
  await pulumi.runtime.disconnect();
});

/** Tests the static methods of the resource classes with Pulumi's mocks. */
import assert from "node:assert/strict";
import { before, test } from "node:test";
import * as pulumi from "@pulumi/pulumi";
import { resolveOutput } from "../../../test/engine/mocks.ts";
import { NodeProcess } from "./nodes.ts";
import { RandomToken } from "./keys.ts";

/** The registered resources, by name. */
const registered = new Map<string, pulumi.runtime.MockResourceArgs>();

before(() =>
  pulumi.runtime.setMocks({
    newResource: (args) => {
      registered.set(args.name, args);
      return { id: args.id ?? "made", state: args.inputs as Record<string, unknown> };
    },
    call: () => ({}),
  }),
);

test("get reads a resource by id, with the known outputs", async () => {
  const token = RandomToken.get("known", "the-id", { token: "t0ken" });
  assert.equal(await resolveOutput(token.id), "the-id");
  assert.equal(await resolveOutput(token.token), "t0ken");
  assert.equal(registered.get("known")?.id, "the-id");
  assert.equal(registered.get("known")?.type, "quorumkit:security:RandomToken");
});

test("isInstance recognizes instances of its class, also from another copy of the module", async () => {
  // Node.js treats a different URL as a different module.
  const url = "./keys.ts?copy";
  const copy = (await import(url)) as typeof import("./keys.ts");
  assert.notEqual(copy.RandomToken, RandomToken);
  const resources: unknown[] = [new copy.RandomToken("copied"), RandomToken.get("read", "its-id"), undefined, "token"];
  assert.deepEqual(resources.filter(RandomToken.isInstance), resources.slice(0, 2));
  assert.deepEqual(resources.filter(NodeProcess.isInstance), []);
});

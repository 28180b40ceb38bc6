import assert from "node:assert/strict";
import { test } from "node:test";
import * as pulumi from "@pulumi/pulumi";
import { compare, formatList, parseList, writeCommand } from "./compare.ts";
import { collectIdentities } from "./identities.ts";
import { collectAllVariants, readList, writeList } from "./files.ts";
import { componentName } from "./variants.ts";

test("no component loses a resource that is in users' states", async () => {
  const recorded = await readList();
  const { list, gone } = compare(recorded, await collectAllVariants(), componentName);
  assert.deepEqual(gone, [], gone.join("\n"));
  if (formatList(list) === formatList(recorded)) return;
  // A commit that adds a resource must include the updated list.
  assert.notEqual(process.env["CI"], "true", `resources are new: ${writeCommand}, and commit what it writes`);
  await writeList(list);
});

class Child extends pulumi.CustomResource {}

/** A component with a configurable child. */
class Component extends pulumi.ComponentResource {
  constructor(
    type: string,
    child: [type: string, name: string],
    aliases: pulumi.Alias[] = [],
    own: pulumi.Alias[] = [],
  ) {
    super(type, "orders", {}, { aliases: own });
    new Child(child[0], child[1], {}, { parent: this, aliases });
  }
}

const recorded = { "A component": ["test:A::orders", "test:A$test:Node::orders-node"] };

async function check(create: () => pulumi.Resource) {
  return compare(recorded, { "A component": await collectIdentities(create) }, "orders");
}

test("accepts unchanged resources", async () => {
  const { gone, list } = await check(() => new Component("test:A", ["test:Node", "orders-node"]));
  assert.deepEqual(gone, []);
  assert.deepEqual(list, recorded);
});

test("rejects a changed name, type or parent, and suggests the missing alias", async () => {
  const listRemovals = async (type: string, child: [string, string]) =>
    (await check(() => new Component(type, child))).gone;
  const [renamed, ...more] = await listRemovals("test:A", ["test:Node", "orders-member"]);
  assert.deepEqual(more, []);
  assert.equal(
    renamed,
    "A component: orders-node (test:Node) is gone, so existing stacks would delete and recreate it. " +
      "Give its successor, orders-member (test:Node), the option aliases: [{ name: `${name}-node` }]. " +
      `If the removal is intended, add an upgrade note and regenerate the list: ${writeCommand}`,
  );
  assert.match(
    (await listRemovals("test:A", ["test:Other", "orders-node"]))[0] ?? "",
    /aliases: \[\{ type: "test:Node" \}\]/,
  );
  const [component, ...children] = await listRemovals("test:B", ["test:Node", "orders-node"]);
  assert.match(component ?? "", /aliases: \[\{ type: "test:A" \}\]/);
  assert.deepEqual(children, []);
});

test("accepts a rename with an alias, and records both names", async () => {
  const alias = [{ name: "orders-node" }];
  const { gone, list } = await check(() => new Component("test:A", ["test:Node", "orders-member"], alias));
  assert.deepEqual(gone, []);
  assert.deepEqual(list["A component"], [...recorded["A component"], "test:A$test:Node::orders-member"]);
  const both = [{ name: "orders-node", type: "test:Node" }];
  assert.deepEqual((await check(() => new Component("test:A", ["test:Other", "orders-x"], both))).gone, []);
});

test("children inherit an alias of their component", async () => {
  const own = [{ type: "test:A" }];
  assert.deepEqual((await check(() => new Component("test:B", ["test:Node", "orders-node"], [], own))).gone, []);
  const alias = [{ name: "orders-node" }];
  assert.deepEqual((await check(() => new Component("test:B", ["test:Node", "orders-x"], alias, own))).gone, []);
});

test("the list round-trips through format and parse", () => {
  assert.deepEqual(parseList(formatList(recorded)), recorded);
});

/** The package schema that the provider serves. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { schemaFile } from "../../../components/provider/core/server.ts";
import { handlers } from "../../../components/provider/registry.ts";
import { generateProviderSchema } from "./provider-schema.ts";

const text = generateProviderSchema();
const { resources } = JSON.parse(text) as { resources: Record<string, { inputProperties: Record<string, unknown> }> };

test("the checked-in schema is up to date", () => {
  assert.equal(readFileSync(schemaFile, "utf8"), text, "run `npm run generate`");
});

test("lists every resource of the provider", () => {
  assert.deepEqual(Object.keys(resources).sort(), [...handlers.keys()].sort());
});

for (const [type, handler] of handlers) {
  test(`${type} checks every input that its schema names`, async () => {
    const names = Object.keys(resources[type]?.inputProperties ?? {});
    const context = { urn: "", log: () => Promise.resolve(), signal: new AbortController().signal };
    // A symbol is never a valid input, so an input that is not rejected is unknown to the handler.
    const failures = await handler.check?.(
      context,
      undefined,
      Object.fromEntries(names.map((name) => [name, Symbol()])),
    );
    assert.deepEqual(failures?.map(({ property }) => property).sort(), names.sort());
  });
}

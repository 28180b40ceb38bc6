import assert from "node:assert/strict";
import { test } from "node:test";
import { createSecretRedactor, signatureKey, toOutputValues, unknownValue, unwrap, wrap } from "./values.ts";

test("unwraps wrapped values and lists the secret properties", () => {
  const values = wrap({ open: { a: 1 }, hidden: { token: "x" }, absent: undefined }, ["hidden"]);
  assert.deepEqual(values["open"], { a: 1 });
  assert.ok(!("absent" in values));
  assert.notDeepEqual(values["hidden"], { token: "x" });
  const { properties, secrets, unknowns } = unwrap(values);
  assert.deepEqual(properties, { open: { a: 1 }, hidden: { token: "x" } });
  assert.deepEqual([...secrets], ["hidden"]);
  assert.equal(unknowns.size, 0);
});

test("a nested secret or unknown marks its top-level property", () => {
  const inner = wrap({ token: "x" }, ["token"]);
  const { properties, secrets, unknowns } = unwrap({ config: { list: [inner] }, later: { id: unknownValue } });
  assert.deepEqual(properties["config"], { list: [{ token: "x" }] });
  assert.deepEqual([...secrets], ["config"]);
  assert.deepEqual([...unknowns], ["later"]);
});

test("treats null as absent", () => {
  assert.deepEqual(unwrap({ secretConfig: null }).properties, {});
});

test("redacts changed secrets from messages, including old, escaped and truncated values", () => {
  const secret = (bucket: string) =>
    unwrap(wrap({ config: { id: "node-1", bucket }, host: bucket.length }, ["config"]));
  const redact = createSecretRedactor(secret("old-bucket"), secret('the "new" bucket'));
  assert.equal(
    redact('node-1: bucket ("old-bucket" -> "the \\"new\\" bucket")'),
    "node-1: bucket ([secret] -> [secret])",
  );
  assert.equal(redact('mv old-bucket away; "other…; "the \\"ne…'), 'mv [secret] away; "other…; [secret]');
  const open = (bucket: string) => unwrap({ config: { bucket } });
  assert.equal(createSecretRedactor(secret("hidden"), open("shown"))('"hidden" -> "shown"'), '[secret] -> "shown"');
});

test("only the secret, unknown and dependent values in a component's args become Outputs", () => {
  const output = (fields: object) => ({ [signatureKey]: "d0e6a833031e9bbcd3f4e8bde6ca49a4", ...fields });
  const dependent = output({ value: 8080, dependencies: ["urn"] });
  assert.deepEqual(
    toOutputValues({
      members: output({ value: 3 }),
      security: { ...wrap({ adminToken: "x" }, ["adminToken"]), keys: [output({ value: "y", secret: true })] },
      api: { host: unknownValue, port: dependent, tls: output({}) },
      merge: { removed: null, value: 1 },
    }),
    {
      members: 3,
      security: { adminToken: output({ value: "x", secret: true }), keys: [output({ value: "y", secret: true })] },
      api: { host: output({}), port: dependent, tls: output({}) },
      merge: { removed: null, value: 1 },
    },
  );
});

import assert from "node:assert/strict";
import { test } from "node:test";
import { testConfig } from "../../node/testing/in-process-node.ts";
import { grants, getRequiredPermission } from "./permissions.ts";

test("grants a permission directly, through a role or through a wildcard", () => {
  const roles = [
    { name: "admin", permissions: ["*"] },
    { name: "writer", permissions: ["data:write", "data:read"] },
    { name: "readonly", permissions: ["read"] },
  ];
  const may = (held: string[], wanted: string) => grants(held, roles, wanted);
  assert.deepEqual(
    [
      may(["admin"], "cluster:admin"),
      may(["writer"], "data:write"),
      may(["readonly"], "data:read"),
      may(["data:*"], "data:write"),
    ],
    [true, true, true, true],
  );
  assert.deepEqual(
    [
      may(["writer"], "cluster:admin"),
      may(["readonly"], "data:write"),
      may([], "data:read"),
      may(["data"], "data:read"),
    ],
    [false, false, false, false],
  );
  assert.equal(getRequiredPermission("data", "GET", true), "data:read");
  assert.equal(getRequiredPermission("data", "DELETE", true), "data:write");
  assert.equal(getRequiredPermission("admin", "GET", false), "cluster:admin");
  assert.deepEqual(
    [
      getRequiredPermission("data", "GET", false),
      getRequiredPermission("anyone", "POST", true),
      getRequiredPermission("public", "GET", true),
    ],
    [undefined, undefined, undefined],
  );
});

test("workers and submitters get only their own permissions, which data:write and data:read include", () => {
  const { roles } = testConfig("/nonexistent").security.rbac;
  const wanted = ["tasks:work", "tasks:submit", "tasks:read", "data:write", "data:read", "cluster:admin"];
  const allowed = (held: string) => wanted.filter((each) => grants([held], roles, each));
  assert.deepEqual(allowed("worker"), ["tasks:work"]);
  assert.deepEqual(allowed("submitter"), ["tasks:submit", "tasks:read"]);
  assert.deepEqual(allowed("data:write"), ["tasks:work", "tasks:submit", "data:write"]);
  assert.deepEqual(allowed("readonly"), ["tasks:read", "data:read"]);
  assert.deepEqual(allowed("data:*"), wanted.slice(0, 5));
});

test("the ollamamax and grape roles grant the permissions that their names imply", () => {
  const ollamamax = [
    { name: "admin", permissions: ["*"] },
    { name: "operator", permissions: ["read", "inference"] },
    { name: "readonly", permissions: ["read"] },
  ];
  const grape = [
    { name: "admin", permissions: ["cluster:*", "data:*", "metrics:read"] },
    { name: "writer", permissions: ["data:write", "data:read", "search:execute"] },
    { name: "reader", permissions: ["data:read", "search:execute"] },
    { name: "searcher", permissions: ["search:execute"] },
  ];
  // Model and search routes declare their permission in config.permission.
  const wanted = ["cluster:admin", "data:write", "data:read", "search:execute", "model:inference"];
  const allowed = (roles: typeof grape) =>
    Object.fromEntries(roles.map(({ name }) => [name, wanted.filter((each) => grants([name], roles, each))]));
  assert.deepEqual(allowed(ollamamax), {
    admin: wanted,
    operator: ["data:read", "model:inference"],
    readonly: ["data:read"],
  });
  assert.deepEqual(allowed(grape), {
    admin: ["cluster:admin", "data:write", "data:read"],
    writer: ["data:write", "data:read", "search:execute"],
    reader: ["data:read", "search:execute"],
    searcher: ["search:execute"],
  });
});

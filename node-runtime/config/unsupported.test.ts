import assert from "node:assert/strict";
import { test } from "node:test";
import { readNodeConfig } from "@quorumkit/schema";
import { findUnsupportedSettings } from "./unsupported.ts";

function getProblems(wire: Record<string, unknown>) {
  const { value, errors } = readNodeConfig({ system: "coordinator", node: { id: "node-1" }, ...wire });
  assert.deepEqual(errors, []);
  assert.ok(value);
  const found = findUnsupportedSettings(value);
  return { errors: found.errors.map(({ path }) => path), warnings: found.warnings.map(({ path }) => path) };
}

const key = { key: "0123456789abcdef", name: "service", permissions: ["*"] };

test("reports no problems for a fully supported config", () => {
  assert.deepEqual(getProblems({ security: { api_keys: [key] } }), { errors: [], warnings: [] });
});

test("supports the security settings: tokens, users, quotas and an audit file", () => {
  const jwt = { type: "jwt", secret: "0123456789abcdef0123456789abcdef" };
  const oauth2 = { type: "oauth2", client_id: "us", provider_url: "https://login.example.com" };
  const users = [{ username: "ada", password_hash: `$2b$12$${"a".repeat(53)}`, roles: ["admin"] }];
  const security = {
    auth: { enabled: true, providers: [jwt, oauth2] },
    users,
    api_keys: [{ ...key, quotas: { documents_per_day: 10 } }],
    audit: { file: "/var/log/audit.log" },
  };
  assert.deepEqual(getProblems({ security }), { errors: [], warnings: [] });
});

test("a password hash that is too expensive to verify prevents startup", () => {
  const jwt = { type: "jwt", secret: "0123456789abcdef0123456789abcdef" };
  const scrypt = (cost: string) => `$scrypt$${cost}$c2FsdHNhbHRzYWx0c2E$${"a".repeat(43)}`;
  const hashes = [
    `$2b$31$${"a".repeat(53)}`,
    scrypt("ln=30,r=8,p=1"),
    scrypt("ln=15,r=8,p=1"),
    scrypt("ln=15,r=8,p=99"),
  ];
  const users = hashes.map((password_hash, position) => ({ username: `user-${position}`, password_hash, roles: [] }));
  assert.deepEqual(
    getProblems({ security: { auth: { providers: [jwt] }, users } }).errors,
    [0, 1, 3].map((position) => `security.users[${position}].password_hash`),
  );
});

test("only warns about encrypted backups without a password and about schedules that never run", () => {
  const warningsOnly = (...warnings: string[]) => ({ errors: [], warnings });
  assert.deepEqual(getProblems({ backup: { enabled: true } }), warningsOnly("backup.storage.password_file"));
  assert.deepEqual(getProblems({ backup: { enabled: true, storage: { encryption: false } } }), warningsOnly());
  assert.deepEqual(getProblems({ backup: { enabled: false } }), warningsOnly());
  const backup = { enabled: true, storage: { password_file: "/run/password" }, schedule: "0 4 30 2 *" };
  assert.deepEqual(getProblems({ backup }), warningsOnly("backup.schedule"));
  assert.deepEqual(getProblems({ backup, recovery: { enabled: true } }), warningsOnly("backup.schedule"));
});

/**
 * Tests the declared impacts against the product. If the preview calls a change of a hot option harmless, a node that
 * reloads it and runs its maintenance must keep every item readable and every client working.
 */
import assert from "node:assert/strict";
import { randomBytes, scryptSync } from "node:crypto";
import { test } from "node:test";
import { compareFiles } from "../../cli/preview/plans.ts";
import { isFullMatrix } from "../support/matrix.ts";
import { Random, testSeed } from "../support/random.ts";
import { applyChange, generateChanges, type SpecChange } from "./changes.ts";
import { ReloadingNode, toStackFile } from "./reloading-node.ts";
import { type Clients, padding, type Scenario, succeed } from "./scenario.ts";
import { scenarios } from "./scenarios.ts";

/** These options do the same on every system, so each system tries only a sample of their changes. */
const sharedSections = ["api", "security", "storage", "backup", "recovery", "monitoring", "fault_tolerance", "p2p"];
const sharedChanges = isFullMatrix ? Infinity : 60;

const adminToken = "admin-0123456789abcdef";
const appKey = "app-0123456789abcdef";
const login = { username: "ada", password: "correct horse" };

/** With a low cost, because the user logs in after every change. */
function hashPassword(password: string): string {
  const salt = randomBytes(16);
  return `$scrypt$ln=10,r=8,p=1$${salt.toString("base64")}$${scryptSync(password, salt, 32, { N: 1024 }).toString("base64")}`;
}

function createSecurity({ keyLimits }: Scenario): object {
  const limits = {
    key_value_prefixes: ["app/"],
    ip_allowlist: ["127.0.0.0/8"],
    expires_at: "2999-01-01",
    ...keyLimits,
  };
  return {
    admin_token: adminToken,
    auth: { enabled: true, providers: [{ type: "jwt", secret: "jwt-0123456789abcdef0123456789abcdef" }] },
    rbac: {
      roles: [
        { name: "app", permissions: ["*"] },
        { name: "viewer", permissions: ["read"] },
      ],
    },
    api_keys: [{ name: "app", key: appKey, permissions: ["app"], ...limits }],
    users: [{ username: login.username, password_hash: hashPassword(login.password), roles: ["viewer"] }],
  };
}

/** Uses the key-value store, which every system has, with the API key and as a user. */
async function checkSharedClients({ node, app }: Clients): Promise<void> {
  await succeed(app, "PUT", "/api/v1/kv/app/new", { padding });
  const { token } = await succeed<{ token: string }>(node.connect(undefined), "POST", "/api/v1/auth/login", login);
  assert.equal((await succeed<{ value: string }>(node.connect(token), "GET", "/api/v1/kv/app/old")).value, "kept");
}

function formatChange({ path, value }: SpecChange): string {
  return `${path.join(".")}: ${value === undefined ? "(removed)" : JSON.stringify(value)}`;
}

for (const [index, [system, scenario]] of Object.entries(scenarios).entries()) {
  test(`${system}: a change with a harmless verdict keeps all data and all clients`, async (t) => {
    const random = new Random(testSeed + index);
    const spec = {
      name: "shop",
      system,
      security: createSecurity(scenario),
      [scenario.section]: await scenario.setUp(t),
    };
    const node = await ReloadingNode.start(t, spec);
    const clients = { node, admin: node.connect(adminToken), app: node.connect(appKey) };
    await succeed(clients.app, "PUT", "/api/v1/kv/app/old", "kept");
    const checkWorkload = await scenario.populate(clients);
    const check = async (): Promise<void> => {
      // Reading an item renews it, so it must age again before a shorter retention can delete it.
      node.skipHours(2);
      await scenario.maintain?.(clients);
      await checkWorkload();
      await checkSharedClients(clients);
      await succeed(clients.admin, "GET", "/api/v1/config");
    };
    await check();

    const changes = [
      ...generateChanges(spec, [scenario.section], random),
      ...generateChanges(spec, sharedSections, random).slice(0, sharedChanges),
    ];
    let applied = 0;
    for (const change of changes) {
      const changed = applyChange(spec, change);
      const { verdict } = await compareFiles("shop", { before: toStackFile(spec), inputs: [] }, toStackFile(changed));
      if (verdict !== "hot" || !(await node.reload(changed))) continue;
      applied += 1;
      await check().catch((error: unknown) => {
        const message = `the preview calls this change harmless, but it is not (TEST_SEED=${testSeed}): ${formatChange(change)}`;
        throw new Error(message, { cause: error });
      });
      assert.ok(await node.reload(spec));
    }
    t.diagnostic(`TEST_SEED=${testSeed}: applied ${applied} of ${changes.length} changes`);
    assert.ok(applied > changes.length / 5, `only ${applied} changes were harmless (TEST_SEED=${testSeed})`);
  });
}

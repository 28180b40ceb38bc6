import assert from "node:assert/strict";
import { test } from "node:test";
import { layer, type NodeConfig, nodeConfigSchema, readNodeConfig } from "@quorumkit/schema";
import { isPath } from "@quorumkit/schema/internal/kit/string-formats.ts";
import { listOptions } from "@quorumkit/schema/internal/kit/walk.ts";
import { nodeUnitInputs } from "../../resources/host/inputs/nodes.ts";
import { createDirectoriesScript, listWritableDirectories, renderNodeUnit } from "./inputs.ts";

const inputs = nodeUnitInputs.parse({ host: "a.example", config: {} });

function read(options: object): NodeConfig {
  const base = { system: "coordinator", node: { id: "node-1" }, storage: { data_dir: "/srv/data" } };
  const { value, errors } = readNodeConfig(layer(base, { ...options }));
  return value ?? assert.fail(JSON.stringify(errors));
}

async function getSetting(name: string, options: object): Promise<string | undefined> {
  const { unit } = await renderNodeUnit(inputs, read(options), { checksum: "abc", entry: "main.js" });
  return new RegExp(`^${name}=(.*)$`, "m").exec(unit)?.[1];
}

function withModelsIn(directory: string): object {
  const backends = [{ name: "gpu", url: "http://127.0.0.1:11434", models_directory: directory }];
  return { system: "ollamamax", inference: { backends } };
}

test("lets a unit write to its temporary, log and audit log directories, but not to those of keys", () => {
  const config = read({
    storage: { temp_dir: "/scratch" },
    p2p: { identity_file: "/etc/keys/p2p.key" },
    security: { audit: { file: "/var/log/audit-of-orders/audit.log" } },
    monitoring: { log_file: "/var/log/orders/node.log" },
  });
  const expected = ["/srv/data", "/scratch", "/var/log/audit-of-orders", "/var/log/orders"];
  assert.deepEqual(listWritableDirectories(config), expected);
});

test("a model server's directory is writable if it exists, and keeps its owner", async () => {
  const options = withModelsIn("/var/lib/ollama/models");
  assert.equal(await getSetting("ReadWritePaths", options), "/srv/data -/var/lib/ollama/models");
  assert.doesNotMatch(createDirectoriesScript(inputs, read(options)), /ollama/);
});

test("the managed model server's directory is given to the service user, because it may be a new disk", () => {
  const config = read({ system: "ollamamax", inference: { model_server: { managed: true } } });
  assert.match(createDirectoriesScript(inputs, config), /^install -d .*-o quorumkit .* \/srv\/data\/models$/m);
});

test("home directories are hidden unless an option names a path in one", async () => {
  assert.equal(await getSetting("ProtectHome", withModelsIn("/homework")), "yes");
  for (const options of [
    withModelsIn("/home/ada/.ollama/models"),
    { storage: { data_dir: "/home/data" } },
    { security: { admin_token_file: "/home/ada/token" } },
    { restore: { from: "/home/ada/backups" } },
  ]) {
    assert.equal(await getSetting("ProtectHome", options), "read-only", JSON.stringify(options));
  }
});

test("a unit requires the mounts of its data and models, but not those of its backups", async () => {
  const options = {
    system: "ollamamax",
    inference: { model_server: { managed: true } },
    recovery: { dir: "/srv/recovery" },
    backup: { enabled: true, storage: { type: "filesystem", path: "/mnt/nas", encryption: false } },
  };
  assert.equal(await getSetting("RequiresMountsFor", options), "/srv/data /srv/recovery /srv/data/models");
});

test("every path option declares its use, because a unit can write only to declared paths", () => {
  const undeclared = listOptions(nodeConfigSchema)
    .filter(
      ({ schema, details }) => isPath(schema) && (details.reads ?? details.writes ?? details.shares) === undefined,
    )
    .map(({ path }) => path.join("."));
  const listedByName = ["storage.dataDir", "backup.storage.path", "backup.copies.[].path"];
  const programs = ["consensus.binary", "inference.modelServer.binary", "vectors.weaviate.binary"];
  assert.deepEqual(new Set(undeclared), new Set([...listedByName, ...programs]));
});

/** The fake host is a directory: `ssh` runs scripts locally, and the fake systemd records its commands in a file. */
import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { mkdir, mkdtemp, readdir, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { delimiter, join } from "node:path";
import { afterEach, beforeEach, test } from "node:test";
import type { Context, Properties } from "../core/handler.ts";
import { nodeUnit } from "./handler.ts";

const handler = nodeUnit();

const commands = {
  ssh: `[ "$1" != -G ] || exit 0
for command; do :; done
relocate() { sed "s|/etc/|$HOST_ROOT/etc/|g; s|/opt/|$HOST_ROOT/opt/|g; s|/var/lib/|$HOST_ROOT/var/lib/|g"; }
printf Welcome; trap 'echo Goodbye' EXIT
case "$command" in *"sh -eus"*) relocate | sh -c "$command"; exit ;; esac
sh -c "$(printf %s "$command" | relocate)"`,
  systemctl: `case "$*" in
  is-active*) [ -f "$HOST_ROOT/active" ] && echo active || echo inactive ;;
  *restart*) touch "$HOST_ROOT/active" ;;
  disable*) rm -f "$HOST_ROOT/active" ;;
  show*) echo ActiveState=activating; echo NRestarts=3 ;;
esac`,
  install: `for path; do case "$path" in /*) mkdir -p "$path" ;; esac; done`,
  chown: "",
  journalctl: "echo a bad config",
};

let root: string;
const before = process.env["PATH"] ?? "";

beforeEach(async () => {
  root = await mkdtemp(join(tmpdir(), "quorumkit-host-"));
  await mkdir(join(root, "bin"));
  for (const [name, script] of Object.entries(commands)) {
    await writeFile(join(root, "bin", name), `#!/bin/sh\nHOST_ROOT=${root}\n${script}\n`, { mode: 0o755 });
  }
  const manifest = { name: "@quorumkit/node-runtime", bin: { "quorumkit-node": "bin/node.js" } };
  await writeFile(join(root, "package.json"), JSON.stringify(manifest));
  await writeFile(join(root, "bin", "node.js"), "");
  process.env["PATH"] = `${join(root, "bin")}${delimiter}${before}`;
});

afterEach(async () => {
  process.env["PATH"] = before;
  await rm(root, { recursive: true });
});

function context(urn = "urn:orders"): Context {
  return { urn, log: () => Promise.resolve(), signal: new AbortController().signal };
}

function inputs(more: Properties = {}): Properties {
  const config = { system: "coordinator", node: { id: "orders-1" }, storage: { data_dir: "/var/lib/orders" } };
  return { host: "host.example", serviceUser: "root", nodeBinary: "/bin/false", runtime: root, config, ...more };
}

/** Creates the files that an earlier release left on the host. */
async function createExistingUnit(): Promise<void> {
  const files = {
    "etc/systemd/system/quorumkit-orders-1.service": "[Unit]",
    "etc/quorumkit/orders-1/node.yaml": JSON.stringify({ ...(inputs()["config"] as Properties), api: { port: 8081 } }),
  };
  for (const [name, text] of Object.entries(files)) {
    await mkdir(join(root, name, ".."), { recursive: true });
    await writeFile(join(root, name), text);
  }
  await writeFile(join(root, "active"), "");
}

test("after a failed update or adoption, the resource in the state still stops the unit", async () => {
  for (const fail of [
    () => handler.update(context(), "id", inputs(), inputs({ memoryMax: "1G" })),
    () => handler.create(context("urn:renamed"), inputs()),
  ]) {
    await createExistingUnit();
    await assert.rejects(
      fail(),
      /has failed\nLast log lines:\na bad config\nThe previous config and unit were restored/,
    );
    assert.equal(await readFile(join(root, "etc/systemd/system/quorumkit-orders-1.service"), "utf8"), "[Unit]");
    await handler.delete(context(), "id", inputs());
    assert.ok(!existsSync(join(root, "active")));
  }
});

test("a delete fails and changes nothing if the owner record or the unit's state is unreadable", async () => {
  await createExistingUnit();
  const remove = () => handler.delete(context(), "id", { ...inputs(), owner: "token" });
  const record = join(root, "etc/quorumkit/orders-1/owner.json");
  await writeFile(record, '{"token":');
  await assert.rejects(remove(), /\/etc\/quorumkit\/orders-1\/owner\.json on host\.example is corrupted/);
  await rm(record);
  const systemctl = join(root, "bin", "systemctl");
  await writeFile(systemctl, "#!/bin/sh\necho Failed to connect to bus >&2; exit 1\n");
  await assert.rejects(remove(), /Failed to connect to bus\nsystemctl did not report the state/);
  assert.ok(existsSync(join(root, "etc/quorumkit/orders-1/node.yaml")));
  await writeFile(systemctl, `#!/bin/sh\nHOST_ROOT=${root}\n${commands.systemctl}\n`);
  await remove();
  assert.ok(!existsSync(join(root, "active")));
});

test("adopts a running unit only together with its data", async () => {
  await createExistingUnit();
  const { config } = inputs();
  await writeFile(join(root, "etc/quorumkit/orders-1/node.yaml"), JSON.stringify(config));
  const other = { ...(config as Properties), storage: { data_dir: "/var/lib/empty" } };
  await assert.rejects(
    handler.create(context(), inputs({ config: other })),
    /^Error: node orders-1 is already running/,
  );
  assert.ok(!existsSync(join(root, "var/lib/empty")));
});

test("leaves a starting unit running with the new config if the user cancels", async () => {
  await createExistingUnit();
  const cancelled = { ...context(), signal: AbortSignal.abort(new Error("cancelled")) };
  await assert.rejects(handler.update(cancelled, "id", inputs(), inputs()), /orders-1 .* the node continues/);
  assert.match(await readFile(join(root, "etc/quorumkit/orders-1/node.yaml"), "utf8"), /id: orders-1/);
  assert.ok(existsSync(join(root, "active")));
});

test("rejects two components that claim the same node on a host", async () => {
  const reasons = async (urn: string, more: Properties = {}) =>
    ((await handler.check?.(context(urn), undefined, inputs(more))) ?? []).map(({ reason }) => reason).join();
  for (const urn of ["urn:a", "urn:a"]) assert.equal(await reasons(urn), "");
  assert.equal(await reasons("urn:b", { host: "other.example" }), "");
  assert.match(await reasons("urn:b"), /^node orders-1 on host.example is also managed by urn:a/);
});

test("reports a Node.js binary that does not run on the host, and the option that selects another", async () => {
  await writeFile(join(root, "bin", "chmod"), "#!/bin/sh\n", { mode: 0o755 });
  const created = handler.create(context(), inputs({ nodeBinary: undefined }));
  await assert.rejects(created, /uploading Node\.js [^]*node_binary/);
  assert.deepEqual(await readdir(join(root, "opt/quorumkit/bin")), []);
});

test("accepts spaces and percent signs in the paths of ssh files", async () => {
  await writeFile(join(root, "bin", "ssh"), '#!/bin/sh\nprintf "%s\\n" "$@" >&2; exit 1\n');
  const files = { identityFile: "/my keys/100%/id", knownHostsFile: "/my keys/100%/known" };
  const reading = handler.read(context(), "host.example/quorumkit-orders-1.service", inputs(files));
  await assert.rejects(reading, (error: Error) => {
    assert.match(error.message, /^IdentityFile="\/my keys\/100%%\/id"$/m);
    assert.match(error.message, /^UserKnownHostsFile="\/my keys\/100%%\/known"$/m);
    return true;
  });
});

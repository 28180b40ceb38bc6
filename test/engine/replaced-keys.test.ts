/** Replaces a cluster's keys with `pulumi up --replace` while clients write and read. */
import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { after, before, test, type TestContext } from "node:test";
import { connect } from "node:tls";
import type { Stack } from "@pulumi/pulumi/automation/index.js";
import { createSignedSender } from "../../components/provider/cluster/node-api.ts";
import { findNodes } from "../../components/provider/process/process-table.ts";
import { findCredentialUrns } from "../../toolchain/installer/stack.mjs";
import { freePortBlock } from "../support/ports.ts";
import { createProject, type Project } from "../support/pulumi-project.ts";
import { SteadyClient } from "../support/under-load.ts";

const name = "keys";
const step = 10;
const ids = ["keys-1", "keys-2", "keys-3"];
let project: Project;
let stack: Stack;
let base: number;

before(async () => {
  project = await createProject();
  base = await freePortBlock(5, step, ids.length);
  stack = await project.stack(name);
  await project.write(name, {
    cluster: {
      name,
      system: "coordinator",
      preset: "development",
      members: ids.length,
      api: { port: base },
      monitoring: { metrics_port: base + 1 },
      p2p: { listen_addr: `/ip4/127.0.0.1/tcp/${base + 2}` },
      consensus: { client_port: base + 3, peer_port: base + 4, heartbeat_interval: "100ms", election_timeout: "1s" },
      target: { kind: "local-cluster", local_cluster: { port_step: step, start_timeout: "90s" } },
    },
  });
  await stack.up();
});

after(() => project.remove());

function address(index: number): string {
  return `http://127.0.0.1:${base + index * step}`;
}

function readNodeFile(id: string, file: string): Promise<string> {
  return readFile(join(project.nodeDirectory(name), id, file), "utf8");
}

async function pids(): Promise<number[]> {
  const files = ids.map((id) => join(project.nodeDirectory(name), id, "node.yaml"));
  return (await Promise.all(files.map(findNodes))).flat().map(({ pid }) => pid);
}

/** Replaces child resources under client load, and checks that no acknowledged write is lost. */
async function replace(t: TestContext, ...suffixes: string[]): Promise<void> {
  const urns = findCredentialUrns(await stack.exportStack()).filter((urn) =>
    suffixes.some((ending) => urn.endsWith(`::cluster${ending}`)),
  );
  assert.equal(urns.length, suffixes.length);
  const client = new SteadyClient(`load${suffixes.join("")}`, () => ids.map((_, index) => address(index)));
  await client.waitForWrites(10);
  await stack.up({ replace: urns });
  await client.waitForWrites(10);
  const { acknowledged, failed, retried, longest } = await client.stop();
  t.diagnostic(
    `${acknowledged.size} writes, ${retried.length} requests made again, the longest ${Math.round(longest)} ms`,
  );
  assert.deepEqual(failed, []);
  for (const [key, value] of acknowledged) {
    const response = await fetch(`${address(0)}/api/v1/kv/${key}`);
    assert.equal(((await response.json()) as { value: unknown }).value, value, key);
  }
}

interface Files {
  ca: string;
  cert: string;
  key: string;
}

async function readCertificates(id: string): Promise<Files> {
  const [ca, cert, key] = await Promise.all(["ca.crt", "node.crt", "node.key"].map((file) => readNodeFile(id, file)));
  return { ca: ca ?? "", cert: cert ?? "", key: key ?? "" };
}

/** Whether an etcd and a client with these files accept each other. */
function accepts(index: number, files: Files): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect({ host: "127.0.0.1", port: base + index * step + 4, ...files });
    const end = (isGood: boolean): void => {
      socket.destroy();
      resolve(isGood);
    };
    socket.once("error", () => {
      end(false);
    });
    // With TLS 1.3, a certificate is rejected after the handshake, instead of a response.
    socket.once("secureConnect", () => socket.write("GET /version HTTP/1.1\r\nhost: etcd\r\n\r\n"));
    socket.once("data", () => {
      end(true);
    });
    socket.once("close", () => {
      end(false);
    });
  });
}

test("rotates the CA without restarting the nodes, and finally trusts only the new one", async (t) => {
  const old = await readCertificates("keys-1");
  const running = await pids();
  for (const [index] of ids.entries()) assert.equal(await accepts(index, old), true);
  await replace(t, "-certificates");
  const now = await readCertificates("keys-1");
  assert.notEqual(now.ca, old.ca);
  for (const [index] of ids.entries()) {
    assert.equal(await accepts(index, now), true);
    assert.equal(await accepts(index, { ...old, ca: now.ca }), false, "a certificate of the old authority");
  }
  assert.deepEqual(await pids(), running);
});

test("rotates the join token in the same way", async (t) => {
  const old = await readNodeFile("keys-1", "join-token");
  const running = await pids();
  await replace(t, "-token");
  const now = await readNodeFile("keys-1", "join-token");
  assert.notEqual(now, old);
  for (const [index, id] of ids.entries()) {
    const question = { method: "GET", path: "/api/v1/cluster/members" } as const;
    const ask = async (token: string) => {
      const requested = { id, address: address(index), limit: 10_000 };
      return (await createSignedSender(name, token)(requested, question, new AbortController().signal)).status;
    };
    assert.equal(await ask(now), 200);
    assert.equal(await ask(old), 401);
  }
  assert.deepEqual(await pids(), running);
});

test("replaces all credentials of a stolen node at once, so its files no longer grant access", async (t) => {
  const old = await readCertificates("keys-3");
  const token = await readNodeFile("keys-3", "admin-token");
  await replace(t, "-certificates", "-token", "-admin-token", "-backup-password");
  const now = await readCertificates("keys-3");
  const status = async (index: number, credential: string) => {
    const headers = { authorization: `Bearer ${credential.trim()}` };
    return (await fetch(`${address(index)}/api/debug/raft_log`, { headers })).status;
  };
  for (const [index] of ids.entries()) {
    assert.equal(await accepts(index, { ...old, ca: now.ca }), false, "its certificate");
    assert.equal(await status(index, token), 401);
    assert.equal(await status(index, await readNodeFile("keys-1", "admin-token")), 200);
  }
});

test("a further up changes nothing", async () => {
  const { summary } = await stack.up();
  assert.deepEqual(Object.keys(summary.resourceChanges ?? {}), ["same"]);
});

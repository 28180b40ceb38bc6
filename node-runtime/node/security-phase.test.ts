import assert from "node:assert/strict";
import { mkdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { test, type TestContext } from "node:test";
import { configChecksum } from "@quorumkit/schema";
import { writeMember } from "../cluster/formation/records.ts";
import { logDirectory } from "../etcd/plan.ts";
import { writeTestCertificate } from "../tls/testing/certificates.ts";
import { assemble } from "./assemble.ts";
import { securityPhase } from "./security-phase.ts";
import { recordingLog, temporaryDirectory, testConfig } from "./testing/in-process-node.ts";

/** Starts the phase for an etcd node and stops it when the test ends. */
async function start(t: TestContext, dataDirectory: string, tls: Record<string, string>) {
  const config = testConfig(dataDirectory, { consensus: { engine: "etcd" }, p2p: { tls: { enabled: true, ...tls } } });
  const credentials = { adminToken: undefined, apiKeys: [] };
  const loaded = { config, credentials, checksum: configChecksum(config), warnings: [] };
  const node = await assemble(loaded, { log: recordingLog().log });
  node.loop.stop();
  const phase = securityPhase(node);
  await phase.start();
  t.after(() => phase.stop());
  return node.deps;
}

test("a node without a ca_file uses the system CAs", async (t) => {
  const { certFile, keyFile } = await writeTestCertificate(await temporaryDirectory(t));
  const { certificates } = await start(t, await temporaryDirectory(t), { cert_file: certFile, key_file: keyFile });
  assert.equal(certificates.get("p2p")?.current.ca, undefined);
});

test("a removed node rejoins with the certificate from its config", async (t) => {
  const dataDir = await temporaryDirectory(t);
  const directory = await temporaryDirectory(t);
  const shown = async (): Promise<string | undefined> => {
    const { certFile, keyFile } = await writeTestCertificate(directory);
    const { keys } = await start(t, dataDir, { cert_file: certFile, key_file: keyFile, ca_file: certFile });
    return keys.certificates?.inUse.shows;
  };
  const first = await shown();
  const names = { cluster: "test", nodeId: "node-1", system: "coordinator" };
  const member = { ...names, clusterId: "1", memberId: "2", origin: "joined", at: new Date().toISOString() } as const;
  await mkdir(logDirectory({ dataDir }), { recursive: true });
  await writeFile(join(logDirectory({ dataDir }), "0.wal"), "");
  await writeMember(dataDir, { ...member, removedAt: null });
  assert.equal(await shown(), first);
  await writeMember(dataDir, { ...member, removedAt: member.at });
  assert.notEqual(await shown(), first);
});

/** `consensus.tls` against an external etcd, and `monitoring.log_raft_events`. */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { test } from "node:test";
import { createTestCa, writeCertificate } from "../../../test/support/certificates.ts";
import { freePorts } from "../../../test/support/ports.ts";
import { createCluster, createNodeSetup, launch, spawnNode } from "../../../test/support/running-cluster.ts";
import { until } from "../../../test/support/until.ts";
import { locateEtcd } from "../../etcd/binary.ts";
import { call } from "../testing/in-process-node.ts";

test("verify_peer and min_version apply to an external etcd", async (t) => {
  const setup = await createNodeSetup();
  const files = await writeCertificate(await createTestCa(), join(setup.directory, "tls"), "etcd", "127.0.0.1");
  const [clientPort = 0, peerPort = 0] = await freePorts(2);
  const url = `https://127.0.0.1:${clientPort}`;
  const peerUrl = `http://127.0.0.1:${peerPort}`;
  const etcd = spawn(
    (await locateEtcd(undefined)).path,
    [
      `--data-dir=${join(setup.directory, "etcd")}`,
      `--listen-client-urls=${url}`,
      `--advertise-client-urls=${url}`,
      `--listen-peer-urls=${peerUrl}`,
      `--initial-advertise-peer-urls=${peerUrl}`,
      `--initial-cluster=default=${peerUrl}`,
      `--cert-file=${files.certificate}`,
      `--key-file=${files.key}`,
      "--tls-max-version=TLS1.2",
      "--enable-grpc-gateway=false",
    ],
    { stdio: "ignore" },
  );
  t.after(async () => {
    etcd.kill("SIGKILL");
    await once(etcd, "close");
    await setup.remove();
  });
  const configure = (tls: object) =>
    setup.write({ consensus: { mode: "external", endpoints: [url], tls: { enabled: true, ...tls } } });

  const connect = async (tls: object): Promise<string> => {
    await configure(tls);
    const node = await spawnNode(setup);
    const { status } = await call(setup.url, "/api/v1/kv/k", { method: "PUT", body: 1 });
    node.process.kill("SIGTERM");
    await node.ended;
    assert.equal(status, 200);
    return JSON.stringify(node.records);
  };
  assert.doesNotMatch(await connect({ ca_file: files.authority }), /not verified/);
  assert.match(await connect({ verify_peer: false }), /etcd's certificate is not verified/);

  const assertRejected = async (tls: object, reason: RegExp): Promise<void> => {
    await configure(tls);
    const node = launch(setup);
    try {
      await until(`a failure like ${String(reason)}`, 60_000, async () => {
        const { status, body } = await call(setup.url, "/api/v1/ready");
        return (status === 503 && reason.test(JSON.stringify(body["reasons"]))) || undefined;
      });
    } finally {
      node.process.kill("SIGKILL");
      await node.ended;
    }
  };
  await assertRejected({}, /unable to verify the first certificate/);
  await assertRejected({ ca_file: files.authority, min_version: "TLSv1.3" }, /alert protocol version/);
});

test("log_raft_events logs etcd's elections and membership changes, and nothing else of its level info", async (t) => {
  const getEtcdMessages = async (enabled: boolean): Promise<string[]> => {
    const cluster = await createCluster(1, { monitoring: { log_raft_events: enabled } });
    t.after(() => cluster.remove());
    const [member] = cluster.members;
    assert.ok(member);
    const node = await spawnNode(member);
    node.process.kill("SIGTERM");
    await node.ended;
    return node.records.flatMap(({ msg, level }) =>
      level === "info" && String(msg).startsWith("etcd: ") ? [String(msg)] : [],
    );
  };
  const messages = (await getEtcdMessages(true)).join("\n");
  for (const event of [/became candidate at term/, /became leader at term/, /added member/])
    assert.match(messages, event);
  assert.doesNotMatch(messages, /starting an etcd server/);
  assert.deepEqual(await getEtcdMessages(false), []);
});

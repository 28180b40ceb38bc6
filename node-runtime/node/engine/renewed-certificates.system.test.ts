import assert from "node:assert/strict";
import { once } from "node:events";
import { mkdir, mkdtemp, readFile, rename, rm, symlink, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { connect } from "node:tls";
import { issueCertificate, createCa, type KeyedCertificate } from "../../../components/provider/security/ca.ts";
import { RunningCluster } from "../../../test/support/running-cluster.ts";
import { until } from "../../cluster/testing/etcd-members.ts";

const day = 86_400_000;
/** Long enough to bootstrap a cluster, and short enough to wait for. */
const firstValidity = 25_000;

/** A certificate directory as the kubelet mounts a Secret: the files link through `..data`, which is swapped. */
class MountedSecret {
  readonly directory: string;
  authority: KeyedCertificate;
  #version = 0;

  constructor(directory: string, ca: KeyedCertificate) {
    this.directory = directory;
    this.authority = ca;
  }

  file(name: "tls.crt" | "tls.key" | "ca.crt"): string {
    return join(this.directory, name);
  }

  async renew(name: string, notAfter: number): Promise<void> {
    this.#version += 1;
    const version = `..version-${this.#version}`;
    await mkdir(join(this.directory, version), { recursive: true });
    const words = { name, hosts: ["127.0.0.1", "localhost", name] };
    const { certificate, key } = await issueCertificate(this.authority, words, Date.now() - 1_000, notAfter);
    const content = { "tls.crt": certificate, "tls.key": key, "ca.crt": this.authority.certificate };
    for (const [file, text] of Object.entries(content)) {
      await writeFile(join(this.directory, version, file), text);
      await symlink(join("..data", file), join(this.directory, file)).catch(() => undefined);
    }
    await symlink(version, join(this.directory, "..data-new"));
    await rename(join(this.directory, "..data-new"), join(this.directory, "..data"));
  }
}

/** Returns the name in the certificate that a port presents to a client with this secret. */
async function getPresentedName(port: number, secret: MountedSecret): Promise<string | undefined> {
  const [cert, key, ca] = await Promise.all(
    (["tls.crt", "tls.key", "ca.crt"] as const).map((name) => readFile(secret.file(name))),
  );
  assert.ok(cert !== undefined && key !== undefined && ca !== undefined);
  const socket = connect({ host: "127.0.0.1", port, cert, key, ca });
  try {
    await once(socket, "secureConnect");
    const { CN } = socket.getPeerCertificate().subject;
    return typeof CN === "string" ? CN : undefined;
  } finally {
    socket.destroy();
  }
}

/**
 * Starts all nodes, each with its own mounted secret for peer traffic.
 * @returns the secrets by node ID
 */
async function startWithSecrets(
  running: RunningCluster,
  directory: string,
  wanted: { authority: KeyedCertificate; notAfter: number; nameOf: (id: string) => string },
): Promise<Map<string, MountedSecret>> {
  const secrets = new Map<string, MountedSecret>();
  for (const { id, write } of running.cluster.members) {
    const secret = new MountedSecret(join(directory, id), wanted.authority);
    secrets.set(id, secret);
    await secret.renew(wanted.nameOf(id), wanted.notAfter);
    const files = {
      cert_file: secret.file("tls.crt"),
      key_file: secret.file("tls.key"),
      ca_file: secret.file("ca.crt"),
    };
    await write({ p2p: { tls: { enabled: true, ...files } } });
    running.launch(id);
  }
  await running.ready();
  return secrets;
}

test("etcd and all its clients reload certificates that are renewed in place before the old ones expire", async (t) => {
  const now = Date.now();
  const ca = await createCa("renewals", now - 1_000, now + day);
  const directory = await mkdtemp(join(tmpdir(), "quorumkit-renewal-"));
  const running = await RunningCluster.create(t, 3);
  running.atEnd(() => rm(directory, { recursive: true, force: true }));
  const ends = Date.now() + firstValidity;
  const secrets = await startWithSecrets(running, directory, {
    authority: ca,
    notAfter: ends,
    nameOf: (id) => `${id}-old`,
  });
  const first = secrets.get("node-1");
  assert.ok(first !== undefined);
  assert.equal(await getPresentedName(running.setup("node-2").ports.client, first), "node-2-old");

  for (const [id, secret] of secrets) await secret.renew(`${id}-new`, Date.now() + day);
  for (const [id, secret] of secrets) {
    const { client, peer } = running.setup(id).ports;
    // Nodes detect the change automatically, and etcd reads the files on each handshake.
    for (const port of [client, peer]) await until(async () => (await getPresentedName(port, secret)) === `${id}-new`);
    await until(async () => {
      const text = await (await fetch(`${running.setup(id).metricsUrl}/metrics`)).text();
      const end = /tls_certificate_expiry_timestamp_seconds\{use="p2p"\} (\d+)/.exec(text)?.[1];
      return Number(end) * 1000 > ends + 1_000;
    });
  }

  // From here on every handshake with an old certificate fails.
  await until(() => Date.now() > ends + 1_000, firstValidity + 20_000);
  for (const id of ["node-1", "node-2"]) {
    const { members } = (await running.expectOk(id, "/api/v1/cluster/health")) as { members: { reachable: boolean }[] };
    assert.deepEqual(
      members.map(({ reachable }) => reachable),
      [true, true, true],
    );
  }
  await running.kill("node-3");
  running.launch("node-3");
  await running.ready();
  await running.put("node-3", "after", 1);
  const leader = await running.leader();
  const [target = ""] = running.others(leader);
  await running.expectOk(target, "/api/v1/cluster/transfer-leadership", {
    method: "POST",
    body: { target_node: target },
  });
  assert.equal(await running.leader(), target);
});

test("replaces the CA on one node at a time while clients write", async (t) => {
  const now = Date.now();
  const [old, next] = await Promise.all(["old", "next"].map((name) => createCa(name, now - 1_000, now + day)));
  assert.ok(old !== undefined && next !== undefined);
  const directory = await mkdtemp(join(tmpdir(), "quorumkit-authority-"));
  const running = await RunningCluster.create(t, 3);
  running.atEnd(() => rm(directory, { recursive: true, force: true }));
  const secrets = await startWithSecrets(running, directory, {
    authority: old,
    notAfter: now + day,
    nameOf: (id) => id,
  });

  const state = { isWriting: true };
  let written = 0;
  const writing = (async () => {
    while (state.isWriting) {
      const ids = running.others();
      // A client tries the next node if a write fails.
      const statuses: number[] = [];
      do {
        const id = ids[(written + statuses.length) % ids.length] ?? "";
        statuses.push((await running.request(id, `/api/v1/kv/key-${written}`, { method: "PUT", body: 1 })).status);
      } while (statuses.at(-1) !== 200 && statuses.length < 30);
      assert.equal(statuses.at(-1), 200, `write ${written}: ${statuses.join()}`);
      written += 1;
    }
  })();
  for (const [id, secret] of secrets) {
    secret.authority = next;
    await secret.renew(id, now + day);
    running.process(id).kill("SIGHUP");
  }
  for (const id of running.others()) {
    await until(async () => {
      const { body } = await running.request(id, "/api/v1/ready");
      return (body as { handing_over: string[] }).handing_over.length === 0;
    }, 60_000);
  }
  for (const secret of secrets.values()) assert.ok(await getPresentedName(running.setup("node-1").ports.peer, secret));
  const former = new MountedSecret(join(directory, "former"), old);
  await former.renew("former", now + day);
  await assert.rejects(getPresentedName(running.setup("node-1").ports.client, former));
  state.isWriting = false;
  await writing;
  t.diagnostic(`${written} writes meanwhile`);
});

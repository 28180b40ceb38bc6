import assert from "node:assert/strict";
import { once } from "node:events";
import { writeFile } from "node:fs/promises";
import { connect, type PeerCertificate } from "node:tls";
import { test } from "node:test";
import { call, recordingLog, startTestNode, temporaryDirectory, testConfig } from "../node/testing/in-process-node.ts";
import { startNode } from "../node/start.ts";
import { CertificateFiles, CertificateSet } from "./certificates.ts";
import { readMaterial } from "./material.ts";
import { writeTestCertificate } from "./testing/certificates.ts";

/** Returns the certificate that a server presents and the negotiated protocol. */
async function getServerCertificate(port: number | undefined, options: { maxVersion?: "TLSv1.2" } = {}) {
  const socket = connect({ host: "127.0.0.1", port: port ?? 0, rejectUnauthorized: false, ...options });
  try {
    await once(socket, "secureConnect");
    const certificate: PeerCertificate = socket.getPeerCertificate();
    return { name: certificate.subject.CN, protocol: socket.getProtocol() };
  } finally {
    socket.destroy();
  }
}

/** Resolves with the first log record that has the given message. */
async function waitForLogRecord(records: Record<string, unknown>[], message: string): Promise<Record<string, unknown>> {
  for (;;) {
    const found = records.find(({ msg }) => msg === message);
    if (found !== undefined) return found;
    await new Promise((resolve) => setTimeout(resolve, 20));
  }
}

test("API and metrics serve a renewed certificate without a restart, and ignore an invalid one", async (t) => {
  const directory = await temporaryDirectory(t);
  const { certFile, keyFile } = await writeTestCertificate(directory, { name: "first" });
  const tls = { enabled: true, cert_file: certFile, key_file: keyFile, min_version: "TLSv1.3" };
  const node = await startTestNode(t, { api: { tls }, monitoring: { tls: true } });
  for (const port of [node.tlsPort, node.metricsPort]) {
    assert.deepEqual(await getServerCertificate(port), { name: "first", protocol: "TLSv1.3" });
    await assert.rejects(getServerCertificate(port, { maxVersion: "TLSv1.2" }), /alert|ECONNRESET/i);
  }

  const { notAfter } = await writeTestCertificate(directory, { name: "second", days: 40 });
  const record = await waitForLogRecord(node.records, "certificate reloaded");
  assert.equal(record["not_after"], notAfter.toISOString());
  for (const port of [node.tlsPort, node.metricsPort]) assert.equal((await getServerCertificate(port)).name, "second");

  await writeFile(certFile, "not a certificate");
  const rejection = await waitForLogRecord(node.records, "new certificate rejected; keeping the previous one");
  assert.match(String(rejection["reason"]), /^api\.tls\.cert_file: .*node\.crt does not contain a PEM certificate$/);
  for (const port of [node.tlsPort, node.metricsPort]) assert.equal((await getServerCertificate(port)).name, "second");
});

test("offers only the configured ciphers, and prefers their order unless prefer_server_ciphers is off", async (t) => {
  const { certFile, keyFile } = await writeTestCertificate(await temporaryDirectory(t));
  const api = { tls: { enabled: true, cert_file: certFile, key_file: keyFile, min_version: "TLSv1.2" } };
  const ciphers = ["ECDHE-ECDSA-AES256-GCM-SHA384", "ECDHE-ECDSA-CHACHA20-POLY1305"];
  const offered = ["ECDHE-ECDSA-AES128-GCM-SHA256", ...ciphers.toReversed()].join(":");
  const negotiate = async (prefer: boolean) => {
    const node = await startTestNode(t, { api, security: { tls: { ciphers, prefer_server_ciphers: prefer } } });
    const client = { host: "127.0.0.1", port: node.tlsPort ?? 0, rejectUnauthorized: false };
    const socket = connect({ ...client, maxVersion: "TLSv1.2", ciphers: offered });
    await once(socket, "secureConnect");
    const { name } = socket.getCipher();
    socket.destroy();
    return name;
  };
  assert.deepEqual([await negotiate(true), await negotiate(false)], ciphers);
});

test("a reload also rechecks the certificates", async (t) => {
  const directory = await temporaryDirectory(t);
  const paths = await writeTestCertificate(directory);
  const { log } = recordingLog();
  let elapsed = 0;
  const now = () => Date.now() + elapsed;
  const files = await CertificateFiles.open({ use: "api", option: "api.tls", paths, log, now });
  t.after(() => {
    files.close();
  });
  const reported: Date[] = [];
  files.onChange(({ notAfter }) => reported.push(notAfter));
  assert.equal(await files.check(), false);
  const { notAfter } = await writeTestCertificate(directory, { days: 50 });
  assert.equal(await files.check(), true);
  assert.deepEqual(reported, [notAfter]);
  assert.deepEqual(files.notAfter, notAfter);
  // An expired certificate does not replace a valid one.
  await writeTestCertificate(directory, { days: 10 });
  elapsed = 20 * 86_400_000;
  assert.equal(await files.check(), false);
  assert.deepEqual(files.notAfter, notAfter);
});

test("health reports the days left and the metric reports the expiry time", async (t) => {
  const directory = await temporaryDirectory(t);
  const { certFile, keyFile, notAfter } = await writeTestCertificate(directory, { days: 14 });
  const tls = { enabled: true, cert_file: certFile, key_file: keyFile };
  const node = await startTestNode(t, { api: { tls, plain_http: "serve" } });
  const plain = `http://127.0.0.1:${node.apiPort ?? 0}`;
  const { body } = await call(plain, "/api/v1/health/detailed");
  const checks = body["checks"] as { name: string; status: string; details: Record<string, unknown> }[];
  const check = checks.find(({ name }) => name === "certificates");
  assert.equal(check?.status, "degraded");
  assert.deepEqual(check.details, { api_days_left: 13 });
  const metrics = await (await fetch(`http://127.0.0.1:${node.metricsPort ?? 0}/metrics`)).text();
  const line = `coordinator_tls_certificate_expiry_timestamp_seconds{use="api"} ${notAfter.getTime() / 1000}`;
  assert.ok(metrics.includes(line), line);

  const { log } = recordingLog();
  const late = new CertificateSet(log, () => notAfter.getTime() + 1);
  t.after(() => {
    late.close();
  });
  await late.open({ use: "p2p", option: "p2p.tls", paths: { certFile, keyFile } });
  assert.equal(late.health()?.status, "unhealthy");
  assert.equal(new CertificateSet(log, Date.now).health(), undefined);
});

test("fails startup and names the files if they do not match", async (t) => {
  const one = await temporaryDirectory(t);
  const other = await temporaryDirectory(t);
  const { certFile } = await writeTestCertificate(one);
  const { keyFile } = await writeTestCertificate(other);
  const { log } = recordingLog();
  const start = async (key_file: string, extra: Record<string, unknown> = {}) =>
    startNode(
      testConfig(await temporaryDirectory(t), {
        api: { tls: { enabled: true, cert_file: certFile, key_file, ...extra } },
      }),
      { log, ports: { api: 0, tls: 0, metrics: 0 } },
    );
  await assert.rejects(start(keyFile), /api\.tls\.key_file: .* does not match the certificate/);
  await assert.rejects(start(certFile), /api\.tls\.key_file: .* does not contain a PEM private key/);
  await assert.rejects(
    start(keyFile, { ca_file: keyFile }),
    /api\.tls\.ca_file: .* does not contain a PEM certificate/,
  );
});

test("requires a peer certificate to be valid for both server and client authentication", async (t) => {
  const directory = await temporaryDirectory(t);
  const server = await writeTestCertificate(directory, { usage: "serverAuth" });
  await assert.rejects(
    readMaterial("p2p.tls", server),
    /p2p\.tls\.cert_file: .* lacks clientAuth; issue a certificate with/,
  );
  await readMaterial("api.tls", server);
  await readMaterial("p2p.tls", await writeTestCertificate(directory, { usage: "serverAuth,clientAuth" }));
  await readMaterial("p2p.tls", await writeTestCertificate(directory));
});

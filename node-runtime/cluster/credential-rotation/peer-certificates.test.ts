import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { on } from "node:events";
import { copyFile, readFile } from "node:fs/promises";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { test, type TestContext } from "node:test";
import { createTestCa, writeCertificate } from "../../../test/support/certificates.ts";
import { createTestDirectory } from "../formation/testing/forming-node.ts";
import { createCaAndCertificate } from "../peer-auth/testing/certificates.ts";
import { isRotating } from "./next-step.ts";
import { PeerCertificates } from "./peer-certificates.ts";

const log = { warn: () => undefined, error: () => undefined };

/** Creates the configured files, and certificates from two CAs. */
async function createCertificateFiles(t: TestContext) {
  const directory = await createTestDirectory(t);
  const [old, next] = await Promise.all([
    createCaAndCertificate(directory, "old"),
    createCaAndCertificate(directory, "next"),
  ]);
  const paths = {
    certFile: join(directory, "node.crt"),
    keyFile: join(directory, "node.key"),
    caFile: join(directory, "ca.crt"),
  };
  const use = async (from: typeof old): Promise<void> => {
    for (const name of ["certFile", "keyFile", "caFile"] as const) await copyFile(from[name], paths[name]);
  };
  await use(old);
  const open = async ({
    isKnown = false,
    members = [] as string[],
    address = "127.0.0.1",
  } = {}): Promise<PeerCertificates> => {
    const options = { paths, dataDirectory: directory, isKnown, address, members, log, now: Date.now };
    const certificates = await PeerCertificates.open(options);
    t.after(() => {
      certificates.close();
    });
    return certificates;
  };
  return { old, next, use, open };
}

test("applies certificates from a different CA only step by step", async (t) => {
  const { old, next, use, open } = await createCertificateFiles(t);
  const certificates = await open();
  const before = await readFile(certificates.files.certFile, "utf8");
  assert.ok(before.startsWith(await readFile(old.certFile, "utf8")));
  await use(next);
  await certificates.check();
  assert.ok(isRotating(certificates));
  assert.equal(await readFile(certificates.files.certFile, "utf8"), before);
  const trusted = async (): Promise<number> =>
    (await readFile(certificates.files.caFile, "utf8")).split("BEGIN CERTIFICATE").length - 1;
  const seen: number[] = [];
  const restart = async (): Promise<void> => {
    seen.push(await trusted());
  };
  await certificates.accept(restart);
  await certificates.show();
  assert.ok((await readFile(certificates.files.certFile, "utf8")).startsWith(await readFile(next.certFile, "utf8")));
  await certificates.drop(restart);
  assert.deepEqual(seen, [2, 1]);
  assert.ok(!isRotating(certificates));
});

test("a member that starts with new files keeps its previous certificate, but a new or removed node does not", async (t) => {
  const { use, next, open } = await createCertificateFiles(t);
  const { shows } = (await open()).inUse;
  await use(next);
  const startFakeMember = await open({ isKnown: true });
  assert.equal(startFakeMember.inUse.shows, shows);
  assert.equal(startFakeMember.inUse.accepts.length, 2);
  assert.ok(isRotating(startFakeMember));
  assert.ok(!isRotating(await open()));
});

test("a new CA with more names keeps the previous certificate, unless the node's own address is new", async (t) => {
  const { use, open } = await createCertificateFiles(t);
  const { shows } = (await open()).inUse;
  const files = await writeCertificate(
    await createTestCa(),
    await createTestDirectory(t),
    "west.example.com",
    "10.0.0.9",
  );
  await use({ certFile: files.certificate, keyFile: files.key, caFile: files.authority });
  assert.equal((await open({ isKnown: true })).inUse.shows, shows);
  const moved = await open({ isKnown: true, address: "10.0.0.9" });
  assert.equal(moved.inUse.shows, moved.desired.shows);
});

/**
 * Stands in for a member's etcd that trusts one CA. Uses openssl because Node.js sends no alert when it rejects a
 * certificate.
 */
async function startFakeMember(
  t: TestContext,
  { caFile, certFile, keyFile }: Awaited<ReturnType<typeof createCaAndCertificate>>,
) {
  const server = spawn("openssl", [
    "s_server",
    "-www",
    "-accept",
    "127.0.0.1:0",
    "-cert",
    certFile,
    "-key",
    keyFile,
    "-Verify",
    "1",
    "-verify_return_error",
    "-CAfile",
    caFile,
  ]);
  t.after(() => server.kill());
  for await (const [line] of on(createInterface(server.stdout), "line")) {
    const address = /^ACCEPT (\S+)$/.exec(String(line))?.[1];
    if (address !== undefined) return `https://${address}`;
  }
  throw new Error("openssl does not listen");
}

test("a member removed while it was down presents the new certificate once the others reject the old one", async (t) => {
  const { use, old, next, open } = await createCertificateFiles(t);
  const { shows } = (await open()).inUse;
  await use(next);
  const before = await startFakeMember(t, old);
  const after = await startFakeMember(t, next);
  const gone = "https://127.0.0.1:1";
  assert.equal((await open({ isKnown: true, members: [gone] })).inUse.shows, shows);
  assert.equal((await open({ isKnown: true, members: [before, after, gone] })).inUse.shows, shows);
  const late = await open({ isKnown: true, members: [after, gone] });
  assert.equal(late.inUse.shows, late.desired.shows);
});

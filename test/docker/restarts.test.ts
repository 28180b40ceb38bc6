/** A container cluster survives certificate renewal, container restarts and a restart of the Docker engine. */
import assert from "node:assert/strict";
import { rmSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { buildImages, type Docker, startDedicatedDocker } from "../support/docker.ts";
import { provideImages } from "../support/images.ts";
import { freePorts } from "../support/ports.ts";
import type { Changes } from "../support/pulumi-project.ts";
import { temporaryFolder } from "../support/temporary.ts";
import { readValue, underLoad } from "../support/under-load.ts";
import { timed, until } from "../support/until.ts";
import { ComposeStack } from "./compose-stack.ts";
import { createCertificate, getServedName } from "./served-certificate.ts";

const resources = new AsyncDisposableStack();
const folder = resources.use(temporaryFolder()).path;
let docker: Docker & { restart: () => Promise<void> };
let compose: ComposeStack;
let https: number;
let changes: Changes;

before(async () => {
  docker = await startDedicatedDocker();
  resources.defer(() => docker.stop());
  await buildImages(docker);
  await provideImages(docker);
  compose = await ComposeStack.open(docker);
  resources.defer(() => compose.remove());
  [https = 0] = await freePorts(1);
  const tls = { enabled: true, cert_file: join(folder, "fullchain.pem"), key_file: join(folder, "privkey.pem") };
  const nodes = { tls: { ...tls, ca_file: join(folder, "ca.pem") } };
  changes = { api: nodes, load_balancer: { https_port: https, redirect_http: false, tls } };
});

after(() => resources.disposeAsync());

/** Writes certificate and key as certbot does: new root-only files, and updated symlinks to them. */
async function renew(number: number): Promise<void> {
  const nodes = [1, 2, 3].map((node) => `coordinator-${node}`);
  const { certificate, key, ca } = await createCertificate(`certificate-${number}`, ...nodes);
  for (const [name, text] of Object.entries({ fullchain: certificate, privkey: key, ca })) {
    writeFileSync(join(folder, `${name}${number}.pem`), text, { mode: 0o600 });
    rmSync(join(folder, `${name}.pem`), { force: true });
    symlinkSync(`${name}${number}.pem`, join(folder, `${name}.pem`));
  }
}

/** Returns the certificate names that the load balancer and the nodes serve, in that order. */
const servedCertificates = () =>
  Promise.all([https, ...[0, 1, 2].map((number) => compose.ports.node + number)].map(getServedName));

const getPid = async (service: string) =>
  Number(await docker.docker("inspect", "--format", "{{.State.Pid}}", compose.container(service)));

/** Waits until everything has recovered automatically and the cluster still has its data. */
async function waitForRecovery(): Promise<void> {
  await until("all containers are well", 540_000, async () => {
    const states = await compose.states();
    // The nginx exporter's image has no tool for a health check.
    return states.every(([name, state]) => state === (name === "nginx-exporter" ? "running" : "healthy")) || undefined;
  });
  await until("a write is taken", 180_000, async () => {
    const headers = { "content-type": "application/json" };
    const request = { method: "PUT", headers, body: JSON.stringify("here"), signal: AbortSignal.timeout(5_000) };
    const response = await fetch(`${compose.balancer}/api/v1/kv/kept`, request).catch(() => undefined);
    return response?.ok === true || undefined;
  });
  assert.equal(await readValue(compose.balancer, "kept"), "here");
}

test("nodes and load balancer serve a certificate whose key only root can read", async () => {
  await renew(1);
  await compose.up(changes);
  assert.deepEqual(new Set(await servedCertificates()), new Set(["certificate-1"]));
  await waitForRecovery();
});

test("runbook commands work unchanged in a container, without --config", async () => {
  const output = await docker.docker(
    "exec",
    compose.container("coordinator-2"),
    "quorumkit-node",
    "free-space",
    "--json",
  );
  assert.equal((JSON.parse(output) as { ok: boolean }).ok, true);
});

test("pulumi up applies a renewed certificate while clients keep working", async (t) => {
  const serving = ["load-balancer", "coordinator-1", "coordinator-2", "coordinator-3"];
  const before = await Promise.all(serving.map(getPid));
  await underLoad(t, compose.balancer, async () => {
    await renew(2);
    assert.match(await compose.up(changes), /fullchain\.pem: has changed, reloaded without a restart/);
    await until(
      "it is shown",
      60_000,
      async () => (await servedCertificates()).every((name) => name === "certificate-2") || undefined,
    );
  });
  assert.deepEqual(await Promise.all(serving.map(getPid)), before);
});

test("the preview rejects what cannot change in place, and nothing is touched", async () => {
  const before = await compose.states();
  const renamed = await compose.failingPreview({ ...changes, name: "shop" });
  assert.match(renamed, /name cannot change from "coordinator" to "shop" in place \(migrate\)/);
  const subnet = await compose.failingPreview({ ...changes, target: { compose: { subnet: "10.213.86.0/24" } } });
  assert.match(subnet, /target\.compose\.subnet cannot change from 10\.213\.85\.0\/24 to 10\.213\.86\.0\/24/);
  assert.doesNotMatch(await compose.preview(changes), /replace/);
  assert.deepEqual(await compose.states(), before);
});

test("after a hot change, every crashed container recovers, even if all crash at once", async (t) => {
  changes = { ...changes, monitoring: { log_level: "debug" } };
  await compose.up(changes);
  const services = (await compose.states()).map(([name]) => name);
  for (const service of services) {
    const crashed = await getPid(service);
    process.kill(crashed, "SIGKILL");
    await until(`${service} is started again`, 180_000, async () => {
      const now = await getPid(service);
      return (now !== 0 && now !== crashed) || undefined;
    });
  }
  await timed(t, "one after the other", waitForRecovery);
  for (const crashed of await Promise.all(services.map(getPid))) process.kill(crashed, "SIGKILL");
  await timed(t, "all at once", waitForRecovery);
});

test("a restarted container serves again", async () => {
  for (const service of ["load-balancer", "prometheus", "alertmanager", "coordinator-1"]) {
    await docker.docker("restart", compose.container(service));
  }
  await waitForRecovery();
  assert.deepEqual(new Set(await servedCertificates()), new Set(["certificate-2"]));
});

test("everything recovers automatically after a restart of the Docker engine", async (t) => {
  await docker.restart();
  await timed(t, "after the engine's restart", waitForRecovery);
  assert.deepEqual(new Set(await servedCertificates()), new Set(["certificate-2"]));
  assert.doesNotMatch(await compose.preview(changes), /replace/);
});

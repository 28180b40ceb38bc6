/** The doctor's checks against standby regions with TLS, each on its own loopback address. The Pulumi state is written here. */
import assert from "node:assert/strict";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { test, type TestContext } from "node:test";
import * as z from "zod";
import type { Finding } from "../../cli/doctor/checks.ts";
import { Client } from "../../cli/doctor/deployment/client.ts";
import { examineDeployment } from "../../cli/doctor/deployment/examine.ts";
import { parseStackState } from "../../cli/doctor/deployment/state.ts";
import { createCa, issueCertificate } from "../../components/provider/security/ca.ts";
import { startTestNode, temporaryDirectory, type TestNode } from "../../node-runtime/node/testing/in-process-node.ts";
import { serveDns } from "../support/dns.ts";
import { listProblems } from "../support/doctor.ts";
import { freePorts } from "../support/ports.ts";
import { until } from "../support/until.ts";

const token = "the-token-that-these-regions-share-0123";
const shared = "orders.example.com";
const addresses = { east: "127.0.0.11", west: "127.0.0.12", witness: "127.0.0.13" };
const regionNames = ["east", "west"] as const;
const day = 86_400_000;

type Name = keyof typeof addresses;

async function prepareRegions(t: TestContext) {
  const directory = await temporaryDirectory(t);
  const [port = 0] = await freePorts(1);
  const validity = [Date.now() - day, Date.now() + 365 * day] as const;
  const ca = await createCa("orders", ...validity);
  const caFile = join(directory, "ca.crt");
  await writeFile(caFile, ca.certificate);
  const records = new Map([
    ...regionNames.map((name) => [`${name}.${shared}`, addresses[name]] as const),
    [shared, addresses.east],
  ]);
  const dns = await serveDns(records);
  t.after(dns.stop);
  const client = new Client({ dnsServer: dns.server });
  // The nodes use addresses, because they would send queries to this host's resolver.
  const url = (name: Name) => `https://${addresses[name]}:${port}`;
  const nodes = new Map<Name, TestNode>();

  const start = async (name: Name) => {
    const hosts = [addresses[name], `${name}.${shared}`, shared];
    const { certificate, key } = await issueCertificate(ca, { name, hosts }, ...validity);
    const tls = { enabled: true, cert_file: join(directory, `${name}.crt`), key_file: join(directory, `${name}.key`) };
    await writeFile(tls.cert_file, certificate);
    await writeFile(tls.key_file, key, { mode: 0o600 });
    const multiRegion = {
      mode: "standby",
      region: name,
      primary: "east",
      witnesses: [url("witness")],
      witness_token: token,
      regions: regionNames.map((each) => ({ name: each, url: url(each) })),
      ca_file: caFile,
      disaster_recovery: { lease: "6s" },
    };
    const backup = { enabled: true, storage: { path: join(directory, `${name}-backups`), encryption: false } };
    const config = {
      api: { host: addresses[name], tls, plain_http: "off" },
      security: { admin_token: token, auth: { enabled: true } },
      ...(name === "witness" ? {} : { multi_region: multiRegion, backup }),
    };
    nodes.set(name, await startTestNode(t, config, { ports: { api: 0, tls: port, metrics: 0 } }));
  };

  const list = regionNames.map((name) => ({ name, members: 1, endpoint: `https://${name}.${shared}:${port}` }));
  const examine = async (type: string, inputs: object, outputs: object) => {
    const state = parseStackState({
      deployment: { resources: [{ urn: `urn:pulumi:s::p::${type}::orders`, type, inputs, outputs }] },
    });
    const context = { client, stack: "prod", extraCa: [], adminToken: undefined, now: Date.now };
    const findings: Finding[] = [];
    for await (const finding of examineDeployment(state, { ...context, outOfScope: () => undefined }))
      findings.push(finding);
    const text = findings.map(({ state: result, name, found }) => `${result} ${name}: ${found}`).join("\n");
    // No drill has run, and these regions have no witness pod.
    const problems = listProblems(findings).filter(
      (each) => !["warning Restore drill", "unknown Witness"].includes(each),
    );
    return { problems, text };
  };
  const examineRegion = (here: Name) => {
    const regions = {
      mode: "standby",
      here,
      list,
      dns: { host: shared },
      disasterRecovery: { replicationLagThreshold: "5s" },
    };
    return examine(
      "quorumkit:kubernetes:KubernetesCluster",
      { name: "orders", system: "coordinator", backup: { enabled: true }, regions },
      { address: url(here), adminToken: token, caCertificate: ca.certificate, nodeIds: ["node-1"] },
    );
  };
  const endpoint = (name: Name) => ({ url: url(name), ca: [ca.certificate], token });
  return {
    records,
    start,
    stop: async (name: Name) => nodes.get(name)?.stop(),
    post: (name: Name, path: string, body: object) =>
      client.request(endpoint(name), path, { method: "POST", body: JSON.stringify(body) }),
    listKeys: async (name: Name) =>
      (await client.json(endpoint(name), "/api/v1/kv", z.object({ entries: z.array(z.unknown()) }))).entries,
    /** Waits until a stack has exactly these problems, and returns its findings as text. */
    expect: (stack: Name | "global", expected: string[]) =>
      until(`${stack} has ${expected.join(", ") || "no problem"}`, 60_000, async () => {
        const { problems, text } = await (stack === "global"
          ? examine("quorumkit:aws:RegionRecords", { host: shared, mode: "standby", regions: list }, {})
          : examineRegion(stack));
        assert.deepEqual(problems, expected, text);
        return text;
      }),
  };
}

test("follows standby regions from the first one alone, through DNS mistakes, to the loss of the primary", async (t) => {
  const { records, start, stop, post, listKeys, expect } = await prepareRegions(t);

  await start("east");
  await expect("east", [
    "failed DNS",
    "failed Primary",
    "failed Region links",
    "failed Replication",
    "failed Regional failover",
    "unknown Write and read",
  ]);
  await post("east", "/api/v1/regions/bootstrap", {});
  assert.match(await expect("east", ["warning Region links", "warning Regional failover"]), /east serves alone/);

  await start("west");
  await start("witness");
  assert.match(await expect("east", []), /ok Region links: west reaches east .*a quorum of witnesses/);
  assert.match(await expect("west", []), /wrote a key at the primary east and read it back at west/);
  assert.match(await expect("global", []), /orders\.example\.com resolves to east, which is the primary/);
  assert.deepEqual(await listKeys("east"), []);

  // The other checks use the load balancer's address, so they still pass.
  records.set(`west.${shared}`, addresses.east);
  assert.match(
    await expect("west", ["failed DNS"]),
    /resolves to 127\.0\.0\.11, but this stack's load balancer has 127\.0\.0\.12/,
  );
  await expect("global", ["failed Primary"]);
  records.delete(`west.${shared}`);
  assert.match(await expect("west", ["failed DNS"]), /west\.orders\.example\.com has no DNS record/);
  await expect("global", ["warning Health check"]);
  records.set(`west.${shared}`, addresses.west).set(shared, addresses.witness);
  assert.match(await expect("east", ["failed DNS"]), /not the endpoint of any region/);
  records.set(shared, addresses.west);
  assert.match(await expect("east", ["failed DNS"]), /resolves to west, which does not accept writes/);

  await stop("east");
  assert.match(await expect("west", ["failed Region links", "failed Regional failover"]), /west cannot reach east/);
  await expect("global", ["failed Health check"]);
  await expect("east", [
    "failed Endpoint",
    "unknown Port forward",
    "unknown Members",
    "unknown Region links",
    "unknown Write and read",
    "unknown Backups",
  ]);
});

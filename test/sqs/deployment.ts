/** Coordinators for the SQS tests, and the environment that points clients at them. */
import assert from "node:assert/strict";
import { hash } from "node:crypto";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { readClusterSpec } from "@quorumkit/schema";
import { createCa, issueCertificate } from "../../components/provider/security/ca.ts";
import { startBalancer } from "../support/balancer.ts";
import { freePorts } from "../support/ports.ts";
import { createNodeSetup, RunningCluster, spawnNode } from "../support/running-cluster.ts";
import { folderFor } from "../support/temporary.ts";
import { until } from "../support/until.ts";
import { python } from "./python.ts";

/** The nodes have only its hash, as with every key that a stack generates. */
export const hashedKey = "the-hashed-key/of+the-sqs-clients-0123456789";
export const signer = { AWS_ACCESS_KEY_ID: "signer", AWS_SECRET_ACCESS_KEY: "the-plain-key-0123456789" } as const;
export const monitorKey = "the-key-that-finds-the-leader";

const permissions = ["worker", "submitter", "tasks:manage"];
export const security: Record<string, unknown> = {
  auth: { enabled: true },
  api_keys: [
    { name: "app", key_hash: hash("sha256", hashedKey), permissions },
    { name: signer.AWS_ACCESS_KEY_ID, key: signer.AWS_SECRET_ACCESS_KEY, permissions },
    { name: "monitor", key: monitorKey, permissions: ["readonly"] },
  ],
};

export type Environment = Record<string, string> & { ADDRESS: string; HOME: string };

/** The home folder is empty, so that no client finds a real AWS profile. */
function createEnvironment(t: TestContext, address: string): Environment {
  return {
    PATH: process.env["PATH"] ?? "",
    HOME: folderFor(t),
    PYTHONPYCACHEPREFIX: join(python, "../../bytecode"),
    AWS_EC2_METADATA_DISABLED: "true",
    ADDRESS: address,
    AWS_ACCESS_KEY_ID: hashedKey,
    AWS_SECRET_ACCESS_KEY: "unused",
  };
}

export async function startSingleNode(t: TestContext, config: Record<string, unknown> = {}): Promise<Environment> {
  const setup = await createNodeSetup(config);
  t.after(setup.remove);
  await spawnNode(setup);
  return createEnvironment(t, setup.url);
}

/** Starts three members behind the load balancer, whose certificate is from a CA like that of a stack. */
export async function startCluster(
  t: TestContext,
  loadBalancer: object = {},
): Promise<{
  running: RunningCluster;
  env: Environment;
  metricsUrl: string;
  restartBalancer: (whileDown: () => Promise<unknown>) => Promise<void>;
}> {
  const running = await RunningCluster.start(t, 3, { security });
  const [http = 0, https = 0, status = 0, metrics = 0, requests = 0] = await freePorts(5);
  const validity = [Date.now(), Date.now() + 86_400_000] as const;
  const ca = await createCa("test", ...validity);
  const { certificate, key } = await issueCertificate(ca, { name: "server", hosts: ["127.0.0.1"] }, ...validity);
  const folder = folderFor(t);
  const write = (name: string, text: string) => writeFile(join(folder, name), text).then(() => join(folder, name));
  const tls = { enabled: true, cert_file: await write("tls.crt", certificate), key_file: await write("tls.key", key) };
  const { value: spec, errors } = readClusterSpec({
    name: "test",
    system: "coordinator",
    members: 3,
    load_balancer: { http_port: http, https_port: https, tls, ...loadBalancer },
  });
  assert.ok(spec, JSON.stringify(errors));
  const launchBalancer = async () => {
    const { url, program } = await startBalancer(t, spec, running.cluster.members, { status, metrics, requests });
    await until("a node is routed", 60_000, async () => (await fetch(`${url}/health`)).ok || undefined);
    return program;
  };
  let balancer = await launchBalancer();
  const caFile = await write("ca.crt", ca.certificate);
  const env = createEnvironment(t, `https://127.0.0.1:${https}`);
  return {
    running,
    restartBalancer: async (whileDown) => {
      await balancer.stop();
      await whileDown();
      balancer = await launchBalancer();
    },
    metricsUrl: `http://127.0.0.1:${metrics}/metrics`,
    env: { ...env, AWS_CA_BUNDLE: caFile, NODE_EXTRA_CA_CERTS: caFile },
  };
}

/** Starts the servers that the artifacts benchmark compares. Each stops with the `resources` that it is given. */
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { getCACertificates, setDefaultCACertificates } from "node:tls";
import { stringify } from "yaml";
import { type CertificateFiles, createTestCa, writeCertificate } from "../../support/certificates.ts";
import { freePorts } from "../../support/ports.ts";
import { createNodeSetup, spawnNode } from "../../support/running-cluster.ts";
import { temporaryFolder } from "../../support/temporary.ts";
import { ensureDebianPackages } from "../../support/toolchain.ts";
import { until } from "../../support/until.ts";
import { type S3Server, startS3Server } from "../../support/versitygw.ts";
import { startProgram } from "../processes.ts";

const bucket = "artifacts";

export interface Server {
  url: string;
  pid: number;
  /** The file of the CA that clients must trust. */
  ca?: string | undefined;
  /** The processes of the load balancer in front of it. */
  proxyPids?: readonly number[];
}

interface ServerOptions {
  s3?: S3Server | undefined;
  /** For the server's own listener. Its CA is that of the bucket too. */
  tls?: CertificateFiles | undefined;
}

/** Creates a certificate for all servers, and makes this process trust its CA. */
export async function createCertificate(resources: AsyncDisposableStack): Promise<CertificateFiles> {
  const ca = await createTestCa();
  setDefaultCACertificates([...getCACertificates(), ca.certificate]);
  return writeCertificate(ca, resources.use(temporaryFolder()).path, "bench", "127.0.0.1");
}

/** Starts a single node, on the filesystem or with its blocks in `s3`. */
export async function startNode(
  resources: AsyncDisposableStack,
  program: string,
  { s3, tls }: ServerOptions = {},
): Promise<Server> {
  const [tlsPort = 0] = await freePorts(1);
  const api = tls && {
    tls: { enabled: true, cert_file: tls.certificate, key_file: tls.key },
    tls_port: tlsPort,
    plain_http: "serve",
  };
  const setup = await createNodeSetup({ system: "maif", api, artifacts: s3 === undefined ? {} : toS3Options(s3) });
  resources.defer(setup.remove);
  const node = await spawnNode({ ...setup, command: program }, tls && { NODE_EXTRA_CA_CERTS: tls.authority });
  resources.defer(async () => {
    node.process.kill();
    await node.ended;
  });
  return { url: tls ? `https://127.0.0.1:${tlsPort}` : setup.url, pid: node.process.pid ?? 0, ca: tls?.authority };
}

function toS3Options({ url, owner }: S3Server): object {
  const credentials = { access_key_id: owner.accessKeyId, secret_access_key: owner.secretAccessKey };
  return {
    // No block fits into the cache, so every read comes from the bucket.
    cache_size: "1Mi",
    storage: { backend: "s3", s3: { bucket, endpoint: url, path_style: true, ...credentials } },
  };
}

export async function startBucket(resources: AsyncDisposableStack, tls?: CertificateFiles): Promise<S3Server> {
  const s3 = await startS3Server({ keepAlive: true, tls });
  resources.defer(s3.stop);
  await s3.createBucket(bucket);
  return s3;
}

/** Without redirects, every byte passes through the registry, as it does through the node. */
function toS3Driver({ url, owner }: S3Server): object {
  const credentials = { accesskey: owner.accessKeyId, secretkey: owner.secretAccessKey };
  // `skipverify` selects a transport that does not wait for `100 Continue`. With versitygw, each part would wait for a second.
  const connection = { region: "us-east-1", regionendpoint: url, secure: url.startsWith("https:"), skipverify: true };
  return {
    s3: { bucket, rootdirectory: "/registry", ...connection, ...credentials },
    redirect: { disable: true },
  };
}

/** Starts Debian's docker-registry with the package's descriptor cache, but without authentication and request logs. */
export async function startDockerRegistry(
  resources: AsyncDisposableStack,
  { s3, tls }: ServerOptions = {},
): Promise<Server> {
  await ensureDebianPackages(["docker-registry"]);
  const { path } = resources.use(temporaryFolder());
  const [port = 0] = await freePorts(1);
  const driver = s3 === undefined ? { filesystem: { rootdirectory: join(path, "data") } } : toS3Driver(s3);
  const config = {
    version: 0.1,
    log: { level: "error", accesslog: { disabled: true } },
    storage: { ...driver, cache: { blobdescriptor: "inmemory" } },
    http: {
      addr: `127.0.0.1:${port}`,
      relativeurls: true,
      ...(tls && { tls: { certificate: tls.certificate, key: tls.key } }),
    },
  };
  await writeFile(join(path, "config.yml"), stringify(config));
  const registry = startProgram(["docker-registry", "serve", join(path, "config.yml")], {
    log: join(path, "log"),
    environment: { AWS_EC2_METADATA_DISABLED: "true" },
  });
  resources.defer(registry.stop);
  const url = `${tls ? "https" : "http"}://127.0.0.1:${port}`;
  await until("docker-registry responds", 60_000, async () => (await fetch(`${url}/v2/`)).ok || undefined);
  return { url, pid: registry.process.pid ?? 0, ca: tls?.authority };
}

/** A real local S3 server for tests, in its own folder. */
import { type ChildProcess, execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdir, mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import process from "node:process";
import { promisify } from "node:util";
import type { CertificateFiles } from "./certificates.ts";
import { freePorts } from "./ports.ts";
import { ensureVersitygw } from "./toolchain.ts";
import { until } from "./until.ts";

export interface Credentials {
  readonly accessKeyId: string;
  readonly secretAccessKey: string;
}

export interface S3Server {
  /** `http://<host>:<port>`, or `https` with a certificate. */
  readonly url: string;
  /** Credentials with full access. */
  readonly owner: Credentials;
  readonly pid: number;
  /** Kills the server and keeps its data. */
  crash(): Promise<void>;
  /** Starts it again after a crash, on the same port. */
  restart(): Promise<void>;
  /** Returns the folder that holds a bucket's objects as files. */
  bucketFolder: (name: string) => string;
  createBucket: (name: string) => Promise<void>;
  /** Adds a user with no access to other users' buckets. */
  addUnprivilegedUser: (name: string) => Promise<Credentials>;
  /** Can be called twice. */
  stop: () => Promise<void>;
  /** Returns the tail of its log. */
  log: () => string;
}

export interface S3ServerOptions {
  /** The folder of the buckets. Default: a temporary folder that is removed with the server. */
  directory?: string;
  /** The local address to listen on. Default: 127.0.0.1. */
  host?: string;
  /** Lets buckets enable versioning and object lock. */
  versioning?: boolean;
  /** Keeps connections open, as S3 does. By default, versitygw closes each after one request. */
  keepAlive?: boolean;
  /** Enables TLS. This process must trust the CA. */
  tls?: CertificateFiles | undefined;
}

const startMilliseconds = 90_000;
const keptCharacters = 20_000;
const owner: Credentials = { accessKeyId: "test-owner", secretAccessKey: "test-owner-secret" };

/**
 * Starts a server and waits until it responds.
 * @throws Error with its output if it does not start
 */
export async function startS3Server({
  directory,
  host = "127.0.0.1",
  versioning = false,
  keepAlive = false,
  tls,
}: S3ServerOptions = {}): Promise<S3Server> {
  const program = await ensureVersitygw();
  const own = await mkdtemp(join(tmpdir(), "quorumkit-buckets-"));
  const buckets = directory ?? join(own, "buckets");
  const iamDirectory = join(own, "people");
  for (const path of [buckets, iamDirectory]) await mkdir(path, { recursive: true });
  const [port = 0] = await freePorts(1);
  const address = `${host}:${port}`;
  const url = `${tls === undefined ? "http" : "https"}://${address}`;
  const env = {
    PATH: process.env["PATH"] ?? "",
    HOME: own,
    ...(tls && { SSL_CERT_FILE: tls.authority }),
    ROOT_ACCESS_KEY_ID: owner.accessKeyId,
    ROOT_SECRET_ACCESS_KEY: owner.secretAccessKey,
  };
  // Metadata goes into sidecar files, because a tmpfs may not support extended attributes.
  const versions = versioning ? ["--versioning-dir", await folder(own, "versions")] : [];
  const backend = ["posix", "--sidecar", await folder(own, "metadata"), ...versions, buckets];
  const options = ["--port", address, "--iam-dir", iamDirectory, "--iam-cache-disable", "--health", "/health"];
  if (keepAlive) options.push("--keep-alive");
  if (tls !== undefined) options.push("--cert", tls.certificate, "--key", tls.key);
  let text = "";
  const launch = (): { child: ChildProcess; exited: Promise<unknown> } => {
    const child = spawn(program, [...options, ...backend], { env, stdio: ["ignore", "pipe", "pipe"] });
    for (const stream of [child.stdout, child.stderr]) {
      stream.setEncoding("utf8").on("data", (part: string) => {
        text = (text + part).slice(-keptCharacters);
      });
    }
    return { child, exited: once(child, "exit") };
  };
  let running = launch();
  const kill = async (signal: NodeJS.Signals): Promise<void> => {
    running.child.kill(signal);
    await running.exited;
  };
  const stop = async (): Promise<void> => {
    await kill("SIGTERM");
    await rm(own, { recursive: true, force: true });
  };
  const ready = async (): Promise<void> => {
    try {
      await until("versitygw answers", startMilliseconds, async () => {
        if (running.child.exitCode !== null) throw new Error("it has ended");
        return (await fetch(`${url}/health`)).ok ? true : undefined;
      });
    } catch (error) {
      await stop();
      throw new Error(`versitygw did not start:\n${text}`, { cause: error });
    }
  };
  await ready();
  const admin = async (...args: string[]): Promise<void> => {
    const { accessKeyId, secretAccessKey } = owner;
    const auth = ["--access", accessKeyId, "--secret", secretAccessKey, "--endpoint-url", url];
    await promisify(execFile)(program, ["admin", ...auth, ...args], { env });
  };
  return {
    url,
    owner,
    get pid() {
      return running.child.pid ?? 0;
    },
    crash: () => kill("SIGKILL"),
    restart: () => {
      running = launch();
      return ready();
    },
    bucketFolder: (name) => join(buckets, name),
    createBucket: (name) => admin("create-bucket", "--bucket", name, "--owner", owner.accessKeyId),
    addUnprivilegedUser: async (name) => {
      const user = { accessKeyId: name, secretAccessKey: `${name}-secret` };
      await admin("create-user", "--access", name, "--secret", user.secretAccessKey, "--role", "user");
      return user;
    },
    stop,
    log: () => text,
  };
}

async function folder(parent: string, name: string): Promise<string> {
  const path = join(parent, name);
  await mkdir(path, { recursive: true });
  return path;
}

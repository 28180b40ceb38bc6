/** A real S3 service on this machine, in a folder of its own, for tests. */
import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdir, mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import process from "node:process";
import { promisify } from "node:util";
import { freePorts } from "./ports.ts";
import { provideVersitygw } from "./toolchain.ts";
import { until } from "./until.ts";

export interface Credentials {
  readonly accessKeyId: string;
  readonly secretAccessKey: string;
}

/** An S3 service that runs. */
export interface RunningBuckets {
  /** `http://<host>:<port>`. */
  readonly url: string;
  /** Of whoever may do everything. */
  readonly owner: Credentials;
  readonly pid: number;
  /** Where a bucket's objects are files. */
  bucketFolder: (name: string) => string;
  makeBucket: (name: string) => Promise<void>;
  /** Somebody who may do nothing with the buckets of others. */
  addStranger: (name: string) => Promise<Credentials>;
  /** Can be called twice. */
  stop: () => Promise<void>;
  /** Its last lines. */
  log: () => string;
}

export interface BucketsOptions {
  /** Where the buckets are; a folder that is removed with it where none is given. */
  directory?: string;
  /** Address of this machine at which it is reached. Default: 127.0.0.1. */
  host?: string;
  /** Lets buckets enable versioning and object lock. */
  versioning?: boolean;
}

const startMilliseconds = 30_000;
const keptCharacters = 20_000;
const owner: Credentials = { accessKeyId: "test-owner", secretAccessKey: "test-owner-secret" };

/** Starts one and waits until it answers. @throws Error with what it wrote where it doesn't */
export async function startBuckets({
  directory,
  host = "127.0.0.1",
  versioning = false,
}: BucketsOptions = {}): Promise<RunningBuckets> {
  const program = await provideVersitygw();
  const own = await mkdtemp(join(tmpdir(), "quorumkit-buckets-"));
  const buckets = directory ?? join(own, "buckets");
  const people = join(own, "people");
  for (const path of [buckets, people]) await mkdir(path, { recursive: true });
  const [port = 0] = await freePorts(1);
  const address = `${host}:${port}`;
  const url = `http://${address}`;
  const env = {
    PATH: process.env["PATH"] ?? "",
    HOME: own,
    ROOT_ACCESS_KEY_ID: owner.accessKeyId,
    ROOT_SECRET_ACCESS_KEY: owner.secretAccessKey,
  };
  // Metadata lies beside the objects and not in extended attributes, which a tmpfs needn't have.
  const versions = versioning ? ["--versioning-dir", await folder(own, "versions")] : [];
  const place = ["posix", "--sidecar", await folder(own, "metadata"), ...versions, buckets];
  const options = ["--port", address, "--iam-dir", people, "--iam-cache-disable", "--health", "/health"];
  const child = spawn(program, [...options, ...place], { env, stdio: ["ignore", "pipe", "pipe"] });
  const exited = once(child, "exit");
  let text = "";
  for (const stream of [child.stdout, child.stderr]) {
    stream.setEncoding("utf8").on("data", (part: string) => {
      text = (text + part).slice(-keptCharacters);
    });
  }
  const stop = async (): Promise<void> => {
    if (child.exitCode === null && child.signalCode === null) child.kill("SIGTERM");
    await exited;
    await rm(own, { recursive: true, force: true });
  };
  try {
    await until("versitygw answers", startMilliseconds, async () => {
      if (child.exitCode !== null) throw new Error("it has ended");
      return (await fetch(`${url}/health`)).ok ? true : undefined;
    });
  } catch (error) {
    await stop();
    throw new Error(`versitygw did not start:\n${text}`, { cause: error });
  }
  const admin = async (...args: string[]): Promise<void> => {
    const { accessKeyId, secretAccessKey } = owner;
    const who = ["--access", accessKeyId, "--secret", secretAccessKey, "--endpoint-url", url];
    await promisify(execFile)(program, ["admin", ...who, ...args], { env });
  };
  return {
    url,
    owner,
    pid: child.pid ?? 0,
    bucketFolder: (name) => join(buckets, name),
    makeBucket: (name) => admin("create-bucket", "--bucket", name, "--owner", owner.accessKeyId),
    addStranger: async (name) => {
      const stranger = { accessKeyId: name, secretAccessKey: `${name}-secret` };
      await admin("create-user", "--access", name, "--secret", stranger.secretAccessKey, "--role", "user");
      return stranger;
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

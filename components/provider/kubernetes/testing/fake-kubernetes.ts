/** An in-memory Kubernetes cluster for tests. */
import { connect as connectTcp } from "node:net";
import type { Duplex } from "node:stream";
import type { Context } from "../../core/handler.ts";
import type { KubernetesClient } from "../connection.ts";
import { KubernetesError } from "../requests.ts";

/** Stores objects by path and records the requests. */
export class FakeKubernetes implements KubernetesClient {
  readonly context = "test";
  readonly objects = new Map<string, unknown>();
  readonly logs = new Map<string, string>();
  readonly patches: [string, unknown][] = [];
  readonly applies: { path: string; manifest: unknown; fieldManager: string }[] = [];
  onApply: (path: string) => unknown = (path) => this.objects.get(path);
  readonly posts: [string, unknown][] = [];
  /** The deleted paths, each with its UID if one was given. */
  readonly removed: string[] = [];
  /** Called for each delete. */
  onRemove: (path: string) => void = () => undefined;
  /** Paths that this user may not read. */
  readonly forbidden = new Set<string>();
  /** Returns the created object, or throws the rejection. */
  onPost: (path: string, body: unknown) => unknown = (_path, body) => body;
  /** Called before each GET. */
  onGet: (path: string) => void = () => undefined;

  get = (path: string): Promise<unknown> => {
    this.onGet(path);
    const [plain = ""] = path.split("?");
    if (this.forbidden.has(plain)) return Promise.reject(new KubernetesError(403, `GET ${plain}: you may not`));
    return Promise.resolve(structuredClone(this.objects.get(plain)));
  };
  names = async (path: string): Promise<string[]> => {
    const list = (await this.get(path)) as { items: { metadata: { name: string } }[] } | undefined;
    return (list?.items ?? []).map(({ metadata }) => metadata.name);
  };
  text = (path: string): Promise<string | undefined> => Promise.resolve(this.logs.get(path));
  patch = (path: string, part: unknown): Promise<void> => {
    this.patches.push([path, part]);
    return Promise.resolve();
  };
  /** Records the request and returns the result of `onApply`. */
  apply = (path: string, manifest: unknown, fieldManager: string): Promise<unknown> => {
    this.applies.push({ path, manifest, fieldManager });
    return Promise.resolve(this.onApply(path));
  };
  post = async (path: string, body: unknown): Promise<unknown> => {
    this.posts.push([path, body]);
    return await this.onPost(path, body);
  };
  remove = (path: string, uid?: string, _signal?: AbortSignal, gracePeriodSeconds?: number): Promise<void> => {
    this.removed.push([path, uid ?? [], gracePeriodSeconds ?? []].flat().join(" "));
    this.onRemove(path);
    return Promise.resolve();
  };
  dial = ({ port }: { port: number }, stream: Duplex): Promise<void> => {
    const socket = connectTcp(port, "127.0.0.1");
    stream.pipe(socket).pipe(stream);
    socket.on("error", () => stream.destroy());
    stream.once("close", () => socket.destroy());
    return Promise.resolve();
  };
}

export interface PodOptions {
  revision?: string;
  rolls?: string;
  ready?: boolean;
  uid?: string;
  status?: Record<string, unknown>;
}

/** Returns a pod in the API's format. */
export function podObject(name: string, { revision = "r1", rolls = "a", ready = true, uid, status }: PodOptions = {}) {
  return {
    metadata: {
      name,
      uid: uid ?? `uid-${name}`,
      labels: { "controller-revision-hash": revision },
      annotations: { "quorumkit.io/checksum": rolls },
    },
    spec: { containers: [{ name: "node", image: "quorumkit/node:9" }] },
    status: { phase: "Running", conditions: [{ type: "Ready", status: ready ? "True" : "False" }], ...status },
  };
}

/** Returns a handler context that collects its log lines. */
export function testContext(): { context: Context; lines: string[] } {
  const lines: string[] = [];
  const log: Context["log"] = (severity, message) => {
    lines.push(`${severity}: ${message}`);
    return Promise.resolve();
  };
  return { context: { urn: "urn", log, signal: new AbortController().signal }, lines };
}

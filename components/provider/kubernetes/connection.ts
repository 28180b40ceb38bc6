/** The way to a Kubernetes cluster: its kubeconfig, requests to its API, and streams to ports of its pods. */
import { once } from "node:events";
import { existsSync } from "node:fs";
import { type AddressInfo, createServer, type Socket } from "node:net";
import { homedir } from "node:os";
import { delimiter, join } from "node:path";
import { type Duplex, PassThrough, Writable } from "node:stream";
import type { KubeConfig } from "@kubernetes/client-node";
import { z } from "zod";
import { type Requests, requestsOf } from "./requests.ts";

// Streams to ports of pods, through the port-forward of the API of Kubernetes: network policies don't stop it.

/** What a WebSocket is here. */
export interface PodSocket {
  close: () => void;
  once: (event: "close", listener: () => void) => unknown;
}

/** The way to dial in a cluster. */
function dialerOf(config: KubeConfig): (target: PodPort, stream: Duplex) => Promise<void> {
  return async ({ namespace, pod, port }, stream) => {
    const { PortForward } = await import("@kubernetes/client-node");
    // The library listens to what it is given only when it is connected, and writes to what may have ended.
    const input = new PassThrough();
    stream.pipe(input);
    const output = new Writable({
      write: (chunk: Buffer, _encoding, done) => {
        if (stream.writable) stream.write(chunk);
        done();
      },
    });
    const complaint = new Writable({
      write: (chunk: Buffer, _encoding, done) => {
        // The first message only names the port.
        if (chunk.length > 0) stream.destroy();
        done();
      },
    });
    const forward = new PortForward(config, true);
    let opened: unknown;
    try {
      opened = await forward.portForward(namespace, pod, [port], output, complaint, input);
    } catch (error) {
      throw new Error(`no way to port ${port} of ${namespace}/${pod}: ${describe(error)}`, { cause: error });
    }
    const socket = opened as PodSocket;
    socket.once("close", () => stream.end());
    stream.once("close", () => {
      socket.close();
    });
    if (stream.destroyed) socket.close();
  };
}

/** An event of a WebSocket carries its error. */
function describe(error: unknown): string {
  const { message } = error as { message?: unknown };
  return typeof message === "string" && message !== "" ? message : "the API refused it";
}

/** As `target.kubernetes` has it. */
export const connectionInput = z.object({
  /** A file, or its content. Without it: KUBECONFIG, then ~/.kube/config. */
  kubeconfig: z.string().min(1).optional(),
  context: z.string().min(1).optional(),
});

type Connection = z.output<typeof connectionInput>;

/** A port of a pod. */
export interface PodPort {
  namespace: string;
  pod: string;
  port: number;
}

/** A Kubernetes cluster. A test puts another in its place. */
export interface Kubernetes extends Requests {
  /** The context that leads there. */
  context: string;
  /**
   * Leads a stream to a port of a pod through the API of Kubernetes, until either side ends. Throws where the API refuses;
   * what the pod says against it (nothing listens there) ends the stream.
   */
  dial: (target: PodPort, stream: Duplex) => Promise<void>;
}

/** Finds the way to a cluster. Nothing is asked of it yet. Errors name the option, and the fix. */
export type Connect = (connection: Connection) => Promise<Kubernetes>;

/** Reads the kubeconfig. */
export const connectKubernetes: Connect = async ({ kubeconfig, context }) => {
  const config = await loadConfig(kubeconfig);
  const chosen = chooseContext(config, context);
  const cluster = config.getCurrentCluster();
  if (cluster === null) {
    throw new Error(
      `target.kubernetes.context: the context ${chosen} names a cluster that is not in the kubeconfig ` +
        `(${config.getContextObject(chosen)?.cluster ?? ""}). ${describeContexts(config)} Fix: name a context that is whole, or mend the kubeconfig`,
    );
  }
  return {
    context: chosen,
    ...requestsOf(config, { server: cluster.server, context: chosen }),
    dial: dialerOf(config),
  };
};

/** The kubeconfig with the connection's context selected. */
export async function loadKubeConfig({ kubeconfig, context }: Connection): Promise<KubeConfig> {
  const config = await loadConfig(kubeconfig);
  chooseContext(config, context);
  return config;
}

async function loadConfig(kubeconfig: string | undefined): Promise<KubeConfig> {
  // It takes half a second to load: the provider's other resources don't pay for it.
  const { KubeConfig: Config } = await import("@kubernetes/client-node");
  const config = new Config();
  if (kubeconfig !== undefined && isContent(kubeconfig)) {
    try {
      config.loadFromString(kubeconfig);
    } catch {
      // The parser's words would quote secrets.
      throw new Error("target.kubernetes.kubeconfig: the text can't be read as a kubeconfig. Fix: name a file instead");
    }
    return config;
  }
  const { files, origin } = findFiles(kubeconfig);
  for (const [index, file] of files.entries()) {
    const next = index === 0 ? config : new Config();
    try {
      next.loadFromFile(file);
    } catch (error) {
      const code = (error as NodeJS.ErrnoException).code;
      throw new Error(
        `target.kubernetes.kubeconfig: ${file} (${origin}) can't be read${code === undefined ? " as a kubeconfig" : `: ${code}`}. ` +
          "Fix: name another file, or mend it; kubectl config view --kubeconfig <file> says whether it is well",
        { cause: error },
      );
    }
    if (next !== config) merge(config, next);
  }
  return config;
}

/** As kubectl merges files: the first that names something wins. */
function merge(config: KubeConfig, next: KubeConfig): void {
  const isNew = (known: readonly { name: string }[]) => (item: { name: string }) =>
    !known.some(({ name }) => name === item.name);
  config.clusters = [...config.clusters, ...next.clusters.filter(isNew(config.clusters))];
  config.users = [...config.users, ...next.users.filter(isNew(config.users))];
  config.contexts = [...config.contexts, ...next.contexts.filter(isNew(config.contexts))];
  config.currentContext = currentOf(config) ?? next.currentContext;
}

function findFiles(kubeconfig: string | undefined): { files: string[]; origin: string } {
  const variable = process.env["KUBECONFIG"] ?? "";
  const [wanted, origin] =
    kubeconfig !== undefined
      ? [[kubeconfig], "the option"]
      : variable !== ""
        ? [variable.split(delimiter).filter((file) => file !== ""), "KUBECONFIG"]
        : [[join(homedir(), ".kube", "config")], "the default"];
  const files = wanted.filter((file) => existsSync(file));
  if (files.length > 0) return { files, origin };
  throw new Error(
    `target.kubernetes.kubeconfig: there is no kubeconfig: ${wanted.join(", ")} (${origin}) does not exist. ` +
      "Fix: set target.kubernetes.kubeconfig to the file, or KUBECONFIG",
  );
}

function isContent(kubeconfig: string): boolean {
  return kubeconfig.includes("\n") || kubeconfig.trimStart().startsWith("{");
}

function chooseContext(config: KubeConfig, wanted: string | undefined): string {
  const context = wanted ?? currentOf(config);
  if (context === undefined || context === "") {
    throw new Error(
      `target.kubernetes.context: the kubeconfig has no current context. ${describeContexts(config)} ` +
        "Fix: set target.kubernetes.context to one of them, or run kubectl config use-context",
    );
  }
  if (config.getContextObject(context) === null) {
    throw new Error(
      `target.kubernetes.context: the kubeconfig has no context ${context}${wanted === undefined ? ", which is its current one" : ""}. ` +
        `${describeContexts(config)} Fix: set target.kubernetes.context to one of them, or target.kubernetes.kubeconfig to another file`,
    );
  }
  config.setCurrentContext(context);
  return context;
}

/** Absent where a file has none, whatever the library's type says. */
function currentOf({ currentContext }: { currentContext?: string }): string | undefined {
  return currentContext;
}

function describeContexts(config: KubeConfig): string {
  const names = config.getContexts().map(({ name }) => name);
  return names.length === 0 ? "There are none." : `There are: ${names.join(", ")}.`;
}

/** A port that leads to a pod, until it is closed. */
interface Forward {
  /** `127.0.0.1:<port>`. */
  address: string;
  close: () => Promise<void>;
}

/**
 * Listens on 127.0.0.1 and leads each connection to the pod of now, so that one that is replaced is found again. A
 * connection that can't be led is closed, as if nothing listened there.
 */
export async function openForward({ dial }: Pick<Kubernetes, "dial">, target: PodPort): Promise<Forward> {
  const sockets = new Set<Socket>();
  const server = createServer({ allowHalfOpen: false }, (socket) => {
    sockets.add(socket);
    socket.once("close", () => sockets.delete(socket));
    // Whoever connected sees that it is closed.
    socket.on("error", () => socket.destroy());
    dial(target, socket).catch(() => socket.destroy());
  });
  await once(server.listen({ host: "127.0.0.1", port: 0 }), "listening");
  const { port } = server.address() as AddressInfo;
  return {
    address: `127.0.0.1:${port}`,
    close: () =>
      new Promise((resolve) => {
        for (const socket of sockets) socket.destroy();
        server.close(() => {
          resolve();
        });
      }),
  };
}

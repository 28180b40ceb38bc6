/** Connects to a Kubernetes cluster: kubeconfig, API requests and streams to pod ports. */
import { once } from "node:events";
import { existsSync } from "node:fs";
import { type AddressInfo, createServer, type Socket } from "node:net";
import { homedir } from "node:os";
import { delimiter, join } from "node:path";
import { type Duplex, PassThrough, Writable } from "node:stream";
import type { KubeConfig } from "@kubernetes/client-node";
import * as z from "zod";
import { kubernetesConnectionSchema } from "../../resources/host/inputs/kubernetes.ts";
import { type KubernetesRequests, createRequests } from "./requests.ts";

// Streams use the Kubernetes API's port-forward, which network policies do not block.

/** The part of a WebSocket that is used here. */
export interface PodSocket {
  close: () => void;
  once: (event: "close", listener: () => void) => unknown;
}

function createDialer(config: KubeConfig): (target: PodPort, stream: Duplex) => Promise<void> {
  return async ({ namespace, pod, port }, stream) => {
    const { PortForward } = await import("./client.ts");
    // The library only reads its input once it is connected, and may write to a stream that has ended.
    const input = new PassThrough();
    stream.pipe(input);
    const output = new Writable({
      write: (chunk: Buffer, _encoding, done) => {
        if (stream.writable) stream.write(chunk);
        done();
      },
    });
    const errorOutput = new Writable({
      write: (chunk: Buffer, _encoding, done) => {
        // The first message contains only the port.
        if (chunk.length > 0) stream.destroy();
        done();
      },
    });
    const forward = new PortForward(config, true);
    let opened: unknown;
    try {
      opened = await forward.portForward(namespace, pod, [port], output, errorOutput, input);
    } catch (error) {
      throw new Error(`cannot port-forward to port ${port} of pod ${namespace}/${pod}: ${getErrorMessage(error)}`, {
        cause: error,
      });
    }
    const socket = opened as PodSocket;
    socket.once("close", () => stream.end());
    stream.once("close", () => {
      socket.close();
    });
    if (stream.destroyed) socket.close();
  };
}

function getErrorMessage(error: unknown): string {
  const { message } = error as { message?: unknown };
  return typeof message === "string" && message !== "" ? message : "the API server rejected the request";
}

type Connection = z.output<typeof kubernetesConnectionSchema>;

export interface PodPort {
  namespace: string;
  pod: string;
  port: number;
}

/** A client for a Kubernetes cluster. Tests replace it. */
export interface KubernetesClient extends KubernetesRequests {
  /** The kubeconfig context in use. */
  context: string;
  /**
   * Connects a stream to a pod's port through the Kubernetes API until either side closes. Throws if the API rejects the
   * request; an error from the pod (nothing listens on the port) ends the stream.
   */
  dial: (target: PodPort, stream: Duplex) => Promise<void>;
}

/** Creates a client without contacting the cluster. Errors name the option and the fix. */
export type ConnectKubernetes = (connection: Connection) => Promise<KubernetesClient>;

export const connectKubernetes: ConnectKubernetes = async (connection) => {
  const config = await loadKubeConfig(connection);
  const chosen = config.getCurrentContext();
  const cluster = config.getCurrentCluster();
  if (cluster === null) {
    throw new Error(
      `target.kubernetes.context: the context ${chosen} refers to a cluster that is not in the kubeconfig ` +
        `(${config.getContextObject(chosen)?.cluster ?? ""}). ${describeContexts(config)} Fix: use a different context, or add the cluster to the kubeconfig`,
    );
  }
  return {
    context: chosen,
    ...createRequests(config, { server: cluster.server, context: chosen }),
    dial: createDialer(config),
  };
};

/** Returns the kubeconfig with the connection's context selected. */
export async function loadKubeConfig({ kubeconfig, context }: Connection): Promise<KubeConfig> {
  const config = await loadConfig(kubeconfig);
  config.setCurrentContext(chooseContext(config, context));
  return config;
}

async function loadConfig(kubeconfig: string | undefined): Promise<KubeConfig> {
  // Loaded lazily because it takes half a second, which the provider's other resources should not pay.
  const { KubeConfig: Config } = await import("./client.ts");
  const config = new Config();
  if (kubeconfig !== undefined && isInlineKubeconfig(kubeconfig)) {
    try {
      config.loadFromString(kubeconfig);
    } catch {
      // The parser's message would quote secrets.
      throw new Error(
        "target.kubernetes.kubeconfig: the inline value is not a valid kubeconfig. Fix: check it with kubectl config view, or set the option to a file path",
      );
    }
    return config;
  }
  const { files, origin } = findKubeconfigFiles(kubeconfig);
  for (const [index, file] of files.entries()) {
    const next = index === 0 ? config : new Config();
    try {
      next.loadFromFile(file);
    } catch (error) {
      const code = (error as NodeJS.ErrnoException).code;
      throw new Error(
        `target.kubernetes.kubeconfig: cannot read ${file} (${origin})${code === undefined ? " as a kubeconfig" : `: ${code}`}. ` +
          "Fix: repair the file or use a different one; check it with kubectl config view --kubeconfig <file>",
        { cause: error },
      );
    }
    if (next !== config) mergeKubeConfig(config, next);
  }
  return config;
}

/** Merges as kubectl does: the first file that defines a name wins. */
function mergeKubeConfig(config: KubeConfig, next: KubeConfig): void {
  const isNew = (known: readonly { name: string }[]) => (item: { name: string }) =>
    !known.some(({ name }) => name === item.name);
  config.clusters = [...config.clusters, ...next.clusters.filter(isNew(config.clusters))];
  config.users = [...config.users, ...next.users.filter(isNew(config.users))];
  config.contexts = [...config.contexts, ...next.contexts.filter(isNew(config.contexts))];
  config.currentContext = getCurrentContext(config) ?? next.currentContext;
}

function findKubeconfigFiles(kubeconfig: string | undefined): { files: string[]; origin: string } {
  const variable = process.env["KUBECONFIG"] ?? "";
  const [requested, origin] =
    kubeconfig !== undefined
      ? [[kubeconfig], "from the option"]
      : variable !== ""
        ? [variable.split(delimiter).filter((file) => file !== ""), "KUBECONFIG"]
        : [[join(homedir(), ".kube", "config")], "the default path"];
  const files = requested.filter((file) => existsSync(file));
  if (files.length > 0) return { files, origin };
  throw new Error(
    `target.kubernetes.kubeconfig: no kubeconfig found: ${requested.join(", ")} (${origin}) does not exist. ` +
      "Fix: set target.kubernetes.kubeconfig or KUBECONFIG to the path of your kubeconfig",
  );
}

export function isInlineKubeconfig(kubeconfig: string): boolean {
  return kubeconfig.includes("\n") || kubeconfig.trimStart().startsWith("{");
}

function chooseContext(config: KubeConfig, requested: string | undefined): string {
  const context = requested ?? getCurrentContext(config);
  if (context === undefined || context === "") {
    throw new Error(
      `target.kubernetes.context: the kubeconfig has no current context. ${describeContexts(config)} ` +
        "Fix: set target.kubernetes.context to one of them, or run kubectl config use-context",
    );
  }
  if (config.getContextObject(context) === null) {
    throw new Error(
      `target.kubernetes.context: the kubeconfig has no context ${context}${requested === undefined ? ", although that is its current-context" : ""}. ` +
        `${describeContexts(config)} Fix: set target.kubernetes.context to one of them, or target.kubernetes.kubeconfig to a different file`,
    );
  }
  return context;
}

/** Undefined if the file has none, despite the library's type. */
function getCurrentContext({ currentContext }: { currentContext?: string }): string | undefined {
  return currentContext;
}

function describeContexts(config: KubeConfig): string {
  const names = config.getContexts().map(({ name }) => name);
  return names.length === 0 ? "It defines no contexts." : `Available contexts: ${names.join(", ")}.`;
}

/** A local port that is forwarded to a pod until it is closed. */
interface LocalForward {
  /** `127.0.0.1:<port>`. */
  address: string;
  close: () => Promise<void>;
}

/**
 * Listens on 127.0.0.1 and forwards each connection to the current pod, so that a replaced pod is found again. A connection
 * that cannot be forwarded is closed, as if nothing were listening.
 */
export async function openForward({ dial }: Pick<KubernetesClient, "dial">, target: PodPort): Promise<LocalForward> {
  const sockets = new Set<Socket>();
  const server = createServer({ allowHalfOpen: false }, (socket) => {
    sockets.add(socket);
    socket.once("close", () => sockets.delete(socket));
    // The client sees the connection close.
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

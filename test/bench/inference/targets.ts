/** The targets: direct calls, nginx, LiteLLM and this gateway. Each proxy runs alone on the proxy core. */
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { stringify } from "yaml";
import { freePorts } from "../../support/ports.ts";
import { ensureDebianPackages } from "../../support/toolchain.ts";
import { until } from "../../support/until.ts";
import { litellmCommand, litellmEnvironment } from "./litellm.ts";
import { startProgram, type Pinning } from "../processes.ts";

export const targetNames = ["direct", "nginx", "litellm", "quorumkit"] as const;
export type TargetName = (typeof targetNames)[number];

export interface Target {
  name: TargetName;
  /** Used round-robin. */
  ports: number[];
  /** The proxy's pid; undefined for direct calls. */
  pid: number | undefined;
  stop: () => Promise<void>;
}

interface ProxyOptions {
  directory: string;
  port: number;
  upstreams: readonly number[];
  /** Whether the gateway runs its p2p host. */
  p2p: boolean;
  /** The node's bundle. */
  program: string;
}

interface ProxyLauncher {
  command: (start: ProxyOptions) => Promise<string[]>;
  environment?: Readonly<Record<string, string>>;
  /** Path that responds with 200 once the proxy is ready. */
  ready: string;
}

const launchers: Readonly<Record<Exclude<TargetName, "direct">, ProxyLauncher>> = {
  nginx: {
    command: async ({ directory, port, upstreams }) => {
      await ensureDebianPackages(["nginx"]);
      const file = join(directory, "nginx.conf");
      await writeFile(file, nginxConfig({ directory, port, upstreams }));
      return ["/usr/sbin/nginx", "-e", "stderr", "-p", directory, "-c", file];
    },
    ready: "/api/version",
  },
  litellm: {
    command: ({ directory, ...start }) => litellmCommand(directory, start),
    environment: litellmEnvironment,
    ready: "/health/liveliness",
  },
  quorumkit: {
    command: async ({ directory, port, upstreams, p2p, program }) => {
      const file = join(directory, "node.yaml");
      const [metrics = 0, p2pPort = 0] = await freePorts(2);
      await writeFile(file, stringify(gatewayConfig({ directory, port, upstreams, p2p, metrics, p2pPort })));
      return [process.execPath, program, "start", "--config", file];
    },
    ready: "/api/v1/ready",
  },
};

/** In ms. LiteLLM is slow to load. */
const startTimeout = 540_000;

/** Starts a target in front of model servers. */
export async function startTarget(
  name: TargetName,
  upstreams: readonly number[],
  { pins, program, p2p = false }: { pins: Pinning; program: string; p2p?: boolean },
): Promise<Target> {
  if (name === "direct") {
    return { name, ports: [...upstreams], pid: undefined, stop: () => Promise.resolve() };
  }
  const launcher = launchers[name];
  const directory = await mkdtemp(join(tmpdir(), `quorumkit-bench-${name}-`));
  const [port = 0] = await freePorts(1);
  const command = await launcher.command({ directory, port, upstreams, p2p, program });
  const log = join(directory, "log");
  const proxy = startProgram([...pins.proxy, ...command], { log, environment: launcher.environment ?? {} });
  const stop = async (): Promise<void> => {
    await proxy.stop();
    await rm(directory, { recursive: true, force: true });
  };
  try {
    const ready = until(`${name} answers (its log: ${log})`, startTimeout, async () => {
      return ((await respondsOk(port, launcher.ready)) && (await servesChat(port))) || undefined;
    });
    const ended = proxy.ended.then((code) => {
      throw new Error(`${name} ended with ${code} before it answered; its log: ${log}`);
    });
    for (const promise of [ready, ended]) promise.catch(() => undefined);
    await Promise.race([ready, ended]);
  } catch (error) {
    await proxy.stop();
    throw error;
  }
  return { name, ports: [port], pid: proxy.process.pid, stop };
}

async function respondsOk(port: number, path: string): Promise<boolean> {
  const response = await fetch(`http://127.0.0.1:${port}${path}`);
  await response.arrayBuffer();
  return response.ok;
}

async function servesChat(port: number): Promise<boolean> {
  const response = await fetch(`http://127.0.0.1:${port}/v1/chat/completions`, {
    method: "POST",
    headers: { "content-type": "application/json" },
    body: JSON.stringify({ model: "mock", messages: [{ role: "user", content: "ready?" }] }),
  });
  const text = await response.text();
  if (!response.ok) throw new Error(`${response.status} ${text.slice(0, 500)}`);
  return true;
}

/** A typical setup for streaming: keep-alive, no buffering, and failed requests retried on another upstream. */
function nginxConfig({ directory, port, upstreams }: Pick<ProxyOptions, "directory" | "port" | "upstreams">): string {
  const temporary = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"]
    .map((kind) => `  ${kind}_temp_path ${directory}/${kind};`)
    .join("\n");
  return `daemon off;
worker_processes 1;
user root;
pid ${directory}/pid;
error_log stderr error;
worker_rlimit_nofile 20000;
events { worker_connections 8192; }
http {
${temporary}
  access_log off;
  client_max_body_size 32m;
  keepalive_requests 1000000;
  upstream backend {
${upstreams.map((upstream) => `    server 127.0.0.1:${upstream} max_fails=1 fail_timeout=10s;`).join("\n")}
    keepalive 512;
    keepalive_requests 1000000;
  }
  server {
    listen 127.0.0.1:${port} backlog=4096;
    location / {
      proxy_pass http://backend;
      proxy_http_version 1.1;
      proxy_set_header Connection "";
      proxy_buffering off;
      proxy_next_upstream error timeout http_502 non_idempotent;
    }
  }
}
`;
}

function gatewayConfig(
  start: Omit<ProxyOptions, "program"> & { metrics: number; p2pPort: number },
): Record<string, unknown> {
  return {
    system: "ollamamax",
    node: { id: "node-1" },
    api: { port: start.port },
    monitoring: { metrics_port: start.metrics },
    storage: { data_dir: join(start.directory, "data") },
    p2p: { enabled: start.p2p, listen_addr: `/ip4/127.0.0.1/tcp/${start.p2pPort}` },
    // Model replication is not part of this benchmark.
    fault_tolerance: { redundancy: { enabled: false } },
    inference: {
      backends: start.upstreams.map((upstream, index) => ({
        name: `mock-${index + 1}`,
        url: `http://127.0.0.1:${upstream}`,
        max_concurrent: 1_000,
      })),
      queue: { max_length: 10_000 },
    },
  };
}

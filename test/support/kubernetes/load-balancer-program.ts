/**
 * The load balancer of a test cluster, which runs on the control plane's host. It forwards TCP connections to the targets
 * round-robin. Each input line lists all listeners. Open connections survive the removal of their listener or target.
 */
import { connect, createServer, type Server, type Socket } from "node:net";
import { createInterface } from "node:readline";
import type { Listener } from "./load-balancer.ts";

/** In ms. */
const connectTimeout = 1_000;
let turn = 0;
const servers = new Map<string, { server: Server; targets: readonly string[] }>();

function listen(listeners: readonly Listener[]): void {
  const wanted = new Map(listeners.map((listener) => [`${listener.address}:${listener.port}`, listener]));
  for (const [name, { server }] of servers) {
    if (wanted.has(name)) continue;
    server.close();
    servers.delete(name);
  }
  for (const [name, { address, port, targets }] of wanted) {
    const known = servers.get(name);
    if (known !== undefined) {
      known.targets = targets;
      continue;
    }
    // A half-closed connection stays open in the other direction.
    const server = createServer({ allowHalfOpen: true, noDelay: true }, (client) => {
      client.on("error", () => client.destroy());
      forward(client, rotateTargets(servers.get(name)?.targets ?? []));
    });
    server.on("error", (error) => {
      console.error(`${name}: ${error.message}`);
      servers.delete(name);
    });
    server.listen(port, address);
    servers.set(name, { server, targets });
  }
}

/** Returns the targets in the order in which to try them. */
function rotateTargets(targets: readonly string[]): string[] {
  turn += 1;
  const first = targets.length === 0 ? 0 : turn % targets.length;
  return [...targets.slice(first), ...targets.slice(0, first)];
}

function forward(client: Socket, [target, ...others]: string[]): void {
  if (target === undefined || client.destroyed) {
    client.resetAndDestroy();
    return;
  }
  const [host = "", port = ""] = target.split(":");
  const server = connect({ host, port: Number(port), allowHalfOpen: true, noDelay: true, timeout: connectTimeout });
  const next = () => {
    server.destroy();
    forward(client, others);
  };
  server.once("timeout", next);
  server.once("error", next);
  server.once("connect", () => {
    server.setTimeout(0);
    server.off("error", next);
    server.on("error", () => client.resetAndDestroy());
    client.on("close", () => server.destroy());
    server.on("close", () => client.destroy());
    client.pipe(server).pipe(client);
  });
}

for await (const line of createInterface({ input: process.stdin })) listen(JSON.parse(line) as Listener[]);

/** Allocates free loopback ports for all tests. */
import { randomInt } from "node:crypto";
import { createServer, type Server } from "node:net";

/** Below the ephemeral range: while a node is stopped, Pulumi and its plugins open listeners and could get the node's port. */
const first = 20_000;
const last = 32_000;

/** A port is never allocated twice, since its user may only start listening later. */
const allocated = new Set<number>();

/** Returns unused ports, reserved for this process until it exits. */
export async function freePorts(count: number): Promise<number[]> {
  const ports: number[] = [];
  while (ports.length < count) ports.push(await freePortBlock(1, 0, 1));
  return ports;
}

/** Reserves `count` blocks of `width` consecutive ports, `step` apart, and returns the first port. */
export async function freePortBlock(width: number, step: number, count: number): Promise<number> {
  for (;;) {
    const base = randomInt(first, last - (count - 1) * step - width);
    const ports = Array.from({ length: count * width }, (_, index) => {
      return base + Math.floor(index / width) * step + (index % width);
    });
    if (await reserveAll(ports)) return base;
  }
}

async function reserveAll(ports: readonly number[]): Promise<boolean> {
  for (const port of ports) if (!(await reserve(port))) return false;
  return true;
}

/** Locks the port against other test files with an abstract Unix socket (unix(7), Linux only), which is released on exit. */
async function reserve(port: number): Promise<boolean> {
  if (allocated.has(port)) return false;
  allocated.add(port);
  if (process.platform === "linux") {
    const lock = await listen(`\0quorumkit-test-port-${port}`);
    if (lock === undefined) return false;
    lock.unref();
  }
  const server = await listen({ port, host: "127.0.0.1" });
  if (server === undefined) return false;
  await new Promise((resolve) => server.close(resolve));
  return true;
}

/** @returns undefined if the address is in use */
function listen(address: string | { port: number; host: string }): Promise<Server | undefined> {
  return new Promise((resolve) => {
    const server = createServer();
    server.once("error", () => {
      resolve(undefined);
    });
    server.listen(address, () => {
      resolve(server);
    });
  });
}

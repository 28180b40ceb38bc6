/** Adds latency between hosts without netem: their etcd connections are proxied through this process, which delays them. */
import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Server, type Socket } from "node:net";
import { type Host, runOnHost } from "../faults/network.ts";

const etcdPorts = [2379, 2380];

export class NetworkLatency {
  readonly #milliseconds: number;
  readonly #servers: Server[] = [];
  readonly #sockets = new Set<Socket>();

  /** @param milliseconds one-way latency */
  constructor(milliseconds: number) {
    this.#milliseconds = milliseconds;
  }

  /** Adds the latency between all of these hosts, for new connections. */
  async applyBetween(hosts: readonly Host[]): Promise<void> {
    for (const to of hosts) {
      const testAddress = to.address.replace(/\d+$/, "1");
      // etcd checks a peer's address against its certificate, and all certificates contain this address.
      await addNatRule(
        to,
        `INPUT --source ${testAddress} --protocol tcp --dport 2380 --jump SNAT --to-source 127.0.0.1`,
      );
      for (const port of etcdPorts) {
        const proxyAddress = `${testAddress}:${await this.#listen(testAddress, to.address, port)}`;
        const rule = `OUTPUT --destination ${to.address} --protocol tcp --dport ${port} --jump DNAT --to ${proxyAddress}`;
        for (const from of hosts) if (from !== to) await addNatRule(from, rule);
      }
    }
  }

  close(): void {
    for (const server of this.#servers) server.close();
    for (const socket of this.#sockets) socket.destroy();
  }

  async #listen(own: string, address: string, port: number): Promise<number> {
    const server = createServer((near) => {
      const far = connect(port, address);
      this.#forward(near, far);
      this.#forward(far, near);
    });
    this.#servers.push(server);
    await once(server.listen(0, own), "listening");
    return (server.address() as AddressInfo).port;
  }

  /** Timers with equal delays fire in the order in which they were set. */
  #forward(from: Socket, to: Socket): void {
    this.#sockets.add(from);
    from.setNoDelay(true);
    from.on("data", (bytes) => setTimeout(() => to.write(bytes), this.#milliseconds));
    from.on("error", () => from.destroy());
    from.on("close", () => {
      this.#sockets.delete(from);
      setTimeout(() => to.destroy(), this.#milliseconds);
    });
  }
}

function addNatRule(host: Host, rule: string): Promise<string> {
  return runOnHost(host, "iptables", "--wait", "--table", "nat", "--append", ...rule.split(" "));
}

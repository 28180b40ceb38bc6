/** A webhook receiver that records everything an Alertmanager posts. */
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { json } from "node:stream/consumers";

/** An alert as Alertmanager posts it. */
export interface PostedAlert {
  status: "firing" | "resolved";
  labels: Readonly<Record<string, string>>;
  annotations: Readonly<Record<string, string>>;
  /** Arrival time, as `Date.now()`. */
  at: number;
}

export interface Webhook {
  url: string;
  /** In order of arrival. */
  alerts: readonly PostedAlert[];
  stop: () => Promise<void>;
}

/** Starts a receiver. For containers it must listen on an address that they can reach. Port 0 picks a free port. */
export async function startWebhook(address = "127.0.0.1", port = 0): Promise<Webhook> {
  const alerts: PostedAlert[] = [];
  const server = createServer((request, response) => {
    void json(request).then((body) => {
      const posted = (body as { alerts: Omit<PostedAlert, "at">[] }).alerts;
      alerts.push(...posted.map((alert) => ({ ...alert, at: Date.now() })));
      response.end();
    });
  });
  server.listen(port, address);
  await once(server, "listening");
  return {
    url: `http://${address}:${(server.address() as AddressInfo).port}/`,
    alerts,
    stop: async () => {
      server.close();
      server.closeAllConnections();
      await once(server, "close");
    },
  };
}

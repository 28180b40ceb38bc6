/** Sends requests at a fixed rate, whether or not the earlier ones have been answered. */
import { setTimeout as delay } from "node:timers/promises";
import { Connection } from "../connection.ts";
import { percentile } from "../measure.ts";

export interface OpenLoopResult {
  sentPerSecond: number;
  /** Successes that arrived while requests were being sent. */
  perSecond: number;
  succeeded: number;
  /** 429 or 503 with Retry-After. */
  shed: number;
  /** By status. 0 is a broken connection or a timeout. */
  failed: Record<number, number>;
  p99Milliseconds: number;
}

/** If this many requests are open, the generator falls behind its rate, which `sentPerSecond` shows. */
const maxConnections = 4_000;
const timeoutMilliseconds = 15_000;

export function formatRequest(method: string, path: string, body = ""): string {
  const content = body === "" ? "" : `content-type: application/json\r\ncontent-length: ${body.length}\r\n`;
  return `${method} ${path} HTTP/1.1\r\nhost: 127.0.0.1\r\n${content}\r\n${body}`;
}

export async function offer(
  ports: readonly number[],
  createRequest: (index: number) => string,
  rate: number,
  seconds: number,
): Promise<OpenLoopResult> {
  const open = new Set<Connection>();
  const pools = ports.map((port) => ({ port, idle: [] as Connection[] }));
  const latencies: number[] = [];
  const failed: Record<number, number> = {};
  let sent = 0;
  let pending = 0;
  let shed = 0;
  const send = (): void => {
    const { port, idle } = pools[sent % pools.length] as (typeof pools)[number];
    let reused = idle.pop();
    while (reused !== undefined && !open.has(reused)) reused = idle.pop();
    const connection = reused ?? new Connection(port, (closed) => open.delete(closed));
    open.add(connection);
    pending += 1;
    const sentAt = performance.now();
    connection.send(createRequest(sent++), {
      ended: ({ status, hasRetryAfter }) => {
        pending -= 1;
        idle.push(connection);
        if (status >= 200 && status < 300) latencies.push(performance.now() - sentAt);
        else if ((status === 429 || status === 503) && hasRetryAfter) shed += 1;
        else failed[status] = (failed[status] ?? 0) + 1;
      },
    });
  };
  const begin = performance.now();
  for (let elapsed = 0; elapsed < seconds; elapsed = (performance.now() - begin) / 1_000) {
    // Small bursts, so that responses are read in between.
    const due = Math.min(Math.ceil(elapsed * rate - sent), maxConnections - pending, 300);
    for (let count = 0; count < due; count += 1) send();
    await delay(1);
  }
  const perSecond = Math.round(latencies.length / seconds);
  for (let waited = 0; pending > 0 && waited < timeoutMilliseconds; waited += 20) await delay(20);
  for (const connection of open) connection.destroy();
  while (pending > 0) await delay(20);
  const p99Milliseconds = Number(percentile(latencies, 0.99).toFixed(1));
  return {
    sentPerSecond: Math.round(sent / seconds),
    perSecond,
    succeeded: latencies.length,
    shed,
    failed,
    p99Milliseconds,
  };
}

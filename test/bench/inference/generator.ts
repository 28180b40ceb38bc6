/**
 * The load generator process: `node generator.ts '<LoadRequest as JSON>'` prints a LoadResult. In an open loop, requests are
 * sent on schedule even if earlier ones are pending, and latency is measured from the scheduled time, so a target that
 * stalls is charged for every request it delays.
 */
import { Connection, type ExchangeResult } from "../connection.ts";
import type { LoadRequest, LoadResult, Quantiles } from "./load.ts";

const request = JSON.parse(process.argv[2] ?? "{}") as LoadRequest;
const { ports, stream, seconds, warm, loop } = request;

/** Per port. Further requests wait for a connection, and the wait counts as latency. */
const maxConnections = 2_000;
/** How long to wait for pending requests at the end, in ms. */
const grace = 5_000;
const conversations = 64;

const result: LoadResult = {
  sent: 0,
  answered: 0,
  refused: {},
  broken: 0,
  endedWithError: 0,
  cut: 0,
  unfinished: 0,
  perSecond: 0,
  latency: emptyQuantiles(),
  firstToken: emptyQuantiles(),
  chunk: emptyQuantiles(),
  late: emptyQuantiles(),
};
const latencies: number[] = [];
const firstTokens: number[] = [];
const chunkDelays: number[] = [];
const lateness: number[] = [];

/** Keep-alive connections to one port. */
class Pool {
  readonly #port: number;
  readonly #idle: Connection[] = [];
  readonly #waiting: ((connection: Connection) => void)[] = [];
  readonly #all = new Set<Connection>();

  constructor(port: number) {
    this.#port = port;
  }

  use(work: (connection: Connection) => void): void {
    const idle = this.#idle.pop();
    if (idle !== undefined) work(idle);
    else if (this.#all.size < maxConnections) work(this.#open());
    else this.#waiting.push(work);
  }

  release(connection: Connection): void {
    if (!this.#all.has(connection)) {
      const next = this.#waiting.shift();
      if (next !== undefined) next(this.#open());
      return;
    }
    const next = this.#waiting.shift();
    if (next === undefined) this.#idle.push(connection);
    else next(connection);
  }

  close(): void {
    this.#waiting.length = 0;
    for (const connection of this.#all) connection.destroy();
  }

  #open(): Connection {
    const connection = new Connection(this.#port, (gone) => {
      this.#all.delete(gone);
      const position = this.#idle.indexOf(gone);
      if (position >= 0) this.#idle.splice(position, 1);
    });
    this.#all.add(connection);
    return connection;
  }
}

const pools = ports.map((port) => new Pool(port));
const messages = ports.map((port) => Array.from({ length: conversations }, (_, index) => buildRequest(port, index)));
const begin = performance.now();
const countFrom = begin + warm * 1_000;
const end = countFrom + seconds * 1_000;
let turn = 0;
let inFlight = 0;
let over = false;
let completedInTime = 0;
let lastDone: (() => void) | undefined;

function buildRequest(port: number, conversation: number): Buffer {
  const body = JSON.stringify({
    model: "mock",
    messages: [
      { role: "system", content: `You are assistant number ${conversation}.` },
      { role: "user", content: "Say a few words about clusters that must not lose data, and be brief about it." },
    ],
    stream,
  });
  return Buffer.from(
    `POST /v1/chat/completions HTTP/1.1\r\nhost: 127.0.0.1:${port}\r\ncontent-type: application/json\r\n` +
      `authorization: Bearer sk-bench-0123456789abcdef\r\ncontent-length: ${Buffer.byteLength(body)}\r\n\r\n${body}`,
  );
}

/**
 * @param scheduled the scheduled send time
 * @param after called when the request has ended
 */
function sendRequest(scheduled: number, after?: () => void): void {
  const position = turn % ports.length;
  const bytes = messages[position]?.[Math.floor(turn / ports.length) % conversations];
  const pool = pools[position];
  turn += 1;
  if (bytes === undefined || pool === undefined) return;
  const counted = scheduled >= countFrom;
  inFlight += 1;
  if (counted) result.sent += 1;
  pool.use((connection) => {
    if (counted) lateness.push(performance.now() - scheduled);
    const reader = stream ? new StreamReader(scheduled, counted) : undefined;
    connection.send(bytes, {
      ...(reader === undefined
        ? {}
        : {
            part: (part: Buffer) => {
              reader.read(part);
            },
          }),
      ended: (ended) => {
        if (over) return;
        pool.release(connection);
        inFlight -= 1;
        if (counted) count(ended, scheduled, reader);
        after?.();
        if (inFlight === 0) lastDone?.();
      },
    });
  });
}

function count({ status, how }: ExchangeResult, scheduled: number, reader: StreamReader | undefined): void {
  const now = performance.now();
  if (how === "broken") result.broken += 1;
  else if (status !== 200) result.refused[status] = (result.refused[status] ?? 0) + 1;
  else if (reader !== undefined && !reader.done && reader.error) result.endedWithError += 1;
  else if (how === "cut" || reader?.done === false) result.cut += 1;
  else {
    result.answered += 1;
    if (now <= end) completedInTime += 1;
    latencies.push(now - scheduled);
  }
}

/** Reads the timestamps in a stream, which record when the model server wrote each token. */
class StreamReader {
  done = false;
  error = false;
  readonly #scheduled: number;
  readonly #counted: boolean;
  #began = false;
  #rest = "";

  constructor(scheduled: number, counted: boolean) {
    this.#scheduled = scheduled;
    this.#counted = counted;
  }

  read(bytes: Buffer): void {
    const [whole, nano] = process.hrtime();
    const now = whole * 1e9 + nano;
    const text = this.#rest + bytes.toString("latin1");
    let last = 0;
    for (const found of text.matchAll(/ @(\d+)"/g)) {
      last = found.index + found[0].length;
      if (!this.#counted) continue;
      if (!this.#began) firstTokens.push(performance.now() - this.#scheduled);
      this.#began = true;
      chunkDelays.push((now - Number(found[1])) / 1e6);
    }
    this.#rest = text.slice(Math.max(last, text.length - 40));
    if (text.includes("[DONE]")) this.done = true;
    if (text.includes('"error"')) this.error = true;
  }
}

function emptyQuantiles(): Quantiles {
  return { p50: 0, p99: 0, longest: 0 };
}

function quantiles(values: number[]): Quantiles {
  const sorted = Float64Array.from(values).sort();
  const at = (share: number): number =>
    Number((sorted[Math.max(0, Math.ceil(share * sorted.length) - 1)] ?? 0).toFixed(3));
  return { p50: at(0.5), p99: at(0.99), longest: at(1) };
}

if (loop.kind === "open") {
  const { rate } = loop;
  let next = 0;
  await new Promise<void>((resolve) => {
    const tick = (): void => {
      const now = performance.now();
      for (;;) {
        const scheduled = begin + (next * 1_000) / rate;
        if (scheduled >= end) {
          resolve();
          return;
        }
        if (scheduled > now) break;
        next += 1;
        sendRequest(scheduled);
      }
      setTimeout(tick, 1);
    };
    tick();
  });
} else {
  await Promise.all(
    Array.from({ length: loop.clients }, async () => {
      while (performance.now() < end) {
        await new Promise<void>((resolve) => {
          sendRequest(performance.now(), resolve);
        });
      }
    }),
  );
}
if (inFlight > 0) {
  await new Promise<void>((resolve) => {
    const timer = setTimeout(resolve, grace);
    lastDone = () => {
      clearTimeout(timer);
      resolve();
    };
  });
}
over = true;
for (const pool of pools) pool.close();
result.unfinished =
  result.sent -
  result.answered -
  result.broken -
  result.endedWithError -
  result.cut -
  Object.values(result.refused).reduce((sum, number) => sum + number, 0);
result.perSecond = Math.round(completedInTime / seconds);
result.latency = quantiles(latencies);
result.firstToken = quantiles(firstTokens);
result.chunk = quantiles(chunkDelays);
result.late = quantiles(lateness);
process.stdout.write(JSON.stringify(result));

/** Shared code of the load generators. Each runs as a process: `node FILE <addresses> <kind> <clients> <seconds>`. */
import { keyCount, type Load, percentile } from "./measure.ts";

/** Sends a request for one key and reports whether it succeeded. */
export type SendRequest = (key: number, done: (ok: boolean) => void) => void;

const [addresses = "", kind = "read", clients = "1", seconds = "5"] = process.argv.slice(2);

export { kind };

/** Runs closed-loop clients that cycle through all keys, then prints the {@link Load} and exits. */
export async function generate(createClient: (address: string) => SendRequest): Promise<never> {
  const spread = addresses.split(",");
  const latencies: number[] = [];
  let next = 0;
  let refused = 0;
  const before = process.cpuUsage();
  const begin = performance.now();
  const end = begin + Number(seconds) * 1_000;
  const run = (send: SendRequest, onEnd: () => void): void => {
    const started = performance.now();
    if (started >= end) {
      onEnd();
      return;
    }
    next = (next + 1) % keyCount;
    send(next, (ok) => {
      if (ok) latencies.push(performance.now() - started);
      else refused += 1;
      run(send, onEnd);
    });
  };
  await Promise.all(
    Array.from({ length: Number(clients) }, (_, index) => {
      const send = createClient(spread[index % spread.length] ?? "");
      return new Promise<void>((resolve) => {
        run(send, resolve);
      });
    }),
  );
  const took = (performance.now() - begin) / 1_000;
  const toSeconds = ({ user, system }: NodeJS.CpuUsage): number => (user + system) / 1e6;
  const load: Load = {
    answered: latencies.length,
    refused,
    seconds: took,
    processorSeconds: toSeconds(process.cpuUsage(before)),
    p50Milliseconds: Number(percentile(latencies, 0.5).toFixed(2)),
    p99Milliseconds: Number(percentile(latencies, 0.99).toFixed(2)),
    lifeSeconds: toSeconds(process.cpuUsage()),
  };
  process.stdout.write(JSON.stringify(load));
  process.exit();
}

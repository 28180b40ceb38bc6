/** Writes every key once before the load, so that no read misses. */
import { EtcdClient } from "../../node-runtime/store/etcd/client.ts";
import { keyCount, sampleValue } from "./measure.ts";

const batchSize = 100;

export async function fillThroughApi(url: string): Promise<void> {
  for (let first = 0; first < keyCount; first += batchSize) {
    const responses = await Promise.all(
      Array.from({ length: batchSize }, (_, index) =>
        fetch(`${url}/api/v1/kv/bench/${first + index}`, {
          method: "PUT",
          headers: { "content-type": "application/json" },
          body: sampleValue,
        }),
      ),
    );
    for (const response of responses) {
      if (!response.ok) throw new Error(`filling failed: ${response.status} ${await response.text()}`);
      await response.arrayBuffer();
    }
  }
}

/** Writes directly to etcd. */
export async function fillRaw(endpoint: string): Promise<void> {
  const client = new EtcdClient({ endpoints: [endpoint], timeoutMilliseconds: 10_000 });
  const value = Buffer.from(sampleValue);
  for (let first = 0; first < keyCount; first += batchSize) {
    const success = Array.from({ length: batchSize }, (_, index) => ({
      request_put: { key: Buffer.from(`raw/${first + index}`), value },
    }));
    await client.txn({ success });
  }
  client.close();
}

import assert from "node:assert/strict";
import { EventEmitter } from "node:events";
import { test } from "node:test";
import type { EtcdClient } from "./client.ts";
import { GrpcError } from "../../grpc/status.ts";
import { CompactionProbe } from "./watch-call.ts";

test("resolves a compact revision query while a concurrent query is in progress", async () => {
  const compacted = 500;
  const rejection = new GrpcError("etcd Range", { code: 11, details: "required revision has been compacted" });
  const reads: (() => void)[] = [];
  const client = {
    range: () =>
      new Promise((_resolve, reject) => {
        reads.push(() => {
          reject(rejection);
        });
      }),
    watch: () => {
      const stream = new EventEmitter();
      const write = ({ create_request: request }: { create_request: { start_revision: number } }): void => {
        // A watch from a valid revision gets no compaction response.
        if (request.start_revision >= compacted) return;
        queueMicrotask(() => stream.emit("data", { canceled: true, compact_revision: String(compacted) }));
      };
      return Object.assign(stream, { write, cancel: () => undefined });
    },
  };
  const probe = new CompactionProbe(client as unknown as EtcdClient, 1_000);
  const first = probe.compactRevision();
  const second = probe.compactRevision();
  reads[0]?.();
  assert.equal(await first, compacted);
  reads[1]?.();
  assert.equal(await second, compacted);
});

/** The baseline for the API: one etcd call per write or read with the standard gRPC library, as in a typical client. */
import { fileURLToPath } from "node:url";
import { Client, credentials } from "@grpc/grpc-js";
import { loadSync, type ServiceDefinition } from "@grpc/proto-loader";
import { generate, kind } from "./generator.ts";
import { sampleValue } from "./measure.ts";

const protocol = loadSync(fileURLToPath(new URL("../../node-runtime/store/etcd/etcd.proto", import.meta.url)));
const method = (protocol["etcdserverpb.KV"] as ServiceDefinition)[kind === "write" ? "Txn" : "Range"];
if (method === undefined) throw new Error("etcd.proto lacks the method");
const { path, requestSerialize, responseDeserialize } = method;
const value = Buffer.from(sampleValue);

await generate((url) => {
  // Clients of one address share a connection.
  const client = new Client(new URL(url).host, credentials.createInsecure());
  return (index, done) => {
    const key = Buffer.from(`raw/${index}`);
    const request = kind === "write" ? { success: [{ requestPut: { key, value } }] } : { key };
    client.makeUnaryRequest(path, requestSerialize, responseDeserialize, request, (error) => {
      done(error === null);
    });
  };
});

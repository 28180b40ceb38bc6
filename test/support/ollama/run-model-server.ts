/** A process that runs a managed model server and nothing else, to be killed: `DATA_DIRECTORY PORT BINARY`. Writes the pid. */
import process from "node:process";
import { recordingLog } from "../../../node-runtime/node/testing/in-process-node.ts";
import { createModelServer } from "../../../node-runtime/workloads/inference/model-server/model-server.ts";

const [dataDirectory = "", port = "", binary = ""] = process.argv.slice(2);
const server = createModelServer({
  settings: () => ({
    modelServer: { managed: true, binary, port: Number(port), startTimeout: 60_000, environment: {} },
    keepAlive: 300_000,
  }),
  dataDirectory,
  environment: process.env,
  log: recordingLog().log,
});
server.subscribe(({ phase, pid }) => {
  if (phase === "running") process.stdout.write(`${pid}\n`);
});
await server.start();

/** A process that runs a managed model server and nothing else, to be killed: `DATA_DIRECTORY PORT BINARY`. Writes the pid. */
import process from "node:process";
import { ollama } from "@quorumkit/schema/internal/workloads.ts";
import { recordingLog, testConfig } from "../../../node-runtime/node/testing/in-process-node.ts";
import { EngineSupervisor } from "../../../node-runtime/process/engine-supervisor.ts";

const [dataDirectory = "", port = "", binary = ""] = process.argv.slice(2);
const inference = { backends: [], model_server: { managed: true, binary, port: Number(port) } };
const server = new EngineSupervisor({
  engine: ollama,
  config: () => testConfig(dataDirectory, { system: "ollamamax", inference }),
  environment: process.env,
  log: recordingLog().log,
});
server.subscribe(({ phase, pid }) => {
  if (phase === "running") process.stdout.write(`${pid}\n`);
});
await server.start();

/**
 * Runs only a managed model server, so that a test can kill this process. Arguments: `DATA_DIRECTORY PORT BINARY`. Prints
 * the server's pid.
 */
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
server.start();

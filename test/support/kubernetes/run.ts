/**
 * Starts a test cluster for manual experiments and keeps it until interrupted. `node test/support/kubernetes/run.ts [--nodes
 * 3] [--index 1]` prints the value for KUBECONFIG. Needs root.
 */
import { once } from "node:events";
import { parseArgs } from "node:util";
import { startKubernetes } from "./cluster.ts";

const { values } = parseArgs({ options: { nodes: { type: "string" }, index: { type: "string" } } });
const end = new AbortController();
for (const signal of ["SIGTERM", "SIGINT"] as const) {
  process.once(signal, () => {
    end.abort();
  });
}
const started = Date.now();
const kubernetes = await startKubernetes({
  ...(values.nodes === undefined ? {} : { nodes: Number(values.nodes) }),
  ...(values.index === undefined ? {} : { index: Number(values.index) }),
  signal: end.signal,
});
console.log(
  `up after ${((Date.now() - started) / 1000).toFixed(1)} s; this machine is ${kubernetes.hostAddress} to pods`,
);
console.log(`export KUBECONFIG=${kubernetes.kubeconfig}`);
if (!end.signal.aborted) await once(end.signal, "abort");
const ended = Date.now();
await kubernetes.stop();
console.log(`taken down in ${((Date.now() - ended) / 1000).toFixed(1)} s`);

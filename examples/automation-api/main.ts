/** Creates a node, sends it a request and destroys it, as another program's test would. */
import { LocalWorkspace } from "@pulumi/pulumi/automation/index.js";
import { SingleNode } from "quorumkit";

const program = async () => {
  const orders = new SingleNode("orders", {
    name: "orders",
    system: "coordinator",
    target: { singleNode: { keepData: false } },
  });
  return { address: orders.address };
};

const stack = await LocalWorkspace.createOrSelectStack(
  { stackName: "dev", projectName: "automation-api", program },
  { workDir: import.meta.dirname },
);
const onOutput = (text: string) => void process.stderr.write(text);

try {
  const { outputs } = await stack.up({ onOutput });
  const response = await fetch(`${outputs.address.value}/api/tasks`, {
    method: "POST",
    headers: { "content-type": "application/json" },
    body: JSON.stringify({ type: "report", payload: { month: 11 } }),
  });
  const task = (await response.json()) as { id: string; status: string };
  console.log(`task ${task.id} is ${task.status}`);
} finally {
  await stack.destroy({ onOutput });
}

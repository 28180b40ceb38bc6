/** Collects all warnings that a user sees when a component runs with the policy pack. */
import type { TestContext } from "node:test";
import { mapAt } from "@quorumkit/schema";
import { ComposeCluster, HostCluster, KubernetesCluster, LocalCluster, SingleNode } from "../../components/index.ts";
import { policies } from "../policies.ts";
import { evaluatePolicy } from "../policy.ts";
import { registeredResources } from "./resources.ts";

const components = {
  "single-node": SingleNode,
  "local-cluster": LocalCluster,
  hosts: HostCluster,
  compose: ComposeCluster,
  kubernetes: KubernetesCluster,
};

/** Returns the component's warnings and the names of the policies with findings, in a first preview and in an update. */
export async function collectWarnings(t: TestContext, args: object): Promise<string[]> {
  const kind = (mapAt(args, "target")["kind"] ?? "single-node") as keyof typeof components;
  const found = new Set<string>();
  // Without an engine, Pulumi logs to the console.
  t.mock.method(console, "warn", (message: string) => found.add(message));
  for (const firstPreview of [true, false]) {
    const resources = await registeredResources(() => new components[kind]("cluster", args as never), firstPreview);
    for (const policy of policies) if (evaluatePolicy(policy, resources).length > 0) found.add(policy.name);
  }
  return [...found];
}

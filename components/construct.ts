/**
 * The process that creates components for programs in other languages. The provider starts it on the first `Construct` call
 * (provider/core/component-host.ts).
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import * as pulumi from "@pulumi/pulumi";
import { version } from "@quorumkit/schema/internal/version.ts";
import { ComposeCluster, HostCluster, KubernetesCluster, LocalCluster, SingleNode } from "./index.ts";

type Component = new (name: string, args: never, opts: pulumi.ComponentResourceOptions) => pulumi.ComponentResource;

const components = new Map<string, Component>([
  ["quorumkit:single-node:SingleNode", SingleNode],
  ["quorumkit:local-cluster:LocalCluster", LocalCluster],
  ["quorumkit:compose:ComposeCluster", ComposeCluster],
  ["quorumkit:hosts:HostCluster", HostCluster],
  ["quorumkit:kubernetes:KubernetesCluster", KubernetesCluster],
]);

const { resources } = JSON.parse(
  readFileSync(join(import.meta.dirname, "generated", "provider-schema.json"), "utf8"),
) as { resources: Record<string, { properties: object }> };

function construct(
  name: string,
  type: string,
  inputs: pulumi.Inputs,
  opts: pulumi.ComponentResourceOptions,
): Promise<pulumi.provider.ConstructResult> {
  const Class = components.get(type);
  if (Class === undefined) throw new Error(`the quorumkit provider ${version} has no component type ${type}`);
  const component = new Class(name, inputs as never, opts);
  const outputs = resources[type]?.properties ?? {};
  const state = Object.fromEntries(Object.entries(component).filter(([key]) => Object.hasOwn(outputs, key)));
  return Promise.resolve({ urn: component.urn, state });
}

// The provider holds the other end of the pipe, so this process never outlives it.
process.stdin.on("end", () => process.exit()).resume();
void pulumi.provider.main({ version, construct }, process.argv.slice(2));

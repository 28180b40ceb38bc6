/** Pulumi mocks for component tests: they record registered resources and respond like a provider. */
import * as pulumi from "@pulumi/pulumi";

export interface RegisteredResource {
  type: string;
  name: string;
  inputs: Record<string, unknown>;
}

/** Installs mocks; returns the list that fills with registered resources. */
export async function recordResources(
  preview = false,
  outputs = mockOutputs,
  lookup = (_token: string, _args: Record<string, unknown>): Record<string, unknown> => ({}),
): Promise<RegisteredResource[]> {
  const resources: RegisteredResource[] = [];
  // An earlier component may still be registering its outputs, which wait for its children.
  await pulumi.runtime.disconnect();
  await pulumi.runtime.setMocks(
    {
      newResource: ({ type, name, inputs }) => {
        resources.push({ type, name, inputs: inputs as Record<string, unknown> });
        const { id = `${name}-id`, ...added } = outputs(type, inputs, name);
        return { id: id as string, state: { ...(inputs as Record<string, unknown>), ...added } };
      },
      call: ({ token, inputs }) => lookup(token, inputs as Record<string, unknown>),
    },
    "project",
    "stack",
    preview,
  );
  return resources;
}

type Monitor = NonNullable<ReturnType<typeof pulumi.runtime.getMonitor>>;

/** A request as the engine receives it. Unlike a mock's arguments, it has aliases, the parent and unknown values. */
export type Registration = Parameters<Monitor["registerResource"]>[0];

/** Runs a program to completion under mocks. In a `firstPreview`, all provider outputs are unknown. */
export async function captureRegistrations(
  program: () => unknown,
  firstPreview = false,
  outputs = firstPreview ? () => ({}) : mockOutputs,
): Promise<Registration[]> {
  await recordResources(firstPreview, outputs);
  const monitor = pulumi.runtime.getMonitor();
  if (monitor === undefined) throw new Error("no mocks");
  const requests: Registration[] = [];
  const register = monitor.registerResource.bind(monitor) as (
    ...all: unknown[]
  ) => ReturnType<Monitor["registerResource"]>;
  monitor.registerResource = (request: Registration, ...rest: unknown[]) => {
    requests.push(request);
    return register(request, ...rest);
  };
  await program();
  await pulumi.runtime.disconnect();
  return requests;
}

/** Returns the outputs that a provider would add. */
export function mockOutputs(type: string, inputs: unknown, _name: string): Record<string, unknown> {
  switch (type) {
    case "quorumkit:security:RandomToken":
      return { token: "the-token" };
    case "quorumkit:security:ClusterCertificates": {
      // `nodes` may be wrapped as a secret, or be unknown during a preview.
      const { nodes } = inputs as { nodes: { id: string }[] | { value?: { id: string }[] } };
      const subjects = Array.isArray(nodes) ? nodes : (nodes.value ?? []);
      const issue = ({ id }: { id: string }) => [id, { certificate: `certificate of ${id}`, key: `key of ${id}` }];
      return { caCertificate: "the-authority", certificates: Object.fromEntries(subjects.map(issue)) as unknown };
    }
    case "quorumkit:cluster:LeaderLast":
      return { repairs: [] };
    case "quorumkit:cluster:ClusterMembers":
    case "quorumkit:kubernetes:MembersReady":
      return { clusterId: "the-cluster" };
    case "quorumkit:kubernetes:MembersBefore":
      return { admissions: {} };
    case "quorumkit:images:PushedImages": {
      const { registry } = inputs as { registry: string };
      const digest = `sha256:${"1".repeat(64)}`;
      return { node: `${registry}/node@${digest}`, loadBalancer: `${registry}/load-balancer@${digest}` };
    }
    case "quorumkit:kubernetes:ServiceAddress":
      return { host: "192.0.2.1" };
    default:
      return { imageId: "sha256:1" };
  }
}

export function resolveOutput<Value>(output: pulumi.Output<Value>): Promise<pulumi.Unwrap<Value>> {
  return new Promise((resolve) => {
    output.apply((value) => {
      resolve(value as pulumi.Unwrap<Value>);
    });
  });
}

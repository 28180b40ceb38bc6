/** Runs components on Pulumi's mocks and also records resource options. Starts no plugin and sends no request. */
import assert from "node:assert/strict";
import * as pulumi from "@pulumi/pulumi";
import type { RegisterResourceRequest } from "@pulumi/pulumi/proto/resource_pb.js";
import { mockOutputs, recordResources, type RegisteredResource } from "../../../test/engine/mocks.ts";
import { getCertificateOutputs } from "./account-limits.ts";

interface RecordedOptions {
  retainOnDelete: boolean;
  protect: boolean;
  ignoreChanges: string[];
  importId: string;
  /** The names of its dependencies, through inputs or `dependsOn`. */
  needs: string[];
}

/** The resources that a program registered. */
export interface ProgramRun<Result> {
  result: Result;
  resources: RegisteredResource[];
  /** `name type` of each resource, sorted. */
  list: string[];
  getResource: (name: string) => RegisteredResource & RecordedOptions;
  /** Returns the statements of a policy in a resource's inputs. */
  statements: (name: string, input?: string) => unknown[];
  /** Asserts that a resource is created after the others, and therefore deleted before them. */
  assertDependsOn: (name: string, others: readonly string[]) => void;
}

function getMockOutputs(type: string, inputs: unknown, name: string): Record<string, unknown> {
  if (type.startsWith("quorumkit:")) return mockOutputs(type, inputs, name);
  if (type === "aws:acm/certificate:Certificate") return getCertificateOutputs(inputs as Record<string, unknown>);
  const outputs: Record<string, Record<string, unknown>> = {
    "aws:iam/role:Role": { name, arn: `${name}-arn` },
    "aws:sns/topic:Topic": { arn: `${name}-arn` },
    "aws:route53/zone:Zone": { zoneId: "ZMADE", nameServers: ["ns.example.net"], primaryNameServer: "ns.example.net" },
    "aws:ec2/eip:Eip": { allocationId: `${name}-allocation`, publicIp: "198.51.100.1" },
    "aws:ecr/repository:Repository": { repositoryUrl: `ecr.example/${String((inputs as { name?: string }).name)}` },
    "aws:ec2/launchTemplate:LaunchTemplate": { latestVersion: 2 },
    "aws:eks/cluster:Cluster": {
      version: "1.35",
      endpoint: "https://eks.example",
      certificateAuthority: { data: "ca" },
    },
  };
  return outputs[type] ?? {};
}

/** Responds to a provider function such as `aws:route53/getZone:getZone`, or throws like the provider. */
export type Lookup = (token: string, args: Record<string, unknown>) => Record<string, unknown>;

const rejectLookup: Lookup = (token) => assert.fail(`unexpected lookup: ${token}`);

/** Returns a lookup in an account with these public hosted zones. Like the provider, it requires exactly one match. */
export function withZones(...zones: { zoneId: string; name: string; tags?: Record<string, string> }[]): Lookup {
  return (token, { name, privateZone, tags = {} }) => {
    assert.deepEqual([token, privateZone], ["aws:route53/getZone:getZone", false]);
    const wanted = Object.entries(tags as Record<string, string>);
    const [zone, ...others] = zones.filter(
      (zone) => zone.name === name && wanted.every(([key, value]) => zone.tags?.[key] === value),
    );
    if (zone === undefined || others.length > 0) throw new Error(`${zone ? "multiple" : "no"} matching zones`);
    return { tags: {}, ...zone };
  };
}

export async function run<Result>(program: () => Result, lookup = rejectLookup): Promise<ProgramRun<Awaited<Result>>> {
  const resources = await recordResources(false, getMockOutputs, lookup);
  const options = new Map<string, RecordedOptions>();
  const monitor = pulumi.runtime.getMonitor() as unknown as {
    registerResource: (request: RegisterResourceRequest, done: unknown) => void;
  };
  const register = monitor.registerResource.bind(monitor);
  monitor.registerResource = (request, done) => {
    options.set(request.getName(), {
      protect: request.getProtect() === true,
      retainOnDelete: request.getRetainondelete() === true,
      ignoreChanges: request.getIgnorechangesList(),
      importId: request.getImportid(),
      needs: request.getDependenciesList().map((urn) => urn.split("::").at(-1) ?? ""),
    });
    register(request, done);
  };
  const result = await program();
  await pulumi.runtime.disconnect();

  const of = (name: string) => {
    const resource = resources.find((one) => one.name === name);
    const given = options.get(name);
    assert.ok(resource && given, `there is no ${name}`);
    return { ...resource, ...given };
  };
  return {
    result,
    resources,
    list: resources.map(({ name, type }) => `${name} ${type.split(":").at(-1) ?? ""}`).sort(),
    getResource: of,
    statements: (name, input = "policy") =>
      (JSON.parse(String(of(name).inputs[input])) as { Statement: unknown[] }).Statement,
    assertDependsOn(name, others) {
      const before = new Set(of(name).needs);
      for (const one of before) for (const next of of(one).needs) before.add(next);
      assert.deepEqual(
        others.filter((other) => !before.has(other)),
        [],
        `${name} doesn't wait`,
      );
    },
  };
}

/** Returns the lines of the single error that a program fails with. Asserts that it created no resources. */
export async function getRejection(program: () => unknown, lookup?: Lookup): Promise<string[]> {
  const { result, list } = await run(
    () =>
      Promise.resolve()
        .then(program)
        .then(undefined, (error: unknown) => error),
    lookup,
  );
  assert.ok(result instanceof pulumi.InputPropertiesError, String(result));
  assert.deepEqual(list, []);
  return result.message
    .split("\n")
    .slice(1)
    .map((line) => line.trim());
}

/** Represents a user's resource that consumes an output. */
export class OutputConsumer extends pulumi.CustomResource {
  constructor(value: pulumi.Input<string>) {
    super("test:index:Taker", "taker", { value });
  }
}

export const expectedTags = { "quorumkit.io/managed-by": "quorumkit" };

/** Test resources, as the components register them. */
import assert from "node:assert/strict";
import { layer } from "@quorumkit/schema";
import { parse, stringify } from "yaml";
import { mapLeaves } from "../../components/plan/args/leaves.ts";
import { unknownValue as wireUnknown, unwrap } from "../../components/provider/core/values.ts";
import {
  KubernetesCluster,
  type KubernetesClusterArgs,
} from "../../components/targets/kubernetes/kubernetes-cluster.ts";
import type { KubernetesObject } from "../../components/targets/kubernetes/object.ts";
import { captureRegistrations } from "../../test/engine/mocks.ts";
import { policies } from "../policies.ts";
import { evaluatePolicy, type Finding, type PolicyOptions } from "../policy.ts";
import { unknownValue, type Resource, type Values } from "../resource.ts";

/** Creates a kit resource that carries a node config. */
export function nodeProcess(config: Record<string, unknown>, secretConfig?: unknown): Resource {
  const { id = "node" } = (config["node"] ?? {}) as { id?: string };
  const type = "quorumkit:host:NodeProcess";
  return {
    type,
    name: id,
    urn: createUrn(type, id),
    props: { config, ...(secretConfig === undefined ? {} : { secretConfig }) },
  };
}

/** Wraps a manifest as a @pulumi/kubernetes resource. */
export function objectResource(manifest: KubernetesObject, key = manifest.metadata.name): Resource {
  const { apiVersion, kind } = manifest;
  const type = `kubernetes:${apiVersion.includes("/") ? apiVersion : `core/${apiVersion}`}:${kind}`;
  return { type, name: key, urn: createUrn(type, key), props: manifest };
}

function createUrn(type: string, name: string): string {
  return `urn:pulumi:test::test::${type}::${name}`;
}

export type ManifestChange = (manifest: Manifest) => void;

/** A manifest in which any field can be set. */
export interface Manifest extends KubernetesObject {
  spec: Record<string, unknown>;
  data: Record<string, string>;
}

/** Returns a change that merges options into one of an object's planned files. */
export function withOptions(key: string, values: Values): ManifestChange {
  return ({ data }) => {
    const text = data[key];
    assert.ok(text !== undefined, `no ${key}`);
    data[key] = stringify(layer(parse(text) as Values, values));
  };
}

/** Returns a program's resources as the engine passes them to policies: secrets in plaintext and unknown values marked. */
export async function registeredResources(program: () => unknown, firstPreview: boolean): Promise<Resource[]> {
  return (await captureRegistrations(program, firstPreview)).map((request) => {
    const type = request.getType();
    const name = request.getName();
    const { properties } = unwrap(request.getObject()?.toJavaScript() ?? {});
    const props = mapLeaves(properties, (value) => (value === wireUnknown ? unknownValue : value)) as Values;
    return {
      type,
      name,
      urn: createUrn(type, name),
      parent: request.getParent(),
      protect: request.getProtect() === true,
      props,
    };
  });
}

/**
 * Runs KubernetesCluster as in a first preview, with more args. The result returns copies of what it registered, named by their
 * keys, after the given changes.
 */
export async function registerCluster(
  more: Partial<KubernetesClusterArgs> = {},
): Promise<(changes?: Record<string, ManifestChange>) => Resource[]> {
  const args = { name: "orders", system: "coordinator", members: 3, target: { kind: "kubernetes" }, ...more } as const;
  const resources = await registeredResources(() => new KubernetesCluster("orders", args), true);
  return (changes = {}) =>
    resources.map((resource) => {
      const name = resource.name.replace(/^orders-/, "");
      const props = mapLeaves(resource.props, (value) => value) as Manifest;
      changes[name]?.(props);
      return { ...resource, name, urn: createUrn(resource.type, name), props };
    });
}

export function getFindings(name: string, resources: readonly Resource[], options?: PolicyOptions): Finding[] {
  const policy = policies.find((candidate) => candidate.name === name);
  assert.ok(policy, `no policy ${name}`);
  return evaluatePolicy(policy, resources, options);
}

/** Returns the names of the error-level policies that have findings. */
export function getRejectingPolicies(resources: readonly Resource[]): string[] {
  return policies
    .filter((policy) => policy.severity === "error" && evaluatePolicy(policy, resources).length > 0)
    .map(({ name }) => name);
}

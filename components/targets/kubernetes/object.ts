/** Kubernetes objects as plain data, shared by `pulumi up` and `quorumkit render`. Pure. */
import type { ClusterSpec } from "@quorumkit/schema";
import type { Plan } from "../../plan/plan.ts";
import type { RegionPart } from "../../plan/regions/parts.ts";
import type { CertificateSource } from "./placement.ts";

export interface KubernetesObject {
  apiVersion: string;
  kind: string;
  metadata: {
    name: string;
    /** Omitted for cluster-scoped objects. */
    namespace?: string;
    labels: Record<string, string>;
    annotations?: Record<string, string>;
  };
  [field: string]: unknown;
}

export interface PlannedObject {
  /**
   * Its purpose, the same in every cluster: `nodes`, `nodes-headless`, `config-cold`, `prometheus-service`. It names the
   * Pulumi resource and its overrides, so renaming it requires an alias.
   */
  key: string;
  /** May contain {@link deferred} placeholders. */
  manifest: KubernetesObject;
  /** Keys of the objects that it depends on. */
  after: string[];
  /** Retained when the cluster is destroyed. */
  keep?: boolean;
  /** Whether it contains a secret. */
  secret?: boolean;
}

/** Deferred values of which a cluster has one. */
type SingleValue =
  | "join-token"
  | "admin-token"
  | "grafana-password"
  | "backup-password"
  | "secret-name"
  /** Changes if the pods must be recreated. */
  | "rolls"
  | "certificate-authority";

/** Deferred values with an ID: that of a node, of an image that is an Output, or of an Output in an override. */
type IndexedValue = "certificate" | "certificate-key" | "admission" | "image" | "override";

/** Values that are known only at deployment. */
export type DeferredName = SingleValue | `${IndexedValue}/${string}`;

/** Where each kind of deferred value comes from. */
export type DeferredSources = Readonly<Record<SingleValue | IndexedValue, (id: string) => unknown>>;

const pattern = /^\$\{quorumkit:([^}]+)\}$/;
const imagePattern = /^deferred\.invalid\/(image\/[a-z-]+)@sha256:0{64}$/;

/** Returns the placeholder for a deferred value. It must be an entire string in the manifest. */
export function deferred(name: DeferredName): string {
  return `\${quorumkit:${name}}`;
}

/** Like {@link deferred}, but the placeholder is a valid image name, so that it can stand in the spec. */
export function deferredImage(name: `image/${string}`): string {
  return `deferred.invalid/${name}@sha256:${"0".repeat(64)}`;
}

/** Returns a placeholder's name, or undefined for any other string. */
export function deferredName(text: string): DeferredName | undefined {
  return (pattern.exec(text) ?? imagePattern.exec(text))?.[1] as DeferredName | undefined;
}

/** Substitutes values for {@link deferred} placeholders. An `undefined` value omits its map key. */
export function resolveDeferred(value: unknown, resolveValue: (name: DeferredName) => unknown): unknown {
  if (typeof value === "string") {
    const name = deferredName(value);
    return name === undefined ? value : resolveValue(name);
  }
  if (Array.isArray(value)) return value.map((item) => resolveDeferred(item, resolveValue));
  if (typeof value !== "object" || value === null) return value;
  return Object.fromEntries(
    Object.entries(value)
      .map(([key, item]) => [key, resolveDeferred(item, resolveValue)] as const)
      .filter(([, item]) => item !== undefined),
  );
}

export function lookUpDeferred(sources: DeferredSources, name: DeferredName): unknown {
  const [kind = "", id = ""] = name.split("/");
  const source = new Map(Object.entries(sources)).get(kind);
  // A string in an override may look like a placeholder.
  if (source === undefined) throw new Error(`unknown value ${name}`);
  return source(id);
}

export function resolveManifests(objects: PlannedObject[], resolve: (name: DeferredName) => unknown): PlannedObject[] {
  return objects.map((each) => ({ ...each, manifest: resolveDeferred(each.manifest, resolve) as KubernetesObject }));
}

/** A Kubernetes deployment before it is turned into objects. */
export interface Layout {
  spec: ClusterSpec;
  /** Members first, then the maximum number of gateways. */
  plan: Plan;
  certificates: CertificateSource;
  monitoring: "operator" | "bundled";
  /** Set if this is one region's part. `spec` is then the part's spec. */
  part?: RegionPart;
}

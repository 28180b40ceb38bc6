/** Objects of Kubernetes as plain data: what `pulumi up` makes and what `quorumkit render` writes are the same. Pure. */
import type { ClusterSpec } from "@quorumkit/schema";
import type { Plan } from "../../plan/plan.ts";
import type { Part } from "../../plan/regions/parts.ts";
import type { CertificateSource } from "./place.ts";

/** An object as the API of Kubernetes has it. */
export interface KubernetesObject {
  apiVersion: string;
  kind: string;
  metadata: {
    name: string;
    /** Left out for objects of the whole Kubernetes cluster. */
    namespace?: string;
    labels: Record<string, string>;
    annotations?: Record<string, string>;
  };
  [field: string]: unknown;
}

/** An object of a plan. */
export interface PlannedObject {
  /**
   * What it is for, the same for every cluster: `nodes`, `nodes-headless`, `config-cold`, `prometheus-service`. It names
   * the resource in Pulumi, and overrides; a rename needs an alias.
   */
  key: string;
  /** Texts made by {@link deferred} stand for what is known only when the cluster is made. */
  manifest: KubernetesObject;
  /** Keys of objects that have to be there before it. */
  after: string[];
  /** Stays when the cluster is destroyed. */
  keep?: boolean;
  /** Whether it holds a secret. */
  secret?: boolean;
}

/** What is known only when the cluster is made. */
export type DeferredName =
  | "join-token"
  | "admin-token"
  | "grafana-password"
  | "backup-password"
  | "secret-name"
  /** Changes when pods have to be made anew. */
  | "rolls"
  | "certificate-authority"
  | `certificate/${string}`
  | `certificate-key/${string}`
  | `admission/${string}`
  /** Of an override. */
  | `override/${string}`;

const pattern = /^\$\{quorumkit:([^}]+)\}$/;

/** Stands for such a value in a manifest, as a whole text. */
export function deferred(name: DeferredName): string {
  return `\${quorumkit:${name}}`;
}

/** The name that a text stands for; undefined for any other text. */
export function deferredName(text: string): DeferredName | undefined {
  return pattern.exec(text)?.[1] as DeferredName | undefined;
}

/** Puts values in the places of {@link deferred} texts; `undefined` leaves the key of a map out. */
export function resolveDeferred(value: unknown, valueOf: (name: DeferredName) => unknown): unknown {
  if (typeof value === "string") {
    const name = deferredName(value);
    return name === undefined ? value : valueOf(name);
  }
  if (Array.isArray(value)) return value.map((item) => resolveDeferred(item, valueOf));
  if (typeof value !== "object" || value === null) return value;
  return Object.fromEntries(
    Object.entries(value)
      .map(([key, item]) => [key, resolveDeferred(item, valueOf)] as const)
      .filter(([, item]) => item !== undefined),
  );
}

/** A cluster on Kubernetes before it is cut into objects. */
export interface Layout {
  spec: ClusterSpec;
  /** Members first, then as many gateways as there may be at most. */
  plan: Plan;
  certificates: CertificateSource;
  /** Who watches it. */
  monitoring: "operator" | "bundled";
  /** Where it is what one region runs; `spec` is the part's then. */
  part?: Part;
}

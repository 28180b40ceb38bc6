/** The status that this node reports to its peers during and after cluster formation. */
import * as z from "zod";
import type { FormationState } from "./decide.ts";
import type { LocalData } from "./records.ts";

interface FormationStatus {
  state: FormationState;
  /** etcd's cluster id in decimal, or null until etcd has reported it. */
  clusterId: string | null;
  formationId: string | null;
}

export class Formation {
  #status: FormationStatus = { state: "unknown", clusterId: null, formationId: null };
  readonly #listeners = new Set<(nodeId: string) => void>();

  get status(): FormationStatus {
    return this.#status;
  }

  /** Sets the status from the data on disk, before etcd is started. */
  setFromDisk(own: LocalData): void {
    this.#status = toFormationStatus(own);
  }

  /** Call just before starting etcd. From then on this node may have data, whatever happens next. */
  markStarting(formationId: string | null): void {
    this.#status = { state: "member", clusterId: this.#status.clusterId, formationId };
  }

  /** The local etcd is running, or the node uses a running one. */
  markRunning(clusterId: string): void {
    this.#status = { ...this.#status, state: "member", clusterId };
  }

  markRemoved(): void {
    this.#status = { ...this.#status, state: "removed" };
  }

  /** Signals that a peer sent a request and is therefore up. */
  notifyPeerRequest(nodeId: string): void {
    for (const listener of this.#listeners) listener(nodeId);
  }

  /** @returns a function that unsubscribes */
  onPeerRequest(listener: (nodeId: string) => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }
}

function toFormationStatus(own: LocalData): FormationStatus {
  switch (own.kind) {
    case "fresh":
      return { state: "fresh", clusterId: null, formationId: null };
    case "prepared":
      return { state: "founding", clusterId: null, formationId: own.formation.formationId };
    case "started":
      return { state: "member", clusterId: null, formationId: own.formation.formationId };
    case "member":
      return {
        state: "member",
        clusterId: own.member.clusterId,
        formationId: own.formation?.formationId ?? null,
      };
    case "removed":
      return { state: "removed", clusterId: own.member.clusterId, formationId: null };
    case "lost":
    case "joining":
      return { state: "unknown", clusterId: null, formationId: null };
  }
}

// Wire format of cluster formation: JSON bodies with snake_case names and bounded sizes.

const name = z.string().min(1).max(63);
const url = z.string().min(1).max(400);
const etcdId = z.string().regex(/^\d{1,20}$/, "a decimal ID");

/** More than any cluster has, including removed members that are still listed. */
const maxMembers = 32;

export const formationPaths = { formation: "/api/v1/cluster/formation", join: "/api/v1/cluster/join" } as const;

export const formationResponse = z
  .object({
    node_id: name,
    cluster: name,
    system: name,
    version: z.string().max(64),
    protocol: z.int(),
    state: z
      .enum(["fresh", "founding", "member", "removed", "unknown"])
      .describe("`fresh`: has no data; `founding`: has agreed to bootstrap, but has not started etcd yet"),
    cluster_id: etcdId.nullable().describe("etcd cluster ID in decimal. Null until etcd has reported it"),
    formation_id: z
      .string()
      .max(128)
      .nullable()
      .describe("ID of the bootstrap that the node agreed to or originates from"),
    members: z
      .array(z.object({ id: name, peer_url: url }))
      .max(maxMembers)
      .describe("The members in the node's config"),
    time: z.iso.datetime(),
  })
  .meta({ id: "Formation", description: "A node's bootstrap and membership state" });

export const joinRequest = z
  .strictObject({
    node_id: name,
    peer_url: url.regex(/^https?:\/\/[^/\s?#]+:\d{1,5}$/, "a URL with a scheme, host and port"),
    cluster: name,
    system: name,
    version: z.string().max(64),
    protocol: z.int(),
    data_lost: z
      .boolean()
      .optional()
      .describe("True if the node has no data but a majority lists it as a member. Allows the removal of that member"),
  })
  .meta({ id: "JoinRequest", description: "A node's request to join the cluster" });

export const joinResponse = z
  .object({
    cluster_id: etcdId,
    member_id: etcdId,
    initial_cluster: z.array(z.object({ name: z.string().max(64), peer_url: url })).max(maxMembers),
    state: z.literal("existing"),
  })
  .meta({ id: "JoinAnswer", description: "The settings with which the new member must start etcd" });

export type FormationResponse = z.infer<typeof formationResponse>;
export type JoinRequest = z.infer<typeof joinRequest>;
export type JoinResponse = z.infer<typeof joinResponse>;

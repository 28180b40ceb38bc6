/** The types of the responses that the page reads. The browser never loads this file. */
import type * as cluster from "@quorumkit/schema/internal/node-api/cluster.ts";
import type * as node from "@quorumkit/schema/internal/node-api/node.ts";
import type { z } from "zod";
import type { findingsResponse } from "../api/events.ts";
import type { clusterEvent } from "../cluster/events/event.ts";
import type { Activity } from "./workloads/responses.ts";

export type Ready = z.output<typeof node.readyResponse>;
export type Health = Omit<z.output<typeof node.detailedResponse>, "activity"> & { activity: Activity };
export type Check = Health["checks"][number];
export type Status = z.output<typeof node.statusResponse>;
export type Version = z.output<typeof node.versionResponse>;
export type Config = z.output<typeof node.configResponse>;
export type Load = z.output<typeof node.loadResponse>;
export type Column = Load["error_share"];
export type Nodes = z.output<typeof cluster.nodesResponse>;
export type Replication = z.output<typeof cluster.replicationResponse>;
export type Integrity = z.output<typeof cluster.integrityResponse>;
export type Conditions = z.output<typeof findingsResponse>;

export interface ClusterEvents {
  events: z.output<typeof clusterEvent>[];
}

/** The routes that every system has. */
export interface Routes {
  "/api/status": Status;
  "/api/v1/ready": Ready;
  "/api/v1/health/detailed": Health;
  "/api/v1/version": Version;
  "/api/v1/config": Config;
  "/api/v1/load": Load;
  "/api/v1/nodes": Nodes;
  "/api/v1/cluster/replication": Replication;
  "/api/v1/cluster/integrity": Integrity;
  "/api/v1/cluster/conditions": Conditions;
  "/api/v1/cluster/events?limit=20": ClusterEvents;
}

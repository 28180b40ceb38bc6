/** Fixtures for the start decision: three members, as seen by the first. */
import type { PeerResponse, PeerReport } from "../decide.ts";
import type { FormationRecord, MemberRecord } from "../records.ts";
import { computeFormationId, formationProtocol, toInitialCluster, type FormationView } from "../view.ts";

export const members = ["node-1", "node-2", "node-3"].map((id, index) => ({
  id,
  peerUrl: `http://127.0.0.1:${2380 + index}`,
}));
export const getApiUrl = (id: string) => `http://${id}:8080`;

export function createView(nodeId: string, overrides: Partial<FormationView> = {}): FormationView {
  const peers = members.filter(({ id }) => id !== nodeId).map(({ id }) => ({ id, apiUrl: getApiUrl(id) }));
  return { nodeId, cluster: "test", system: "coordinator", members, peers, joinAddress: undefined, ...overrides };
}

export const view = createView("node-1");
export const formationId = computeFormationId(view);
export const names = { cluster: "test", nodeId: "node-1", system: "coordinator" };
export const at = "2026-01-01T00:00:00.000Z";
export const bootstrapRecord: FormationRecord = {
  ...names,
  formationId,
  start: { initialCluster: toInitialCluster(members), state: "new" },
  at,
};
export const joinRecord: FormationRecord = {
  ...bootstrapRecord,
  formationId: null,
  start: { ...bootstrapRecord.start, state: "existing" },
};
export const member: MemberRecord = { ...names, clusterId: "7", memberId: "1", origin: "founded", at, removedAt: null };

export function createReport(nodeId: string, overrides: Partial<PeerReport> = {}): PeerReport {
  const { cluster, system } = names;
  return {
    nodeId,
    cluster,
    system,
    members,
    version: "0.1.0",
    protocol: formationProtocol,
    state: "fresh",
    clusterId: null,
    formationId: null,
    ...overrides,
  };
}

export function toResponse(report: PeerReport): PeerResponse {
  return { id: report.nodeId, apiUrl: getApiUrl(report.nodeId), outcome: { kind: "responded", report } };
}

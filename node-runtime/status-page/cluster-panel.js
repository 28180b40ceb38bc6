/** The cluster panel: members, conditions, data integrity, backups and events. */
import { client } from "./client.js";
import { age, byId, element, render, setText, table } from "./dom.js";
import { formatDetail, formatName, formatNumber } from "./format.js";

/**
 * @import { ApiResult } from "./client.js"
 * @import { ClusterEvents, Conditions, Integrity, Replication } from "./responses.ts"
 */

/** An integrity check reads the entire state of every member. */
const integrityIntervalMs = 60_000;

export class ClusterPanel {
  #comparedAt = Number.NEGATIVE_INFINITY;
  /** @type {Integrity | undefined} */
  #integrity;

  /**
   * Fetches and renders the panel. Hides it if the node returns no cluster status.
   * @returns {Promise<void>}
   */
  async refresh() {
    const compare = Date.now() - this.#comparedAt > integrityIntervalMs;
    const [replication, conditions, events, integrity] = await Promise.all([
      client.read("/api/v1/cluster/replication"),
      client.read("/api/v1/cluster/conditions"),
      client.read("/api/v1/cluster/events?limit=20"),
      // With a large state this request may time out although the node is responsive.
      compare ? client.read("/api/v1/cluster/integrity").catch(() => undefined) : undefined,
    ]);
    if (integrity?.ok) {
      this.#integrity = integrity.body;
      this.#comparedAt = Date.now();
    }
    const members = getBody(replication);
    byId("cluster").hidden = members === undefined;
    if (members === undefined) return;
    showMembers(members, this.#integrity);
    showConditions(getBody(conditions));
    showBackups(getBody(conditions));
    showHistory(getBody(events));
  }
}

/**
 * @template Body
 * @param {ApiResult<Body>} response
 */
function getBody(response) {
  return response.ok ? response.body : undefined;
}

/**
 * @param {Replication} replication
 * @param {Integrity | undefined} integrity
 */
function showMembers({ leader, term, members }, integrity) {
  setText(byId("cluster-standing"), leader === null ? "no leader" : `leader ${leader}, term ${term}`);
  render(byId("member-list"), { members, integrity }, () => [
    table(
      ["Node", "Role", "State", "Lag", "Revision", "Database", "Checksum"],
      members.map((member) => {
        const compared = integrity?.members.find(({ node_id: id }) => id === member.node_id);
        const mark = { "in-sync": "healthy", "catching-up": "degraded", joining: "degraded", unreachable: "unhealthy" };
        return [
          member.node_id,
          member.role,
          element("span", { class: `mark ${mark[member.state]}` }, member.state),
          member.lag_entries === null ? "–" : formatNumber(member.lag_entries),
          member.revision === null ? "–" : formatNumber(member.revision),
          member.size_bytes === null ? "–" : formatDetail("size_bytes", member.size_bytes).value,
          compared?.hash == null
            ? "–"
            : element("span", { class: compared.state === "different" ? "mark unhealthy" : "" }, compared.hash),
        ];
      }),
      "Cluster members",
    ),
  ]);
  const messages = {
    consistent: `All members are consistent at revision ${formatNumber(integrity?.revision ?? 0)}.`,
    divergent: `The members have diverged: ${integrity?.reason ?? ""}`,
    unknown: `The members could not be compared: ${integrity?.reason ?? ""}`,
  };
  setText(byId("cluster-states"), integrity === undefined ? "" : messages[integrity.status]);
}

/** @param {Conditions | undefined} conditions */
function showConditions(conditions) {
  const findings = conditions?.findings ?? [];
  render(byId("conditions"), findings, () =>
    findings.map(({ condition, node, evidence, since }) =>
      element(
        "li",
        {},
        element("b", {}, node === null ? formatName(condition) : `${formatName(condition)} on ${node}`),
        " since ",
        age(since),
        `: ${evidence.join("; ")}`,
      ),
    ),
  );
}

/** @param {Conditions | undefined} conditions */
function showBackups(conditions) {
  const latest = conditions?.backups ?? undefined;
  const container = byId("cluster-backups");
  container.hidden = latest === undefined;
  render(container, latest, () =>
    [
      ["Full backup: ", latest?.last_success],
      [", incremental: ", latest?.covered_until],
      [", verified: ", latest?.last_verified],
    ].map(([label, at]) => element("span", {}, label ?? "", at == null ? "never" : age(at))),
  );
}

/** Fields that every event has, or that only programs read. */
const hiddenFields = new Set(["id", "sequence", "type", "at", "written_by", "member_id"]);

/** @param {ClusterEvents | undefined} response */
function showHistory(response) {
  const events = response?.events ?? [];
  render(byId("history-list"), events, () => {
    if (events.length === 0) return [element("p", { class: "hint" }, "No events yet.")];
    const rows = events.map((event) => {
      const details = Object.entries(event)
        .filter(([key, value]) => !hiddenFields.has(key) && value !== null && typeof value !== "object")
        .map(([key, value]) => `${formatName(key)}: ${String(value)}`);
      return [age(event.at), formatName(event.type), details.join(", ")];
    });
    return [table(["Time", "Event", "Details"], rows, "Cluster events")];
  });
}

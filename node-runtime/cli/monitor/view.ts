/** Renders the monitor view as lines of a given width. Pure. */
import { formatSize } from "../../common/format-size.ts";
import { nameFinding } from "../../fault-tolerance/reconciler/diagnosis/conditions.ts";
import {
  respondingNodes,
  findNodeWithLeader,
  reachableMembers,
  type NodeFacts,
} from "../../fault-tolerance/reconciler/state/cluster-facts.ts";
import { compareNatural, formatTable, stripControlChars } from "../../common/command-output.ts";
import type { Observation } from "./observe.ts";
import { formatShortAge, truncate, createPainter, width, wrap, type Colour, type Paint } from "./screen.ts";

interface Frame {
  columns: number;
  rows: number;
  colours: boolean;
  options: { interval: number; once: boolean };
}

interface Cell {
  text: string;
  colour?: Colour | undefined;
}

interface Column {
  title: string;
  right?: boolean;
  /** Narrow terminals drop the columns with the highest rank first. */
  rank: number;
  cell: (node: NodeFacts, observation: Observation) => Cell;
}

export function render(observation: Observation, frame: Frame): string[] {
  const paint = createPainter(frame.colours);
  const head = headLines(observation, frame, paint);
  const table = nodeTable(observation, frame, paint);
  const alerts = alertLines(observation, frame, paint);
  const foot = backupLines(observation);
  const used = head.length + table.length + alerts.length + foot.length + 3;
  const available = Math.max(0, Math.min(frame.options.once ? 8 : 20, frame.rows - used));
  const events = eventLines(observation, paint, available);
  return [...head, "", ...table, "", ...alerts, ...foot, ...(events.length > 1 ? ["", ...events] : [])].map((line) =>
    frame.columns > 0 ? truncate(line, frame.columns) : line,
  );
}

function headLines(observation: Observation, { columns, options }: Frame, paint: Paint): string[] {
  const { facts } = observation;
  const up = respondingNodes(facts);
  const leader = findNodeWithLeader(facts);
  const term = Math.max(0, ...up.map((node) => node.term ?? 0));
  const name = facts.cluster === "" ? "cluster" : facts.cluster;
  const state =
    leader === undefined
      ? paint("red", "no leader")
      : `leader ${paint("bold", leader.leader ?? "")}, term ${term}, ${up.length}/${facts.nodes.length} nodes up`;
  const time = new Date(facts.at).toISOString().replace("T", " ").slice(0, 19);
  const right = `${time} UTC${options.once ? "" : `, every ${options.interval / 1000} s`}`;
  const left = `${paint("bold", name)}  ${state}`;
  const gap = columns - width(left) - width(right);
  return gap >= 2 ? [`${left}${" ".repeat(gap)}${paint("dim", right)}`] : [left, paint("dim", right)];
}

function nodeTable(observation: Observation, { columns: available }: Frame, paint: Paint): string[] {
  const nodes = [...observation.facts.nodes].sort((left, right) => compareNatural(left.nodeId, right.nodeId));
  let shown = getColumns(observation);
  const getCells = (column: Column): Cell[] => nodes.map((node) => column.cell(node, observation));
  const getWidth = (column: Column): number =>
    Math.max(column.title.length, ...getCells(column).map(({ text }) => width(text)));
  const total = (list: readonly Column[]): number => list.reduce((sum, column) => sum + getWidth(column) + 2, -2);
  while (shown.length > 3 && total(shown) > available) {
    const last = Math.max(...shown.map(({ rank }) => rank));
    shown = shown.filter(({ rank }) => rank !== last);
  }
  const rows = nodes.map((node) => shown.map((column) => column.cell(node, observation)));
  return formatTable(shown, rows, { style: paint }).split("\n");
}

const none: Cell = { text: "-", colour: "dim" };

function getColumns(observation: Observation): Column[] {
  const lags = computeLags(observation);
  const same = checksumsAgree(observation);
  const number = (value: number | null | undefined, digits = 0): Cell =>
    value == null ? none : { text: value.toFixed(digits) };
  return [
    { title: "NODE", rank: 0, cell: ({ nodeId }) => ({ text: nodeId }) },
    { title: "STATE", rank: 0, cell: stateCell },
    {
      title: "ROLE",
      rank: 1,
      cell: ({ role }) => (role === null ? none : { text: role, colour: role === "leader" ? "cyan" : undefined }),
    },
    { title: "TERM", right: true, rank: 2, cell: ({ term }) => number(term) },
    {
      title: "LAG",
      right: true,
      rank: 2,
      cell: ({ nodeId }) => {
        const lag = lags.get(nodeId);
        return lag === undefined ? none : { text: String(lag), colour: lag > 1_000 ? "red" : undefined };
      },
    },
    { title: "REVISION", right: true, rank: 4, cell: ({ revision }) => number(revision) },
    {
      title: "CHECKSUM",
      rank: 5,
      cell: ({ url, nodeId }) => {
        const found = observation.loads.get(url)?.checksum;
        if (observation.facts.integrity?.differing.includes(nodeId) === true) return { text: "differs", colour: "red" };
        if (found == null) return none;
        return { text: `${found.checksum.slice(0, 8)}${same ? "" : `@${found.revision}`}` };
      },
    },
    {
      title: "REQ/S",
      right: true,
      rank: 3,
      cell: ({ url }) => number(observation.loads.get(url)?.requestsPerSecond, 1),
    },
    {
      title: "P95 MS",
      right: true,
      rank: 3,
      cell: ({ url }) => number(observation.loads.get(url)?.latencyMilliseconds, 1),
    },
    {
      title: "ERRORS",
      right: true,
      rank: 7,
      cell: ({ url }) => {
        const share = observation.loads.get(url)?.errorShare;
        if (share == null) return none;
        return { text: `${(share * 100).toFixed(1)}%`, colour: share > 0.01 ? "red" : undefined };
      },
    },
    {
      title: "DISK FREE",
      right: true,
      rank: 6,
      cell: ({ disk }) => {
        if (disk === null) return none;
        const low = disk.freeBytes < disk.totalBytes * 0.1;
        return { text: formatSize(disk.freeBytes), colour: low ? "yellow" : undefined };
      },
    },
    {
      title: "DB",
      right: true,
      rank: 8,
      cell: ({ databaseBytes: bytes }) => (bytes === null ? none : { text: formatSize(bytes) }),
    },
    {
      title: "UP",
      right: true,
      rank: 9,
      cell: ({ uptimeSeconds: seconds }) => (seconds === null ? none : { text: formatShortAge(seconds) }),
    },
  ];
}

export function stateCell({ contact, ready, phase, waitingForMembers }: NodeFacts): Cell {
  if (contact.state === "rejecting") return { text: "rejects", colour: "yellow" };
  if (contact.state !== "up") {
    return { text: contact.state === "unreachable" ? "no route" : contact.state, colour: "red" };
  }
  if (ready === true) return { text: "ready", colour: "green" };
  if (waitingForMembers) return { text: "waiting", colour: "yellow" };
  return { text: phase === "ready" ? "not ready" : (phase ?? "not ready"), colour: "yellow" };
}

/** Returns each member's lag in Raft entries, from a single poll by one node. */
export function computeLags({ facts }: Pick<Observation, "facts">): Map<string, number> {
  const row = reachableMembers(facts);
  const head = Math.max(0, ...row.map(({ raftIndex }) => raftIndex ?? 0));
  return new Map(
    row.flatMap(({ nodeId, raftIndex }) => (raftIndex === null ? [] : [[nodeId, head - raftIndex] as const])),
  );
}

/** Checksums are comparable only if they are for the same revision. */
function checksumsAgree({ loads }: Observation): boolean {
  const known = [...loads.values()].flatMap(({ checksum }) => (checksum === null ? [] : [checksum]));
  return new Set(known.map(({ revision }) => revision)).size <= 1;
}

function alertLines({ findings, pending, facts }: Observation, { columns }: Frame, paint: Paint): string[] {
  const integrity =
    facts.integrity === null
      ? []
      : [
          facts.integrity.status === "consistent"
            ? `${paint("green", "integrity")}: all members are consistent at revision ${facts.integrity.revision ?? 0}`
            : `${paint(facts.integrity.status === "divergent" ? "red" : "yellow", "integrity")}: ${facts.integrity.reason ?? facts.integrity.status}`,
        ];
  if (findings.length + pending.length === 0) return [`${paint("green", "alerts")}: none`, ...integrity];
  return [
    `${paint("red", "alerts")}:`,
    ...findings.flatMap((finding) => [
      `  ${paint("red", nameFinding(finding))}${finding.confidence < 1 ? ` (${Math.round(finding.confidence * 100)}% confidence)` : ""}, for ${formatShortAge(Math.round((facts.at - finding.since) / 1000))}`,
      ...finding.evidence.flatMap((sentence) => wrap(sentence, columns, 4)),
    ]),
    ...pending.flatMap((symptom) => {
      const [first = "", ...rest] = wrap(`pending: ${nameFinding(symptom)}: ${symptom.evidence[0] ?? ""}`, columns, 2);
      return [paint("yellow", first), ...rest.map((line) => `  ${line}`)];
    }),
    ...integrity,
  ];
}

function backupLines({ backups, facts }: Observation): string[] {
  if (backups === null) return [];
  const ago = (at: string | null): string =>
    at === null ? "never" : `${formatShortAge(Math.max(0, Math.round((facts.at - Date.parse(at)) / 1000)))} ago`;
  return [
    `backups: full ${ago(backups.last_success)}, incremental ${ago(backups.covered_until)}, verified ${ago(backups.last_verified)}`,
  ];
}

function eventLines({ events }: Observation, paint: Paint, available: number): string[] {
  return [
    paint("dim", "LATEST EVENTS"),
    ...events.slice(0, Math.max(0, available - 1)).map(({ at, type, text }) => {
      const time = at.slice(11, 19);
      return `${paint("dim", time)}  ${type.padEnd(16)}  ${stripControlChars(text)}`;
    }),
  ];
}

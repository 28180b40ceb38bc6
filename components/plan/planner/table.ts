/** Formats a failure plan as a table. Failures with the same impact share a row. Pure. */
import type { Loss } from "./loss.ts";
import type { LossPlan } from "./planner.ts";

const order: readonly Loss["kind"][] = ["member", "gateway", "witness", "machine", "zone", "region", "other"];

export function describeLosses({ losses, notes }: LossPlan): string[] {
  const rows = order.flatMap((kind) => {
    const all = losses.filter((loss) => loss.kind === kind);
    return [...new Set(all.map((loss) => getCells(loss).join("\n")))].map((cells) => {
      const group = all.filter((loss) => getCells(loss).join("\n") === cells);
      return [describeLossSubject(kind, group, group.length === all.length), ...cells.split("\n")];
    });
  });
  const table = [["If this is lost", "writes", "reads", "data", "spare"], ...rows];
  const columnWidth = (column: number) => Math.max(...table.map((row) => row[column]?.length ?? 0));
  const lines = table.map((row) => row.map((cell, column) => cell.padEnd(columnWidth(column))).join("  "));
  return [...lines.map((line) => line.trimEnd()), ...notes];
}

function getCells({ writes, reads, data, spare }: Loss): string[] {
  return [writes, reads, data, spare];
}

/** `a member`, `any zone`, `region us-east or eu-west`. */
export function describeLossSubject(kind: Loss["kind"], losses: readonly Loss[], areAll = false): string {
  const names = [...new Set(losses.map(formatLocation))].filter((name) => name !== "").join(" or ");
  const noun = kind === "machine" ? "host" : kind;
  if (kind === "other") return names;
  if (kind === "member" || kind === "gateway" || kind === "witness")
    return areAll ? `a ${kind}` : `a ${kind} of ${names}`;
  if (areAll && losses.length > 1) return `any ${noun}`;
  if (losses.every(({ name, region }) => name === undefined && region !== undefined)) return `a zone ${names}`;
  return names === "" ? `the ${noun}` : `${noun} ${names}`;
}

/** Zones in different regions may have the same name. */
function formatLocation({ name, region }: Loss): string {
  if (region === undefined || name?.startsWith(region) === true) return name ?? "";
  return name === undefined ? `of ${region}` : `${name} of ${region}`;
}

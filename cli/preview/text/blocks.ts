/** Builds Markdown blocks in pieces, so that a text can be truncated after any piece. A piece starts with its line breaks. */
import { cell } from "./escape.ts";

/** A part of a text whose trailing pieces can be omitted. */
export interface Section {
  /** Names the section in the note about omitted content. */
  name: string;
  pieces: readonly string[];
  /** One line of HTML to show while the section is collapsed. */
  summary?: string;
}

export function paragraph(text: string): string[] {
  return text === "" ? [] : [`\n\n${text}`];
}

/** One piece per row. */
export function table(columns: readonly string[], rows: readonly (readonly string[])[]): string[] {
  const line = (cells: readonly string[]) => `\n| ${cells.map(cell).join(" | ")} |`;
  const head = `\n${line(columns)}${line(columns.map(() => "---"))}`;
  return rows.map((row, index) => `${index === 0 ? head : ""}${line(row)}`);
}

/** One piece per item. */
export function list(title: string, items: readonly string[], { numbered = false } = {}): string[] {
  const head = `${title === "" ? "" : `\n\n${title}`}\n`;
  return items.map((item, index) => `${index === 0 ? head : ""}\n${numbered ? `${index + 1}.` : "-"} ${item}`);
}

/**
 * Builds a text of at most `limit` characters: always `top` and `end`, and as much of the sections as fits, in order.
 * @param describeOmitted describes the omitted content, given the names of the incomplete sections
 */
export function compose(
  { top, sections, end }: { top: string; sections: readonly Section[]; end: string },
  limit: number,
  describeOmitted: (names: readonly string[]) => string,
): string {
  const full = `${top}${sections.map((section) => fold(section, section.pieces)).join("")}${end}`;
  if (full.length <= limit) return full;
  const names = sections.map(({ name }) => name);
  const notes = names.map((_, index) => paragraph(describeOmitted(names.slice(index))).join(""));
  const maxLength = limit - end.length - Math.max(...notes.map(({ length }) => length));
  let text = top;
  for (const [index, section] of sections.entries()) {
    const pieces = takePieces(section.pieces, maxLength - text.length - fold(section, [""]).length);
    text += fold(section, pieces);
    if (pieces.length < section.pieces.length) return `${text}${notes[index] ?? ""}${end}`;
  }
  return `${text}${end}`;
}

function takePieces(pieces: readonly string[], maxLength: number): readonly string[] {
  let length = 0;
  const first = pieces.findIndex((piece) => (length += piece.length) > maxLength);
  return first === -1 ? pieces : pieces.slice(0, first);
}

function fold({ summary }: Section, pieces: readonly string[]): string {
  if (pieces.length === 0 || summary === undefined) return pieces.join("");
  // GitHub parses Markdown inside HTML only after an empty line.
  return `\n\n<details>\n<summary>${summary}</summary>${pieces.join("")}\n\n</details>`;
}

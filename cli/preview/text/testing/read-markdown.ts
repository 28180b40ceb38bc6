/** Markdown as GitHub parses it. */
import { micromark } from "micromark";
import { gfm, gfmHtml } from "micromark-extension-gfm";

export interface ParsedMarkdown {
  html: string;
  /** The tags of all blocks in order, without those of inline code. */
  blocks: string[];
  /** Tags that are never closed, or are closed without being opened. */
  unclosed: string[];
  /** The text outside code. */
  prose: string;
}

export function parseMarkdown(markdown: string): ParsedMarkdown {
  const html = micromark(markdown, { extensions: [gfm()], htmlExtensions: [gfmHtml()], allowDangerousHtml: true });
  const tags = html.match(/<[^>]+>/g) ?? [];
  return {
    html,
    blocks: tags.filter((tag) => !/^<\/?code>$/.test(tag)),
    unclosed: findUnbalancedTags(tags),
    prose: html.replaceAll(/<code.*?<\/code>|<[^>]+>/gs, ""),
  };
}

function findUnbalancedTags(tags: readonly string[]): string[] {
  const open: string[] = [];
  for (const tag of tags) {
    if (tag === `</${/\w+/.exec(open.at(-1) ?? "")?.[0]}>`) open.pop();
    else open.push(tag);
  }
  return open;
}

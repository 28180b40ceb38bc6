/** Formats nginx configuration syntax. */
import { parseDuration, parseSize } from "@quorumkit/schema";

export function block(head: string, lines: readonly string[]): string[] {
  return [`${head} {`, ...lines.map((line) => (line === "" ? "" : `    ${line}`)), "}"];
}

/**
 * Quotes a user-supplied path.
 * @param option the option that contains it, named as in files
 * @throws Error if nginx would misread it: `$` starts a variable and cannot be escaped
 */
export function quotePath(option: string, path: string): string {
  if (/[$\p{Cc}]/u.test(path)) {
    throw new Error(
      `${option}: nginx cannot use the path ${JSON.stringify(path)}; choose a path without $ or line breaks`,
    );
  }
  return `"${path.replace(/[\\"]/g, "\\$&")}"`;
}

export function milliseconds(duration: string): string {
  return `${Math.max(1, Math.round(parseDuration(duration)))}ms`;
}

/** Formats a spec duration in seconds, rounded up, for directives that accept no smaller unit. */
export function seconds(duration: string): string {
  return `${Math.max(1, Math.ceil(parseDuration(duration) / 1_000))}s`;
}

export function bytes(size: string): string {
  return String(Math.ceil(parseSize(size)));
}

/** Returns the variable that contains a request header. */
export function headerVariable(name: string): string {
  return `$http_${name.toLowerCase().replaceAll("-", "_")}`;
}

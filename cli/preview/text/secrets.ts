/** Masks secrets in a report before it is rendered. */
import { hidden } from "@quorumkit/schema";
import type { StackDrift, StackPreview } from "../report.ts";
import { visible } from "./escape.ts";

/** Shorter secrets, such as `admin` or `true`, would match unrelated text. */
const shortest = 8;
/** Long secrets are matched in pieces, because a table shows only part of a long value. */
const pieceLength = 32;

/** Masks the fields that can contain user values. Verdicts, resource kinds and effects are the kit's own words. */
export function maskPreview(preview: StackPreview, secrets: readonly string[]): StackPreview {
  const mask = (text: string): string => maskSecrets(text, secrets);
  const maskNames = ({ added, changed, removed }: StackPreview["alerts"]): StackPreview["alerts"] => {
    return { added: added.map(mask), changed: changed.map(mask), removed: removed.map(mask) };
  };
  return {
    ...preview,
    reason: mask(preview.reason),
    options: preview.options.map(({ option, before, after, effect, nodes }) => {
      return { option: mask(option), before: mask(before), after: mask(after), effect, nodes: nodes.map(mask) };
    }),
    order: preview.order.map(mask),
    alerts: maskNames(preview.alerts),
    dashboards: maskNames(preview.dashboards),
    warnings: preview.warnings.map(mask),
    unchecked: preview.unchecked.map(mask),
  };
}

/** Like `maskPreview`, for a drift report. */
export function maskDrift(drift: StackDrift, secrets: readonly string[]): StackDrift {
  const mask = (text: string): string => maskSecrets(text, secrets);
  const differences = drift.differences.map((each) => ({
    ...each,
    resource: mask(each.resource),
    what: mask(each.what),
  }));
  return { ...drift, reason: mask(drift.reason), differences };
}

/** Replaces each secret with `[secret]`, as Pulumi does. If an encoded or partial secret remains, hides the entire string. */
function maskSecrets(text: string, secrets: readonly string[]): string {
  const masked = secrets
    .filter((secret) => secret.length >= shortest)
    .toSorted((one, other) => other.length - one.length)
    .reduce((rest, secret) => rest.replaceAll(secret, "[secret]"), text);
  return findSecret(masked, secrets) ? hidden : masked;
}

/** Whether rendered text contains a secret: verbatim, JSON-escaped, in base64 or URL-encoded. */
export function findSecret(text: string, secrets: readonly string[]): boolean {
  const places = new Set([bare(text), bare(decodeUrl(text))]);
  return secrets
    .filter((secret) => secret.length >= shortest)
    .some((secret) => {
      if (text.includes(secret)) return true;
      const pieces = formsOf(secret).flatMap((form) => piecesOf(bare(form)));
      return [...places].some((place) => pieces.some((piece) => place.includes(piece)));
    });
}

/** Removes the characters that Markdown and JSON escaping insert, and base64 line breaks. */
function bare(text: string): string {
  return text.replaceAll(/[\s`\\]+/g, "");
}

/** Decodes percent escapes, regardless of which characters were encoded. */
function decodeUrl(text: string): string {
  return text.replaceAll(/(?:%[\da-f]{2})+/gi, (run) => Buffer.from(run.replaceAll("%", ""), "hex").toString());
}

function formsOf(secret: string): string[] {
  const plain = [secret, visible(secret), JSON.stringify(secret).slice(1, -1)];
  // Form encoding uses `+` for a space.
  return [...plain, secret.replaceAll(" ", "+"), ...new Set(plain.flatMap(base64Of))];
}

/** Returns the base64 characters that depend only on `part`, for each alignment within a longer text. */
function base64Of(part: string): string[] {
  const bytes = Buffer.from(part);
  return [0, 1, 2].flatMap((offset) => {
    const whole = Buffer.concat([Buffer.alloc(offset), bytes]);
    const [from, to] = [Math.ceil((offset * 8) / 6), Math.floor((whole.length * 8) / 6)];
    return (["base64", "base64url"] as const).map((encoding) => whole.toString(encoding).slice(from, to));
  });
}

function piecesOf(form: string): string[] {
  if (form.length < shortest) return [];
  return form.match(new RegExp(`.{${pieceLength}}`, "gs")) ?? [form];
}

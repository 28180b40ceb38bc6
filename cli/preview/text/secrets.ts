/** Masks secrets in a report before it is rendered. */
import { hidden } from "@quorumkit/schema";
import type { StackDrift, StackPreview } from "../report.ts";
import { sanitize } from "./escape.ts";

/** Shorter secrets, such as `admin` or `true`, would match unrelated text. */
const minSecretLength = 8;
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
export function maskSecrets(text: string, secrets: readonly string[]): string {
  const masked = secrets
    .filter((secret) => secret.length >= minSecretLength)
    .toSorted((one, other) => other.length - one.length)
    .reduce((rest, secret) => rest.replaceAll(secret, "[secret]"), text);
  return containsSecret(masked, secrets) ? hidden : masked;
}

/** Whether rendered text contains a secret: verbatim, JSON-escaped, in base64 or URL-encoded. */
export function containsSecret(text: string, secrets: readonly string[]): boolean {
  const haystacks = new Set([normalize(text), normalize(decodeUrl(text))]);
  return secrets
    .filter((secret) => secret.length >= minSecretLength)
    .some((secret) => {
      if (text.includes(secret)) return true;
      const pieces = getEncodings(secret).flatMap((form) => splitIntoPieces(normalize(form)));
      return [...haystacks].some((haystack) => pieces.some((piece) => haystack.includes(piece)));
    });
}

/** Removes the characters that Markdown and JSON escaping insert, and base64 line breaks. */
function normalize(text: string): string {
  return text.replaceAll(/[\s`\\]+/g, "");
}

/** Decodes percent escapes, regardless of which characters were encoded. */
function decodeUrl(text: string): string {
  return text.replaceAll(/(?:%[\da-f]{2})+/gi, (run) => Buffer.from(run.replaceAll("%", ""), "hex").toString());
}

function getEncodings(secret: string): string[] {
  const plain = [secret, sanitize(secret), JSON.stringify(secret).slice(1, -1)];
  // Form encoding uses `+` for a space.
  return [...plain, secret.replaceAll(" ", "+"), ...new Set(plain.flatMap(getBase64Forms))];
}

/** Returns the base64 characters that depend only on `part`, for each alignment within a longer text. */
function getBase64Forms(part: string): string[] {
  const bytes = Buffer.from(part);
  return [0, 1, 2].flatMap((offset) => {
    const padded = Buffer.concat([Buffer.alloc(offset), bytes]);
    const from = Math.ceil((offset * 8) / 6);
    const to = Math.floor((padded.length * 8) / 6);
    return (["base64", "base64url"] as const).map((encoding) => padded.toString(encoding).slice(from, to));
  });
}

function splitIntoPieces(form: string): string[] {
  if (form.length < minSecretLength) return [];
  return form.match(new RegExp(`.{${pieceLength}}`, "gs")) ?? [form];
}

/** What the config of a stack file is made of: its keys, and how Pulumi writes values. Pure. */
import { isMap } from "@quorumkit/schema";

export const clusterKey = "quorumkit:cluster";
export const specKey = "quorumkit:spec";
export const overridesKey = "quorumkit:overrides";

/** Whether Pulumi has encrypted a value (`secure: …`). */
export function isEncrypted(value: unknown): boolean {
  return isMap(value) && typeof value["secure"] === "string" && Object.keys(value).length === 1;
}

/** Pulumi hands over maps and lists as JSON, and `pulumi config set` writes them so. Other texts are what they are. */
export function fromJson(value: unknown): unknown {
  if (typeof value !== "string") return value;
  try {
    return JSON.parse(value);
  } catch {
    return value;
  }
}

/** What a parser says without what it quotes of the file, which may be a part of a secret: that stands after a colon. */
export function withoutQuotes(message: string): string {
  return message.replace(/: .*$/s, "");
}

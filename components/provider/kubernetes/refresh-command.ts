import { shellQuote } from "@quorumkit/schema";

/** Returns the command that recreates the deleted objects of a resource's stack. */
export function refreshCommand(urn: string): string {
  const stack = /^urn:pulumi:(.+?)::/.exec(urn)?.[1];
  return `pulumi up --refresh${stack === undefined ? "" : ` --stack ${shellQuote(stack)}`}`;
}

import { shellQuote } from "@quorumkit/schema";

/** The command that recreates deleted objects of the stack that a resource belongs to. */
export function refreshCommand(urn: string): string {
  const stack = /^urn:pulumi:(.+?)::/.exec(urn)?.[1];
  return `pulumi up --refresh${stack === undefined ? "" : ` --stack ${shellQuote(stack)}`}`;
}

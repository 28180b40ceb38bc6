/** Checks whether ports on this host are free. */
import { tryToBind } from "@quorumkit/schema/internal/kit/try-to-bind.ts";
import type { Endpoint } from "../../plan/endpoints.ts";

/** Lists every port that cannot be bound, with the option that sets it and the fix. */
export async function findPortProblems(endpoints: readonly Endpoint[]): Promise<string[]> {
  const problems: string[] = [];
  for (const endpoint of endpoints) {
    const code = await tryToBind(endpoint.host, endpoint.port);
    if (code !== undefined) problems.push(describeBindError(endpoint, code));
  }
  return problems;
}

function describeBindError({ option, host, port }: Endpoint, code: string): string {
  if (code === "EADDRINUSE") {
    return `${option}: port ${port} is already in use on ${host}. Stop the process that uses it, or set ${option} to a different port.`;
  }
  if (code === "EACCES") return `${option}: port ${port} requires root. Set ${option} to 1024 or higher.`;
  if (code === "EADDRNOTAVAIL" || code === "ENOTFOUND") {
    return `${option}: ${host} is not an address of this host. Use a local address, for example 127.0.0.1.`;
  }
  return `${option}: cannot listen on ${host}:${port} (${code}).`;
}

/** Detects loopback addresses. */

/** Whether a listener on this address is reachable only from the same host. */
export function isLoopback(host: string): boolean {
  return host === "localhost" || host === "::1" || host === "[::1]" || /^127(?:\.\d{1,3}){3}$/.test(host);
}

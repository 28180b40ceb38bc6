/** Helpers for calling other services: connection error descriptions and size-limited bodies. */

const connectionErrorReasons: Readonly<Record<string, string>> = {
  ECONNREFUSED: "connection refused",
  ENOTFOUND: "host name not found",
  EAI_AGAIN: "temporary DNS failure",
  EHOSTUNREACH: "no route to host",
  ENETUNREACH: "network is unreachable",
  ECONNRESET: "connection closed by the server",
  EPROTO: "TLS handshake failed (the port may not use TLS)",
  UND_ERR_SOCKET: "connection closed by the server",
  UND_ERR_CONNECT_TIMEOUT: "connection timed out",
};

/** Describes why a connection failed. Returns undefined if the error is not a known connection error. */
export function describeConnectionError(error: unknown): string | undefined {
  const { code } = error as NodeJS.ErrnoException;
  return code === undefined ? undefined : connectionErrorReasons[code];
}

/** Like {@link describeConnectionError}, but falls back to the error's own message. */
export function describeRequestError(error: unknown): string {
  const { code, message } = error as NodeJS.ErrnoException;
  return describeConnectionError(error) ?? (message || (code ?? "connection failed"));
}

/**
 * Reads a body of at most `maximumBytes`.
 * @throws the error created by `tooLarge` if the body is larger
 */
export async function readLimited(
  body: AsyncIterable<Buffer>,
  maximumBytes: number,
  tooLarge: () => Error,
): Promise<string> {
  const parts: Buffer[] = [];
  let length = 0;
  for await (const part of body) {
    length += part.length;
    if (length > maximumBytes) throw tooLarge();
    parts.push(part);
  }
  return Buffer.concat(parts).toString("utf8");
}

/** gRPC status codes and call errors. */

/** The subset of gRPC codes used here. */
export const status = {
  OK: 0,
  CANCELLED: 1,
  INVALID_ARGUMENT: 3,
  DEADLINE_EXCEEDED: 4,
  NOT_FOUND: 5,
  PERMISSION_DENIED: 7,
  RESOURCE_EXHAUSTED: 8,
  FAILED_PRECONDITION: 9,
  OUT_OF_RANGE: 11,
  INTERNAL: 13,
  UNAVAILABLE: 14,
  DATA_LOSS: 15,
  UNAUTHENTICATED: 16,
} as const;

/** A failed call. `code` is the gRPC status code and `details` is the server's message. */
export class GrpcError extends Error {
  override readonly name = "GrpcError";
  readonly code: number;
  readonly details: string;
  /** False if the call never had a connection, so the server cannot have received it. */
  readonly sent: boolean;

  constructor(method: string, { code, details, sent = true }: { code: number; details: string; sent?: boolean }) {
    super(`${method}: ${details}`);
    this.code = code;
    this.details = details;
    this.sent = sent;
  }
}

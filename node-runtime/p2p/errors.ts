/** Peer-to-peer errors that callers can switch on. None of them stops the node. */

export type P2pErrorCode =
  /** `p2p.enabled` is false. */
  | "p2p-off"
  /** The worker is starting, was restarted during the call, or has stopped. */
  | "p2p-unavailable"
  | "deadline-exceeded"
  /** No provider has the block. */
  | "block-absent"
  /** Every provider failed partway. The received bytes are kept for the next attempt. */
  | "block-incomplete"
  /** The received data did not match the digest and was deleted. */
  | "block-corrupt"
  | "invalid-argument"
  /** The `p2p.identity_file` is unusable. */
  | "p2p-identity"
  | "p2p-port-in-use"
  /** The libp2p host failed to start for another reason. */
  | "p2p-start-failed"
  | "internal-error";

export class P2pError extends Error {
  override readonly name = "P2pError";
  readonly code: P2pErrorCode;

  constructor(code: P2pErrorCode, message: string, cause?: unknown) {
    super(message, cause === undefined ? undefined : { cause });
    this.code = code;
  }
}

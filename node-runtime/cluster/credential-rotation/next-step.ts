/**
 * Zero-downtime credential rotation: all nodes first accept the new credential, then all present it (`show`), then they drop
 * the old one. Each node decides independently from the state that its peers report. Pure.
 */

/** Credentials of one kind, identified by non-secret names. */
export interface CredentialSet {
  /** The credentials accepted from peers. */
  readonly accepts: readonly string[];
  /** The credential that this node presents. */
  readonly shows: string;
}

/** A peer's credentials. `keys` is undefined if the peer does not currently report them. */
export interface PeerCredentials {
  readonly id: string;
  readonly keys: CredentialSet | undefined;
}

type RotationStep =
  | { readonly kind: "done" | "accept" | "show" | "drop" }
  /** Other nodes must advance first. */
  | { readonly kind: "wait"; readonly for: readonly string[] };

export function computeNextStep(
  own: CredentialSet,
  desired: CredentialSet,
  others: readonly PeerCredentials[],
): RotationStep {
  if (desired.accepts.some((key) => !own.accepts.includes(key))) return { kind: "accept" };
  if (own.shows !== desired.shows) {
    return stepOrWait(
      others.filter(({ keys }) => keys?.accepts.includes(desired.shows) !== true),
      "show",
    );
  }
  const surplus = own.accepts.filter((key) => !desired.accepts.includes(key));
  if (surplus.length === 0) return { kind: "done" };
  return stepOrWait(
    others.filter(({ keys }) => keys === undefined || surplus.includes(keys.shows)),
    "drop",
  );
}

function stepOrWait(others: readonly PeerCredentials[], kind: "show" | "drop"): RotationStep {
  return others.length === 0 ? { kind } : { kind: "wait", for: others.map(({ id }) => id) };
}

// A credential that nodes present to each other and that is rotated without downtime.

export interface RotatableCredential {
  /** Used in presence records and messages. */
  readonly name: string;
  readonly inUse: CredentialSet;
  /** The desired state, from the config. */
  readonly desired: CredentialSet;
  /** Whether accepting and dropping restarts etcd. */
  readonly disrupts: boolean;
  /** Whether to wait for members that are down. Without an accepted credential they could not rejoin. */
  readonly waitsForAbsent: boolean;
  /** @param restartEtcd restarts etcd so that it reloads its CAs */
  accept: (restartEtcd: () => Promise<void>) => Promise<void>;
  show: () => Promise<void>;
  /** @param restartEtcd as for `accept` */
  drop: (restartEtcd: () => Promise<void>) => Promise<void>;
}

export function isRotating({ inUse, desired }: Pick<RotatableCredential, "inUse" | "desired">): boolean {
  return inUse.shows !== desired.shows || !isSameSet(inUse.accepts, desired.accepts);
}

export function isSameSet(left: readonly string[], right: readonly string[]): boolean {
  return left.length === right.length && left.every((key) => right.includes(key));
}

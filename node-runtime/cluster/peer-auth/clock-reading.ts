/** Estimates the clock offset of a peer from one request. */

export interface ClockReading {
  /** Negative if the peer's clock is behind. The error is at most half of the round trip. */
  readonly aheadMilliseconds: number;
  readonly roundTripMilliseconds: number;
}

interface ClockExchange {
  /** By the local clock. */
  sentAt: number;
  roundTripMilliseconds: number;
  peerTime: number;
}

/** Like NTP, this assumes that the peer read its clock halfway between the request and the response. */
export function computeClockReading({ sentAt, roundTripMilliseconds, peerTime }: ClockExchange): ClockReading {
  return { aheadMilliseconds: peerTime - (sentAt + roundTripMilliseconds / 2), roundTripMilliseconds };
}

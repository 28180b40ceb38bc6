/** A safety violation: a lost acknowledged write, a non-linearizable history or a leaked secret. */
export class Violation extends Error {
  /** The runner does not retry a test that fails with this name. */
  override readonly name = "Violation";
}

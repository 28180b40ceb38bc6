/** The expected result of importing a fixture. */
import type { ImportOptions } from "../import-config.ts";

export interface Expectation {
  options?: ImportOptions;
  /** Expected values by spec path. */
  values: Readonly<Record<string, unknown>>;
  /** Paths that must be absent from the spec. */
  without?: readonly string[];
}

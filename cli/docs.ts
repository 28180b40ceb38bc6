/** The documentation is in the package, and not in the directory that a command runs in. */
import { existsSync } from "node:fs";
import { join } from "node:path";

/** The absolute path of a page of `docs/`, for messages. */
export function docsPath(page = ""): string {
  // The package has this directory below dist/kit.
  const inCheckout = join(import.meta.dirname, "..", "docs");
  return join(existsSync(inCheckout) ? inCheckout : join(import.meta.dirname, "..", "..", "..", "docs"), page);
}

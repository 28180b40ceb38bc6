/** Locates the documentation, which is in the package and not in the working directory. */
import { existsSync } from "node:fs";
import { join } from "node:path";

/** Returns the absolute path of a page in `docs/`, for use in messages. */
export function docsPath(page = ""): string {
  // In the published package, this directory is under dist/kit.
  const inCheckout = join(import.meta.dirname, "..", "docs");
  return join(existsSync(inCheckout) ? inCheckout : join(import.meta.dirname, "..", "..", "..", "docs"), page);
}

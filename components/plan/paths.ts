/** Compares absolute paths. Pure. */

/** Whether a path is the directory itself or is below it. */
export function isWithin(path: string, directory: string): boolean {
  const [inner, outer] = [path, directory].map((text) => `${text.replace(/\/+$/, "")}/`) as [string, string];
  return inner.startsWith(outer);
}

/** Guards the deletion of a node's data directory. */
import { isAbsolute, relative, resolve } from "node:path";

const systemDirectories = ["/var/lib", "/var/log", "/usr/local"];

/** @throws if the directory is at the top level, or contains a system directory or one of `protectedPaths` */
export function requireDedicatedDirectory(directory: string, protectedPaths: readonly string[]): void {
  const contains = (path: string): boolean => {
    const relativePath = relative(directory, path);
    return !relativePath.startsWith("..") && !isAbsolute(relativePath);
  };
  const depth = resolve(directory).split("/").length - 1;
  if (depth >= 2 && ![...systemDirectories, ...protectedPaths].some(contains)) return;
  throw new Error(
    `storage.data_dir: ${directory} was not deleted because it contains more than a node's data. ` +
      "Delete the data yourself and set the target's keep_data to true.",
  );
}

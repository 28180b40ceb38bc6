/** Reads the dpkg database of a root file system. Runs during the image build, without npm packages. */
import { existsSync, readdirSync, readFileSync, realpathSync } from "node:fs";
import { basename, dirname, join } from "node:path";

export interface DebianPackage {
  name: string;
  version: string;
  architecture: string;
  /** The source package that it was built from. */
  source: { name: string; version: string };
  /** Its verbatim entry in the database. */
  stanza: string;
}

/** Parses the installed packages in a dpkg status file, or in a part of one. */
export function parsePackages(text: string): DebianPackage[] {
  return text
    .split(/\n{2,}/)
    .filter((stanza) => /^Package: /m.test(stanza) && /^Status: .* installed$/m.test(stanza))
    .map((stanza) => {
      const field = (name: string) => new RegExp(`^${name}: (.*)$`, "m").exec(stanza)?.[1]?.trim();
      const name = field("Package");
      const version = field("Version");
      const architecture = field("Architecture");
      if (name === undefined || version === undefined || architecture === undefined) {
        throw new Error(`a package in the dpkg database has no name, version or architecture:\n${stanza}`);
      }
      // For example `glibc`, or `util-linux (2.38.1-5)` if the versions differ.
      const source = /^(\S+)(?: \((.+)\))?$/.exec(field("Source") ?? name);
      return {
        name,
        version,
        architecture,
        source: { name: source?.[1] ?? name, version: source?.[2] ?? version },
        stanza: stanza.trim(),
      };
    });
}

/** Reads the packages of an image from one status file each, the convention of images without a package manager. */
export function readStatusFolder(root: string): DebianPackage[] {
  const folder = join(root, statusFolder);
  return readdirSync(folder)
    .sort()
    .flatMap((name) => parsePackages(readFileSync(join(folder, name), "utf8")));
}

/** The folder that {@link readStatusFolder} and image scanners read. */
export const statusFolder = "var/lib/dpkg/status.d";

/** The packages of the running system, and the owner of each path. */
export interface DebianDatabase {
  packages: ReadonlyMap<string, DebianPackage>;
  /** Lists a package's files and folders, with symlinks in their parent folders resolved. */
  listPaths: (name: string) => string[];
  findOwner: (path: string) => string | undefined;
}

/** Reads the database of the running system. */
export function readDatabase(folder = "/var/lib/dpkg"): DebianDatabase {
  const packages = new Map(
    parsePackages(readFileSync(join(folder, "status"), "utf8")).map((entry) => [entry.name, entry] as const),
  );
  const paths = new Map<string, string[]>();
  const owners = new Map<string, string>();
  for (const { name, architecture } of packages.values()) {
    const list = [`${name}.list`, `${name}:${architecture}.list`]
      .map((file) => join(folder, "info", file))
      .find(existsSync);
    const found =
      list === undefined ? [] : readFileSync(list, "utf8").split("\n").filter(isBelowRoot).map(resolveParentLinks);
    paths.set(name, found);
    for (const path of found) owners.set(path, name);
  }
  return {
    packages,
    listPaths: (name) => paths.get(name) ?? [],
    findOwner: (path) => owners.get(resolveParentLinks(path)),
  };
}

function isBelowRoot(path: string): boolean {
  return path.startsWith("/") && path !== "/.";
}

/** Resolves the database's /bin/sh to /usr/bin/sh. A path whose folder does not exist is returned unchanged. */
export function resolveParentLinks(path: string): string {
  const folder = dirname(path);
  return existsSync(folder) ? join(realpathSync(folder), basename(path)) : path;
}

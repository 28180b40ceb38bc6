/**
 * `node make-root.ts --into DIR [--package NAME]… [--program FILE]…`: fills a folder with only the Debian packages that an
 * image needs: no package manager, perl or setuid programs. Runs during the image build. A `program` is either added to the
 * image separately (Node.js) or is the only file needed from its package. The shared libraries of all programs are included,
 * each with its whole package.
 */
import { execFileSync } from "node:child_process";
import {
  chmodSync,
  copyFileSync,
  existsSync,
  lchownSync,
  lstatSync,
  mkdirSync,
  openSync,
  readlinkSync,
  readSync,
  closeSync,
  realpathSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { dirname, join, resolve } from "node:path";
import { parseArgs } from "node:util";
import { readDatabase, resolveParentLinks, statusFolder, type DebianDatabase } from "./debian-packages.ts";

/** Documentation, and files that only a full system uses. Copyright notices are kept. */
const excludedPaths = [
  /^\/usr\/share\/(man|info|locale|lintian|gdb|gcc|bug|doc-base|bash-completion|menu)(\/|$)/,
  /^\/usr\/share\/doc\/[^/]+\/(?!copyright$)/,
  /^\/usr\/lib\/[^/]+\/gconv(\/|$)/,
  /^\/(usr\/)?lib\/(systemd|udev)(\/|$)/,
  /^\/etc\/(init\.d|logrotate\.d|cron\.[a-z]+|update-motd\.d|ufw|pam\.d)(\/|$)/,
];

const setuidSetgidBits = 0o6000;

class RootFileSystem {
  readonly #into: string;
  readonly #database: DebianDatabase;
  readonly #packages = new Set<string>();
  readonly #copied = new Set<string>();

  constructor(into: string, database: DebianDatabase) {
    this.#into = into;
    this.#database = database;
    // With a merged /usr these are symlinks, although packages list them as folders.
    for (const name of ["bin", "lib", "lib64", "sbin"]) this.#addFolderLink(name);
  }

  addPackage(name: string): void {
    if (this.#packages.has(name)) return;
    if (!this.#database.packages.has(name)) throw new Error(`${name} is not installed here`);
    this.#packages.add(name);
    for (const path of this.#database.listPaths(name)) this.#copy(path);
  }

  /** Adds a program without the rest of its package. If no package owns it, adds only its libraries. */
  addProgram(path: string): void {
    const owner = this.#database.findOwner(path);
    if (owner === undefined) this.#addLibraries(path);
    else {
      this.#packages.add(owner);
      this.#copy(resolveParentLinks(path));
      this.#copy(`/usr/share/doc/${owner}/copyright`);
    }
  }

  /** Records the included packages, for scanners and for the SBOM. */
  writeStatus(): string[] {
    const names = [...this.#packages].sort();
    mkdirSync(join(this.#into, statusFolder), { recursive: true });
    for (const name of names) {
      const { stanza } = this.#database.packages.get(name) ?? { stanza: "" };
      writeFileSync(join(this.#into, statusFolder, name), `${stanza}\n`);
    }
    return names;
  }

  #copy(path: string): void {
    if (this.#copied.has(path) || excludedPaths.some((pattern) => pattern.test(path)) || !pathExists(path)) return;
    this.#copied.add(path);
    if (dirname(path) !== "/") this.#copy(dirname(path));
    const target = join(this.#into, path);
    const stats = lstatSync(path);
    if (stats.isDirectory()) mkdirSync(target, { recursive: true });
    else if (stats.isSymbolicLink()) symlinkSync(readlinkSync(path), target);
    else if (stats.isFile()) copyFileSync(path, target);
    else return;
    lchownSync(target, stats.uid, stats.gid);
    if (!stats.isSymbolicLink()) chmodSync(target, stats.mode & 0o7777 & ~setuidSetgidBits);
    if (stats.isSymbolicLink()) this.#addLinkTarget(resolve(dirname(path), readlinkSync(path)));
    else if (stats.isFile()) this.#addLibraries(path);
  }

  #addFolderLink(name: string): void {
    if (lstatSync(`/${name}`, { throwIfNoEntry: false })?.isSymbolicLink() !== true) return;
    const target = readlinkSync(`/${name}`);
    mkdirSync(join(this.#into, target), { recursive: true });
    symlinkSync(target, join(this.#into, name));
    this.#copied.add(`/${name}`);
  }

  /** Adds the package that owns a symlink's target. */
  #addLinkTarget(target: string): void {
    if (!existsSync(target)) return;
    const owner = this.#database.findOwner(realpathSync(target));
    if (owner !== undefined) this.addPackage(owner);
  }

  #addLibraries(path: string): void {
    if (!isElf(path)) return;
    for (const library of listSharedLibraries(path)) {
      const owner = this.#database.findOwner(library) ?? this.#database.findOwner(realpathSync(library));
      if (owner === undefined) throw new Error(`${path} needs ${library}, which no package provides`);
      this.addPackage(owner);
    }
  }
}

function pathExists(path: string): boolean {
  return lstatSync(path, { throwIfNoEntry: false }) !== undefined;
}

function isElf(path: string): boolean {
  const start = Buffer.alloc(4);
  const file = openSync(path, "r");
  readSync(file, start, 0, 4, 0);
  closeSync(file);
  return start.toString("latin1") === "\x7fELF";
}

/** Lists the libraries that the dynamic linker would load. */
function listSharedLibraries(path: string): string[] {
  let text: string;
  try {
    text = execFileSync("ldd", [path], { encoding: "utf8", stdio: ["ignore", "pipe", "pipe"] });
  } catch {
    // ldd fails for a statically linked program.
    return [];
  }
  const missing = /^\s*(\S+) => not found/m.exec(text)?.[1];
  if (missing !== undefined) throw new Error(`${path} needs ${missing}, which is missing`);
  return [...text.matchAll(/(\/\S+) \(0x/g)].map(([, library = ""]) => library);
}

const { values } = parseArgs({
  options: {
    into: { type: "string" },
    package: { type: "string", multiple: true, default: [] },
    program: { type: "string", multiple: true, default: [] },
  },
});
if (values.into === undefined) throw new Error("--into is required");
const root = new RootFileSystem(values.into, readDatabase());
for (const name of values.package) root.addPackage(name);
for (const path of values.program) root.addProgram(path);
console.log(root.writeStatus().join(" "));

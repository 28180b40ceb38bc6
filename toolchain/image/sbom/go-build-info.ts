/**
 * Reads the module list that the linker embeds in a Go executable (package debug/buildinfo). Go may not be installed if the
 * executable was downloaded, and only its actual content matters.
 */

interface GoBuildInfo {
  /** For example `go1.26.8`. */
  goVersion: string;
  /** The main package. */
  path: string;
  modules: GoModule[];
}

/** For a replaced module, this is the replacement. */
interface GoModule {
  name: string;
  version: string;
}

const magic = Buffer.from("\xff Go buildinf:", "latin1");
/** The header's alignment. The data starts at twice this offset. */
const alignment = 16;
const headerSize = 32;
/** Set if both strings follow the header, as they do since Go 1.18. */
const inlineStringsFlag = 2;
/** The length of the markers around the module list. */
const sentinelSize = 16;

/**
 * Reads the build information of an executable.
 * @throws Error if it has none, or was built before Go 1.18
 */
export function readGoBuildInfo(program: Buffer): GoBuildInfo {
  for (let at = program.indexOf(magic); at !== -1; at = program.indexOf(magic, at + 1)) {
    // An executable that reads build information itself also has the magic bytes among its constants.
    if (at % alignment !== 0 || ((program[at + magic.length + 1] ?? 0) & inlineStringsFlag) === 0) continue;
    const [goVersion, next] = readString(program, at + headerSize);
    const [modules] = readString(program, next);
    if (/^go\d/.test(goVersion)) return { goVersion, ...parseModules(modules.slice(sentinelSize, -sentinelSize)) };
  }
  throw new Error("the program has no build information of Go 1.18 or later");
}

/** Reads a string with a varint length prefix. Latin-1 preserves bytes that are not text. */
function readString(program: Buffer, start: number): [text: string, next: number] {
  let length = 0;
  let at = start;
  for (let shift = 0; ; shift += 7) {
    const byte = program[at++] ?? 0;
    length += (byte & 0x7f) * 2 ** shift;
    if (byte < 0x80) break;
  }
  return [program.toString("latin1", at, at + length), at + length];
}

function parseModules(text: string): Pick<GoBuildInfo, "path" | "modules"> {
  let path = "";
  const modules: GoModule[] = [];
  for (const [kind, name = "", version = ""] of text.split("\n").map((line) => line.split("\t"))) {
    if (kind === "path") path = name;
    else if (kind === "dep") modules.push({ name, version });
    // In an official release, the modules of the same repository are replaced by folders, which have no name or version.
    else if (kind === "=>" && !name.startsWith(".")) modules.splice(-1, 1, { name, version });
  }
  return { path, modules };
}

/** Opens the file system sandbox of a systemd unit to the paths that its options name. Pure. */
import { type ClusterSpec, listPaths, type NodeConfig, nodeConfigSchema, type Problem } from "@quorumkit/schema";
import { listAllPaths } from "@quorumkit/schema/internal/kit/paths.ts";
import { getWorkload, volumePath } from "@quorumkit/schema/internal/workloads.ts";
import { backupFolder, copyDirectories } from "./backups.ts";
import { isWithin } from "./paths.ts";
import { formatValue } from "./systemd-unit.ts";

/** ProtectHome=yes hides these, also from ReadWritePaths. */
function isInHome(path: string): boolean {
  return ["/home", "/root", "/run/user"].some((directory) => isWithin(path, directory));
}

/** PrivateTmp replaces these with empty directories, which are deleted when the unit stops. */
function isInPrivateTmp(path: string): boolean {
  return ["/tmp", "/var/tmp"].some((directory) => isWithin(path, directory));
}

/** Returns the setting that a unit needs if it uses a path in a home directory. */
export function getHomeSettings(paths: readonly (string | undefined)[]): Record<string, string> {
  return paths.some((path) => path !== undefined && isInHome(path)) ? { ProtectHome: "read-only" } : {};
}

/** Lists the paths on the host that a node writes to, excluding files that it may only need to read. */
export function listWritablePaths(
  config: NodeConfig,
): Record<"own" | "volumes" | "backups" | "shared" | "files", string[]> {
  const written = listPaths(nodeConfigSchema, config, "writes");
  const ofKind = (...kinds: string[]) => written.filter(({ kind }) => kinds.includes(kind)).map(({ path }) => path);
  const outsideTmp = (paths: readonly string[]) => [...new Set(paths)].filter((path) => !isWithin(path, "/tmp"));
  const backups = [backupFolder(config) ?? [], copyDirectories(config)].flat();
  const own = [config.storage.dataDir, ...ofKind("directory", "optional-directory")];
  const { engine } = getWorkload(config.system);
  const volumes = engine?.settings(config).managed === true ? engine.volumes : [];
  return {
    own: outsideTmp(own.filter((path) => !backups.includes(path))),
    // They are in the data directory, but each may be a mount or a link to another disk.
    volumes: outsideTmp(volumes.map((volume) => volumePath(volume, config.storage.dataDir))),
    backups: outsideTmp(backups),
    shared: outsideTmp(listPaths(nodeConfigSchema, config, "shares").map(({ path }) => path)),
    files: outsideTmp(ofKind("file")),
  };
}

/** Returns the settings of a node's unit that follow from its paths. */
export function getPathSettings(config: NodeConfig): Record<string, string> {
  const { own, volumes } = listWritablePaths(config);
  const mounts = new Set([config.storage.dataDir, ...own, ...volumes]);
  const named = listAllPaths(nodeConfigSchema, config).map(({ path }) => path);
  return {
    // On an unmounted disk the node would start empty.
    RequiresMountsFor: [...mounts].map(formatValue).join(" "),
    ...getHomeSettings([...named, config.restore?.from]),
  };
}

/** Warns about the options that name a path in the host's temporary directories, which no unit sees. */
export function privateTmpWarnings(spec: ClusterSpec): Problem[] {
  return listAllPaths(nodeConfigSchema, spec)
    .filter(({ option, path }) => isInPrivateTmp(path) && option !== "storage.temp_dir")
    .map(({ option, path }) => ({
      severity: "warning",
      path: option,
      message: `the systemd unit has its own /tmp and /var/tmp, so it does not see the host's ${path}, and what it writes there is deleted when it stops`,
      got: path,
      want: "a path outside /tmp and /var/tmp",
      rule: "unit-has-private-tmp",
    }));
}

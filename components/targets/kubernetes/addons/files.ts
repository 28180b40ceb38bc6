/** Plans a service's files: a ConfigMap and Secret per directory for its own, and mounts for user-provided ones. Pure. */
import { scryptSync } from "node:crypto";
import { posix } from "node:path";
import type { types } from "@pulumi/kubernetes";
import { checksumOf, type ClusterSpec, type Problem, show } from "@quorumkit/schema";
import type { PodComponent } from "../../../plan/kubernetes-names.ts";
import type { PlannedService, ServiceFile, ServiceFiles } from "../../../plan/service.ts";
import { deferred, type DeferredName, type Layout, type PlannedObject } from "../object.ts";
import { fileMode, planObject } from "../common.ts";

type Volume = types.input.core.v1.Volume;
type VolumeMount = types.input.core.v1.VolumeMount;

/**
 * `existingConfigMaps` maps file names to the ConfigMaps that already contain them. Kubernetes cannot signal a container, so changed
 * files recreate the pods unless the program watches them.
 */
export function planFiles(
  layout: Layout,
  key: PodComponent,
  { files }: Pick<PlannedService, "files">,
  existingConfigMaps: Readonly<Record<string, string>> = {},
) {
  const counts = { config: 0, secret: 0 };
  const planData = (kind: "config" | "secret", contents: readonly ServiceFile[]): PlannedObject[] => {
    if (contents.length === 0) return [];
    counts[kind] += 1;
    const head = { key: `${key}-${kind}${numbered(counts[kind])}`, component: key };
    const data = toData(contents);
    if (kind === "config") return [planObject(layout, { ...head, kind: "ConfigMap" }, { data })];
    return [planObject(layout, { ...head, kind: "Secret", secret: true }, { type: "Opaque", stringData: data })];
  };
  const planned = files.map((directory, position) => {
    const name = `files${numbered(position + 1)}`;
    const own = directory.files.filter(({ name }) => existingConfigMaps[name] === undefined);
    const plainFiles = own.filter((file) => !isSecret(file));
    const secretFiles = own.filter(isSecret);
    const objects = [...planData("config", plainFiles), ...planData("secret", secretFiles)];
    const volume: Volume = {
      name,
      projected: {
        ...(secretFiles.length === 0 ? {} : { defaultMode: fileMode }),
        sources: [
          ...objects.map(({ manifest: { kind, metadata } }) =>
            kind === "Secret"
              ? { secret: { name: metadata.name, items: toItems(secretFiles) } }
              : { configMap: { name: metadata.name, items: toItems(plainFiles) } },
          ),
          ...directory.files
            .flatMap((file) => existingConfigMaps[file.name] ?? [])
            .map((name) => ({ configMap: { name } })),
        ],
      },
    };
    const mount: VolumeMount = { name, mountPath: directory.directory, readOnly: true };
    return { objects, volume, mount };
  });
  const unwatched = files.filter(({ reload }) => reload?.kind !== "watches");
  return {
    objects: planned.flatMap(({ objects }) => objects),
    volumes: planned.map(({ volume }) => volume),
    mounts: planned.map(({ mount }) => mount),
    /** Changes if the pod must restart to pick up new files. Undefined if it never has to. */
    checksum: unwatched.length === 0 ? undefined : checksumOf(unwatched.map((each) => fingerprint(layout, each))),
  };
}

/** The first item has no suffix. */
function numbered(position: number): string {
  return position === 1 ? "" : `-${position}`;
}

function isSecret({ content }: ServiceFile): boolean {
  return "from" in content || content.secret === true;
}

function toData(files: readonly ServiceFile[]): Record<string, string> {
  return Object.fromEntries(
    files.map((file) => [
      toDataKey(file),
      "from" in file.content ? deferred(file.content.from as DeferredName) : file.content.text,
    ]),
  );
}

function toItems(files: readonly ServiceFile[]): { key: string; path: string }[] {
  return files.map((file) => ({ key: toDataKey(file), path: file.name }));
}

/** ConfigMap keys cannot contain slashes. */
function toDataKey({ name }: ServiceFile): string {
  return name.replaceAll("/", ".");
}

/**
 * Returns the input for a directory's checksum. Anyone who can read pods sees the checksum, so secrets are hashed with
 * scrypt. A secret that the program reads only on first start is excluded.
 */
function fingerprint({ spec }: Layout, { directory, files, reload }: ServiceFiles): unknown {
  const contents = files.map(({ name, content }) => {
    if ("from" in content || (content.secret === true && reload === undefined)) return { name };
    if (content.secret !== true) return { name, text: content.text };
    return {
      name,
      derived: scryptSync(content.text, `quorumkit/${spec.name}/${name}`, 32, { N: 4_096 }).toString("hex"),
    };
  });
  return { directory, contents };
}

type Mount = ClusterSpec["target"]["kubernetes"]["mounts"][number];

interface MountedFile {
  path: string;
  /** Key of the Secret or ConfigMap. */
  key: string;
  mount: Mount;
}

/** Returns the mount that provides the file at a path, if any. */
export function findMount({ target }: Pick<ClusterSpec, "target">, path: string): MountedFile | undefined {
  const directory = posix.dirname(path);
  const mount = target.kubernetes.mounts.find(
    (each) =>
      posix.normalize(`${each.directory}/.`) === posix.normalize(`${directory}/.`) &&
      (each.secret ?? each.configMap) !== undefined,
  );
  return mount === undefined ? undefined : { path, key: posix.basename(path), mount };
}

/** Returns volumes that contain only these files, and their mounts. Skips files without a mount. */
export function planMounts(
  spec: Pick<ClusterSpec, "target">,
  paths: readonly string[],
): { volumes: Volume[]; mounts: VolumeMount[] } {
  const found = paths.flatMap((path) => findMount(spec, path) ?? []);
  const used = [...new Set(found.map(({ mount }) => mount))];
  const volumeName = (mount: Mount) => `mount-${spec.target.kubernetes.mounts.indexOf(mount) + 1}`;
  return {
    volumes: used.map((mount): Volume => {
      const items = found.filter((file) => file.mount === mount).map(({ key }) => ({ key, path: key }));
      const { secret, configMap = "" } = mount;
      return secret === undefined
        ? { name: volumeName(mount), configMap: { name: configMap, items } }
        : { name: volumeName(mount), secret: { secretName: secret, items, defaultMode: fileMode } };
    }),
    mounts: used.map((mount) => ({ name: volumeName(mount), mountPath: mount.directory, readOnly: true })),
  };
}

/** Returns a problem for each file that an option refers to but no mount provides. */
export function mountProblems(
  spec: Pick<ClusterSpec, "target">,
  reader: string,
  files: readonly { option: string; path: string | undefined }[],
): Problem[] {
  return files.flatMap(({ option, path }): Problem[] => {
    if (path === undefined || findMount(spec, path) !== undefined) return [];
    const want = `a file in a directory listed in target.kubernetes.mounts, for example a mount with directory: ${posix.dirname(path)}`;
    const message = `${option} must be ${want}, because ${reader} reads it, got ${show(path)}`;
    return [{ severity: "error", path: option, message, got: path, want, rule: "files-are-mounted" }];
  });
}

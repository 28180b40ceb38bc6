/** Describes a version: its type, and the command that gets it. Pure. */

/** @import { ArtifactVersion } from "../responses.ts" */

/** @typedef {Pick<ArtifactVersion, "media_type" | "artifact_type">} Types */

const imageConfig = /^application\/vnd\.(?:oci\.image\.config|docker\.container\.image)\.v1\+json$/;
const index = /^application\/vnd\.(?:oci\.image\.index\.v1|docker\.distribution\.manifest\.list\.v2)\+json$/;

/**
 * An image can have one layer, so `file` does not distinguish it from a file.
 * @param {Types} version
 */
function isImage({ media_type: mediaType, artifact_type: artifactType }) {
  return artifactType === null ? index.test(mediaType) : imageConfig.test(artifactType);
}

/** @param {Types & Pick<ArtifactVersion, "file">} version */
export function describeType(version) {
  if (isImage(version)) return index.test(version.media_type) ? "image index" : "image";
  if (version.file !== null) return `file: ${version.file.filename ?? version.file.media_type}`;
  return version.artifact_type ?? version.media_type;
}

/**
 * The command has no file name or tag. Users paste it into a shell, and whoever pushed the version chose those.
 * @param {Types & Pick<ArtifactVersion, "name" | "version" | "manifest" | "file">} version
 * @param {URL} node
 * @param {boolean} authenticated
 */
export function pullCommand(version, { origin, host, protocol }, authenticated) {
  const reference = `${host}/${version.name}@${version.manifest}`;
  if (isImage(version)) return `docker pull ${reference}`;
  if (version.file === null) return `oras pull ${protocol === "http:" ? "--plain-http " : ""}${reference}`;
  const header = authenticated ? '-H "Authorization: Bearer $TOKEN" ' : "";
  const output = version.name.slice(version.name.lastIndexOf("/") + 1);
  return `curl -f -o ${output} ${header}'${origin}/api/v1/artifacts/${version.name}?version=${version.version}'`;
}

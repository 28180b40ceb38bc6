/** Puts images into a registry: built ones with the Docker CLI, and released ones with crane, which needs no daemon. */
import { existsSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { homedir, tmpdir } from "node:os";
import { join, resolve } from "node:path";
import process from "node:process";
import { imageName } from "@quorumkit/schema/internal/kit/address.ts";
import { version } from "@quorumkit/schema/internal/version.ts";
import { capture, ensureCrane, Problem } from "../installer/scripts.ts";
import type { BuiltImage } from "./build.ts";
import type { ImageTarget } from "./names.ts";

export interface Registry {
  /** The host and an optional repository prefix, for example `ghcr.io/acme/quorumkit`. */
  name: string;
  /** Default: Docker's own credentials for the host. */
  credentials?: { username: string; password: string } | undefined;
}

/** @throws Problem with remedies. It does not repeat the name, which may contain a password by mistake. */
export function checkRegistryName(name: string): void {
  // Docker would send a name that does not start with a host to Docker Hub.
  const hasHost = /^(?:localhost$|[a-z0-9][a-z0-9-]*[.:][a-z0-9.:-]+$|\[)/i.test(getHost(name));
  if (hasHost && imageName().safeParse(`${name}/node`).success) return;
  throw new Problem("Checking the registry name", "it must have the form HOST[:PORT][/PREFIX]", [
    "use a name such as ghcr.io/acme/quorumkit or docker.io/acme: with a lower-case prefix, and without https://, " +
      "credentials, a tag or a trailing slash",
  ]);
}

/**
 * Pushes an image to `<registry>/<target>` and returns its reference by digest.
 * @throws Problem with remedies
 */
export async function pushImage(
  image: BuiltImage,
  target: ImageTarget,
  registry: Registry,
  host?: string,
): Promise<string> {
  const repository = `${registry.name}/${target}`;
  const tagged = `${repository}:${toTag(image.name.split(":").at(-1) ?? "", image.id)}`;
  const config = registry.credentials && writeDockerConfig(getHost(registry.name), registry.credentials);
  const docker = async (...args: string[]) => {
    const flags = [...(host === undefined ? [] : ["--host", host]), ...(config ? ["--config", config] : [])];
    const { code, stdout, stderr } = await capture("docker", [...flags, ...args]);
    if (code !== 0) throw new Problem(`Pushing ${repository}`, stderr.trim(), suggestFixes(stderr, registry, target));
    return stdout;
  };
  try {
    await docker("tag", image.id, tagged);
    const digest = /\bdigest: (sha256:[0-9a-f]{64})\b/.exec(await docker("push", tagged))?.[1];
    if (digest !== undefined) return `${repository}@${digest}`;
    throw new Problem(`Pushing ${repository}`, "docker push reported no digest", ["use the Docker CLI as `docker`"]);
  } finally {
    if (config !== undefined) rmSync(config, { recursive: true, force: true });
  }
}

/**
 * Installs crane, and checks that this host can read an image.
 * @throws Problem with remedies
 */
export async function checkSourceImage(source: string): Promise<void> {
  const { code, stderr } = await capture(await ensureCrane(), ["manifest", source], { timeout: 120_000 });
  if (code === 0) return;
  throw new Problem(`Reading ${source}`, stderr.trim(), [
    `check that this host can reach ${getHost(source)}, and log in if the image is private: docker login ${getHost(source)}`,
    "set target.kubernetes.image and load_balancer.image to copies in a different registry",
  ]);
}

/**
 * Copies an image with all its architectures to `<registry>/<target>`, which keeps its digest.
 * @param source a reference by digest
 * @returns the reference of the copy
 * @throws Problem with remedies
 */
export async function copyImage(source: string, target: ImageTarget, registry: Registry): Promise<string> {
  const [, digest = ""] = source.split("@");
  const repository = `${registry.name}/${target}`;
  const crane = await ensureCrane();
  const config =
    registry.credentials && writeDockerConfig(getHost(registry.name), registry.credentials, getHost(source));
  try {
    const env = { ...process.env, ...(config && { DOCKER_CONFIG: config }) };
    const { code, stderr } = await capture(crane, ["copy", source, `${repository}:${toTag(version, digest)}`], { env });
    if (code === 0) return `${repository}@${digest}`;
    const reason = stderr.trim().split("\n").at(-1) ?? "";
    throw new Problem(
      `Copying ${source} to ${repository}`,
      reason,
      suggestFixes(reason, registry, target, "this host"),
    );
  } finally {
    if (config !== undefined) rmSync(config, { recursive: true, force: true });
  }
}

/** The tag depends on the content, so it never moves. Registries with immutable tags require that. */
function toTag(release: string, digest: string): string {
  return `${release}-${digest.replace("sha256:", "").slice(0, 12)}`;
}

function getHost(name: string): string {
  return name.split("/")[0] ?? "";
}

/**
 * Writes a private Docker config folder, so that the password is neither in an argument list nor in the user's own config.
 * It selects the same engine as the user's config, and has the user's credentials for the registry `source`.
 */
function writeDockerConfig(
  host: string,
  { username, password }: NonNullable<Registry["credentials"]>,
  source = host,
): string {
  const own = resolve(process.env["DOCKER_CONFIG"] || join(homedir(), ".docker"));
  const ownFile = join(own, "config.json");
  const user = JSON.parse((existsSync(ownFile) && readFileSync(ownFile, "utf8").trim()) || "{}") as {
    currentContext?: string;
    auths?: Record<string, unknown>;
    credHelpers?: Record<string, string>;
    credsStore?: string;
  };
  const folder = mkdtempSync(join(tmpdir(), "quorumkit-docker-"));
  if (existsSync(join(own, "contexts"))) symlinkSync(join(own, "contexts"), join(folder, "contexts"));
  const server = host === "docker.io" ? "https://index.docker.io/v1/" : host;
  const auths = {
    ...(source !== host && { [source]: user.auths?.[source] }),
    [server]: { auth: Buffer.from(`${username}:${password}`).toString("base64") },
  };
  const credHelpers = source === host ? undefined : { [source]: user.credHelpers?.[source] ?? user.credsStore };
  writeFileSync(
    join(folder, "config.json"),
    JSON.stringify({ auths, credHelpers, currentContext: user.currentContext }),
    { mode: 0o600 },
  );
  return folder;
}

function suggestFixes(
  output: string,
  { name, credentials }: Registry,
  target: ImageTarget,
  client: "the Docker daemon" | "this host" = "the Docker daemon",
): string[] {
  const host = getHost(name);
  const create = `if the registry does not create repositories on push, as with ECR: create ${name}/${target}`;
  if (/unauthorized|denied|no basic auth|authentication required|forbidden/i.test(output)) {
    const account = `an account that may push to ${name}/${target}`;
    return [
      credentials ? `set username and password to those of ${account}` : `log in to ${account}: docker login ${host}`,
    ];
  }
  if (/name.unknown|does not exist|not found/i.test(output)) return [create];
  if (/x509|certificate|HTTP response to HTTPS/i.test(output)) {
    const store = client === "this host" ? "the system's trust store" : `/etc/docker/certs.d/${host}/ca.crt`;
    return [`let ${client} trust the registry: put its CA certificate in ${store}`];
  }
  return [`check the name ${host}, and that ${client} can reach it, then run this again`];
}

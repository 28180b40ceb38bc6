/** Builds the images of node-runtime/Dockerfile with the Docker CLI. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import process from "node:process";
import { capture, Problem } from "../installer/scripts.ts";
import { imageNames, type ImageTarget } from "./names.ts";
import { sourceDate } from "./source-date.ts";

const step = "Building the images";

interface BuildRequest {
  target: ImageTarget;
  /** The folder that createBuildContext filled. */
  context: string;
  /** In the format of DOCKER_HOST. Defaults to the Docker CLI's own engine. */
  host?: string | undefined;
  /** Overrides the default image name. */
  name?: string;
  /** Disables the build cache. */
  fresh?: boolean;
  /** Receives the current build step. */
  onProgress?: (detail: string) => void;
}

export interface BuiltImage {
  name: string;
  id: string;
  /** In bytes. */
  size: number;
  /** The layer digests, which are reproducible. */
  layers: string[];
}

/**
 * Builds one image.
 * @throws Problem with remedies
 */
export async function buildImage(request: BuildRequest): Promise<BuiltImage> {
  const { target, context, host, fresh = false, onProgress } = request;
  const name = request.name ?? imageNames()[target];
  const parameters = {
    IMAGE: name.replace(/:[^/]*$/, ""),
    VERSION: readRuntimeVersion(context),
    SOURCE_DATE_EPOCH: sourceDate(),
  };
  const { code, stderr, stdout } = await docker(
    [
      "build",
      "--target",
      target,
      "--tag",
      name,
      ...(fresh ? ["--no-cache"] : []),
      ...(await getNetworkFlags(host)),
      ...Object.entries(parameters).flatMap(([key, value]) => ["--build-arg", `${key}=${value}`]),
      ...listProxyVariables().flatMap((key) => ["--build-arg", key]),
      context,
    ],
    host,
    onProgress,
  );
  if (code !== 0) throw toBuildProblem(name, `${stdout}\n${stderr}`);
  return inspectImage(name, host);
}

/** Whether the engine has the image. Returns undefined if the engine is unreachable. */
export async function hasImage(name: string, host?: string): Promise<boolean | undefined> {
  const { code, stderr } = await docker(["image", "inspect", name], host);
  return code === 0 ? true : /no such image/i.test(stderr) ? false : undefined;
}

export async function inspectImage(name: string, host?: string): Promise<BuiltImage> {
  const { code, stdout, stderr } = await docker(["image", "inspect", name], host);
  if (code !== 0) throw new Problem(`Inspecting ${name}`, stderr.trim(), ["build it: npx quorumkit images"]);
  const [image] = JSON.parse(stdout) as { Id: string; Size: number; RootFS: { Layers: string[] } }[];
  if (image === undefined) throw new Error(`docker returned no details for ${name}`);
  return { name, id: image.Id, size: image.Size, layers: image.RootFS.Layers };
}

export async function copyFromImage(name: string, path: string, to: string, host?: string): Promise<void> {
  const { stdout: container } = await dockerOrThrow(["create", "--network", "none", name], host);
  try {
    await dockerOrThrow(["cp", `${container.trim()}:${path}`, to], host);
  } finally {
    await dockerOrThrow(["rm", container.trim()], host);
  }
}

/** Throws a Problem with remedies if the engine is unreachable. */
export async function checkDockerEngine(host?: string): Promise<void> {
  const { code, stderr } = await docker(["version", "--format", "{{.Server.Version}}"], host);
  if (code === 0) return;
  const missing = code === 127;
  throw new Problem(step, missing ? "the docker command is not on PATH" : stderr.trim(), [
    missing
      ? "install Docker: https://docs.docker.com/engine/install, or apt-get install docker.io"
      : "start Docker: systemctl start docker, or Docker Desktop",
    "if Docker runs on a different host: set DOCKER_HOST, or select it with docker context use",
  ]);
}

async function dockerOrThrow(args: readonly string[], host?: string): Promise<{ stdout: string }> {
  const { code, stdout, stderr } = await docker(args, host);
  if (code !== 0) throw new Error(`docker ${args.join(" ")} exited with code ${code}: ${stderr.trim()}`);
  return { stdout };
}

function docker(args: readonly string[], host?: string, onProgress?: (detail: string) => void) {
  return capture("docker", [...(host === undefined ? [] : ["--host", host]), ...args], {
    onLine: (line) => {
      // The legacy builder prints "Step 3/20 : COPY …", and BuildKit prints "#7 [node 2/4] COPY …".
      const found = /^Step (\d+\/\d+) : |^#\d+ \[([^\]]+)\] /.exec(line);
      if (found !== null) onProgress?.(`step ${found[1] ?? found[2] ?? ""}`);
    },
  });
}

/** Builds use the host network if the engine has no bridge network. */
async function getNetworkFlags(host?: string): Promise<string[]> {
  const { code } = await docker(["network", "inspect", "bridge"], host);
  return code === 0 ? [] : ["--network", "host"];
}

/** Lists the proxy variables that are set. Docker passes them to build steps but keeps them out of the image. */
function listProxyVariables(): string[] {
  return ["HTTP_PROXY", "HTTPS_PROXY", "NO_PROXY"]
    .flatMap((name) => [name, name.toLowerCase()])
    .filter((name) => process.env[name] !== undefined);
}

function readRuntimeVersion(context: string): string {
  const text = readFileSync(join(context, "runtime", "package.json"), "utf8");
  return (JSON.parse(text) as { version: string }).version;
}

function toBuildProblem(name: string, output: string): Error {
  const lines = output
    .trim()
    .split("\n")
    .filter((line) => line.trim() !== "");
  const reason = lines.slice(-12).join("\n");
  if (/pull access denied|registry-1\.docker\.io|failed to resolve source metadata|manifest unknown/.test(output)) {
    return new Problem(`Building ${name}`, reason, [
      "if the registry is unreachable: import the base image debian:trixie-slim with docker load",
      "check the Docker daemon's network and proxy settings, then run this again",
    ]);
  }
  return new Problem(`Building ${name}`, reason, [
    ...(/deb\.debian\.org|snapshot\.debian\.org/.test(output)
      ? ["nginx is installed from the Debian archive: check that containers can reach it, then run this again"]
      : []),
    "if a cached step is out of date: run this again with --no-cache",
  ]);
}

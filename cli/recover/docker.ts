/** Recovery operations on Docker, through the docker CLI. */
import { spawn } from "node:child_process";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import * as z from "zod";
import { dockerName } from "@quorumkit/components/internal/plan/docker-host.ts";
import { inspectContainer, runDocker } from "@quorumkit/components/internal/provider/docker/docker-cli.ts";
import { type CommandOutput, configOptions, oneOffLabel, type Platform, type WaitOptions } from "./platform.ts";
import type { DockerCluster } from "./stack-state.ts";

const inspected = z.object({
  Name: z.string(),
  Image: z.string(),
  Config: z.object({ User: z.string(), Cmd: z.array(z.string()), Env: z.array(z.string()) }),
  HostConfig: z.object({ Tmpfs: z.record(z.string(), z.string()).nullish() }),
  NetworkSettings: z.object({ Networks: z.record(z.string(), z.unknown()) }),
});

type Container = z.output<typeof inspected>;

export function dockerPlatform(cluster: DockerCluster, { timeout, signal }: WaitOptions): Platform {
  const { dockerHost, stack, nodes } = cluster;
  const containers = nodes.map(({ id }) => dockerName(stack, id));
  const label = `${oneOffLabel}=${dockerName(stack, cluster.cluster)}`;

  const docker = async (...args: string[]): Promise<string> => {
    signal.throwIfAborted();
    const { code, stdout, stderr } = await runDocker(dockerHost, args, timeout);
    if (code !== 0) throw new Error(`docker ${args.join(" ")} failed: ${stderr.trim()}`);
    return stdout;
  };

  const stream = async (args: readonly string[], output: CommandOutput): Promise<number> => {
    const child = spawn("docker", ["--host", dockerHost, ...args], { stdio: ["ignore", "pipe", "pipe"], signal });
    child.stdout.setEncoding("utf8").on("data", output.stdout);
    child.stderr.setEncoding("utf8").on("data", output.stderr);
    const [code] = (await once(child, "close")) as [number | null];
    return code ?? 1;
  };

  const inspect = async (member: string): Promise<Container> => {
    const container = dockerName(stack, member);
    const text = await inspectContainer({ dockerHost, container }, "{{json .}}");
    if (text !== undefined) return inspected.parse(JSON.parse(text));
    throw new Error(
      `container ${container} does not exist. Recreate it with \`npx quorumkit start --refresh --stack STACK\`, then run this command again. ` +
        "Without a quorum that update fails after it has created the container.",
    );
  };

  return {
    withNodes: (work) => work(nodes),

    async stopAll() {
      // A missing container could not be started again.
      await Promise.all(nodes.map(({ id }) => inspect(id)));
      const leftovers = (await docker("ps", "--all", "--quiet", "--filter", `label=${label}`)).split("\n");
      for (const id of leftovers.filter((line) => line !== "")) await runDocker(dockerHost, ["rm", "--force", id]);
      await docker("stop", ...containers);
    },

    async startAll() {
      await docker("start", ...containers);
    },

    async restart(member) {
      await docker("restart", dockerName(stack, member));
    },

    // Docker does not remove a volume while a container refers to it.
    hasVolume: (member) => inspect(member).then(() => true),

    async runOneOff(member, args, output) {
      const container = await inspect(member);
      const name = `${dockerName(stack, member)}-recover-${randomBytes(3).toString("hex")}`;
      // The variables may contain secrets, which must not appear in the process list.
      const directory = await mkdtemp(join(tmpdir(), "quorumkit-recover-"));
      try {
        const envFile = join(directory, "env");
        await writeFile(envFile, container.Config.Env.join("\n"), { mode: 0o600 });
        const options = ["--name", name, "--label", label, "--env-file", envFile, ...cloneOptions(container)];
        const command = [...args, ...configOptions(container.Config.Cmd)];
        return await stream(["run", "--rm", ...options, container.Image, ...command], output);
      } finally {
        if (signal.aborted) await runDocker(dockerHost, ["rm", "--force", name]);
        await rm(directory, { recursive: true });
      }
    },

    exec: (member, args, output) => stream(["exec", dockerName(stack, member), "quorumkit-node", ...args], output),
  };
}

/** The member's volumes, network and restrictions, without its published ports and DNS aliases. */
function cloneOptions({ Name, Config, HostConfig, NetworkSettings }: Container): string[] {
  const [network = "none"] = Object.keys(NetworkSettings.Networks);
  return [
    "--volumes-from",
    Name.replace(/^\//, ""),
    "--network",
    network,
    "--user",
    Config.User,
    "--read-only",
    "--cap-drop",
    "ALL",
    "--security-opt",
    "no-new-privileges:true",
    "--no-healthcheck",
    ...Object.entries(HostConfig.Tmpfs ?? {}).flatMap(([path, options]) => ["--tmpfs", `${path}:${options}`]),
  ];
}

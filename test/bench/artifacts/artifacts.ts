/** One MAIF node, compared with Debian's docker-registry and with calling S3 (versitygw) directly. */
import { ensureDebianPackages } from "../../support/toolchain.ts";
import { describeRounds, medianRatio, type Rounds } from "../rounds.ts";
import { measureMemory, type MemoryReport } from "./memory.ts";
import { measurePulls } from "./pulls.ts";
import { startBucket, startDockerRegistry, startNode } from "./servers.ts";
import { compareTransfers, type Comparison, toBucketTarget, toRegistryTarget } from "./transfers.ts";

interface ArtifactsReport {
  pulls: Rounds;
  filesystem: Comparison;
  s3: Comparison;
  gibibytes: number;
  memory: Record<"filesystem" | "s3", MemoryReport>;
}

/** Stops the servers and frees their disk space before the next measurement. */
async function withServers<Result>(work: (resources: AsyncDisposableStack) => Promise<Result>): Promise<Result> {
  await using resources = new AsyncDisposableStack();
  return await work(resources);
}

export async function measureArtifacts(seconds: number, gibibytes: number, program: string): Promise<ArtifactsReport> {
  await ensureDebianPackages(["curl"]);
  const { pulls, filesystem } = await withServers(async (resources) => {
    const [node, registry] = [await startNode(resources, program), await startDockerRegistry(resources)];
    return {
      pulls: await measurePulls({ node, registry }, seconds),
      filesystem: await compareTransfers(toRegistryTarget(node), toRegistryTarget(registry)),
    };
  });
  const s3 = await withServers(async (resources) => {
    const server = await startBucket(resources);
    return compareTransfers(toRegistryTarget(await startNode(resources, program, server)), toBucketTarget(server));
  });
  const stream = (onS3: boolean): Promise<MemoryReport> =>
    withServers(async (resources) =>
      measureMemory(await startNode(resources, program, onS3 ? await startBucket(resources) : undefined), gibibytes),
    );
  return { pulls, filesystem, s3, gibibytes, memory: { filesystem: await stream(false), s3: await stream(true) } };
}

export function describeArtifacts({ pulls, filesystem, s3, gibibytes, memory }: ArtifactsReport): string {
  const describe = (comparison: Comparison, peer: string, target: string): string[] =>
    Object.entries(comparison).map(
      ([direction, { ratio, node_mib_per_second: ours, peer_mib_per_second: theirs }]) =>
        `  64 MiB ${direction}: ${ratio}x ${peer} (${ours} and ${theirs} MiB/s; target ${target})`,
    );
  return [
    "Artifacts",
    describeRounds([pulls]),
    ...["manifest", "blob"].map((kind) => {
      const ratio = medianRatio(pulls, "perSecond", `node ${kind}`, `registry ${kind}`);
      return `  ${kind} pulls: ${ratio}x docker-registry (target 2x)`;
    }),
    ...describe(filesystem, "docker-registry", "1x"),
    ...describe(s3, "direct S3", "0.8x"),
    `  peak RSS in MiB in each quarter of ${gibibytes} GiB (target: flat, under 250 MB)`,
    ...Object.entries(memory).map(
      ([backend, { push, pull }]) => `    ${backend}: push ${push.join(" ")}, pull ${pull.join(" ")}`,
    ),
  ].join("\n");
}

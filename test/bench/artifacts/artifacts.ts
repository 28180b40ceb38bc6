/** One MAIF node, compared with Debian's docker-registry on the filesystem and on S3 (versitygw). */
import { ensureDebianPackages } from "../../support/toolchain.ts";
import { describeRounds, medianRatio, type Rounds } from "../rounds.ts";
import { measureMemory, type MemoryReport } from "./memory.ts";
import { measurePulls } from "./pulls.ts";
import { startBucket, startDockerRegistry, startNode } from "./servers.ts";
import { compareTransfers, type Comparison, describeTransfers } from "./transfers.ts";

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
    const servers = { node: await startNode(resources, program), registry: await startDockerRegistry(resources) };
    return { pulls: await measurePulls(servers, seconds), filesystem: await compareTransfers(servers) };
  });
  const s3 = await withServers(async (resources) => {
    const server = await startBucket(resources);
    return compareTransfers({
      node: await startNode(resources, program, server),
      registry: await startDockerRegistry(resources, server),
    });
  });
  const stream = (onS3: boolean): Promise<MemoryReport> =>
    withServers(async (resources) =>
      measureMemory(await startNode(resources, program, onS3 ? await startBucket(resources) : undefined), gibibytes),
    );
  return { pulls, filesystem, s3, gibibytes, memory: { filesystem: await stream(false), s3: await stream(true) } };
}

export function describeArtifacts({ pulls, filesystem, s3, gibibytes, memory }: ArtifactsReport): string {
  return [
    "Artifacts",
    describeRounds([pulls]),
    ...["manifest", "blob"].map((kind) => {
      const ratio = medianRatio(pulls, "perSecond", `node ${kind}`, `registry ${kind}`);
      return `  ${kind} pulls: ${ratio}x docker-registry (target 2x)`;
    }),
    ...describeTransfers("filesystem", filesystem),
    ...describeTransfers("S3", s3),
    "  targets: 1.2x for a pull, and for a push to S3; eight pulls use both cores, with a manifest p99 under 50 ms",
    `  peak RSS in MiB in each quarter of ${gibibytes} GiB (target: flat, under 250 MB)`,
    ...Object.entries(memory).map(
      ([backend, { push, pull }]) => `    ${backend}: push ${push.join(" ")}, pull ${pull.join(" ")}`,
    ),
  ].join("\n");
}

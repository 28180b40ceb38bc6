/** One MAIF node, compared with Debian's docker-registry on the filesystem and on S3 (versitygw). */
import { ensureDebianPackages } from "../../support/toolchain.ts";
import { describeRounds, medianRatio, type Rounds } from "../rounds.ts";
import { measureMemory, type MemoryReport } from "./memory.ts";
import { addLoadBalancer, addNginx } from "./proxies.ts";
import { measurePulls } from "./pulls.ts";
import { createCertificate, startBucket, startDockerRegistry, startNode } from "./servers.ts";
import { compareTransfers, type Comparison, describeTransfers } from "./transfers.ts";

export const artifactPartNames = ["pulls", "filesystem", "s3", "tls", "balancer", "memory"] as const;

type PartName = (typeof artifactPartNames)[number];
type Setup = Exclude<PartName, "pulls" | "memory">;

const setups: readonly { name: Setup; title: string; targets?: string }[] = [
  { name: "filesystem", title: "filesystem", targets: "1.0x each" },
  { name: "s3", title: "S3", targets: "0.9x for a pull" },
  { name: "tls", title: "S3, with TLS to the client and to the bucket", targets: "1.1x for a pull" },
  { name: "balancer", title: "filesystem, behind the load balancer" },
];

interface ArtifactsReport extends Partial<Record<Setup, Comparison>> {
  pulls?: Rounds;
  gibibytes: number;
  memory?: Record<"filesystem" | "s3", MemoryReport>;
}

/** Stops the servers and frees their disk space before the next measurement. */
async function withServers<Result>(work: (resources: AsyncDisposableStack) => Promise<Result>): Promise<Result> {
  await using resources = new AsyncDisposableStack();
  return await work(resources);
}

async function startServers(resources: AsyncDisposableStack, setup: Setup, program: string) {
  const tls = setup === "tls" ? await createCertificate(resources) : undefined;
  const s3 = setup === "s3" || setup === "tls" ? await startBucket(resources, tls) : undefined;
  const node = await startNode(resources, program, { s3, tls });
  const registry = await startDockerRegistry(resources, { s3, tls });
  if (setup !== "balancer") return { node, registry };
  return { node: await addLoadBalancer(resources, node), registry: await addNginx(resources, registry) };
}

export async function measureArtifacts(
  parts: readonly PartName[],
  seconds: number,
  gibibytes: number,
  program: string,
): Promise<ArtifactsReport> {
  await ensureDebianPackages(["curl"]);
  const report: ArtifactsReport = { gibibytes };
  if (parts.includes("pulls")) {
    report.pulls = await withServers(async (resources) =>
      measurePulls(await startServers(resources, "filesystem", program), seconds),
    );
  }
  for (const { name } of setups.filter((setup) => parts.includes(setup.name))) {
    report[name] = await withServers(async (resources) =>
      compareTransfers(await startServers(resources, name, program)),
    );
  }
  const stream = (onS3: boolean): Promise<MemoryReport> =>
    withServers(async (resources) => {
      const s3 = onS3 ? await startBucket(resources) : undefined;
      return measureMemory(await startNode(resources, program, { s3 }), gibibytes);
    });
  if (parts.includes("memory")) report.memory = { filesystem: await stream(false), s3: await stream(true) };
  return report;
}

function describePulls(pulls: Rounds): string[] {
  const ratios = ["manifest", "blob"].map((kind) => {
    const ratio = medianRatio(pulls, "perSecond", `node ${kind}`, `registry ${kind}`);
    return `  ${kind} pulls: ${ratio}x docker-registry (target 2x)`;
  });
  return [describeRounds([pulls]), ...ratios];
}

function describeMemory(memory: Record<string, MemoryReport>, gibibytes: number): string[] {
  return [
    `  peak RSS in MiB in each quarter of ${gibibytes} GiB (target: flat, under 250 MB)`,
    ...Object.entries(memory).map(
      ([backend, { push, pull }]) => `    ${backend}: push ${push.join(" ")}, pull ${pull.join(" ")}`,
    ),
  ];
}

export function describeArtifacts(report: ArtifactsReport): string {
  const { pulls, gibibytes, memory } = report;
  const transfers = setups.flatMap(({ name, title, targets }) => {
    const comparison = report[name];
    if (comparison === undefined) return [];
    const targetLines = targets === undefined ? [] : [`    targets: ${targets}; a manifest p99 of at most the peer's`];
    return [...describeTransfers(title, comparison), ...targetLines];
  });
  return [
    "Artifacts",
    ...(pulls === undefined ? [] : describePulls(pulls)),
    ...transfers,
    ...(memory === undefined ? [] : describeMemory(memory, gibibytes)),
  ].join("\n");
}

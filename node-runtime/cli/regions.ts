/** `regions …`: needs only the URL of one reachable region and the admin token, not Pulumi or cloud access. */
import { readFile } from "node:fs/promises";
import { overviewSchema } from "@quorumkit/schema/internal/node-api/regions.ts";
import * as z from "zod";
import { parseJson } from "@quorumkit/schema/internal/kit/json.ts";
import { count } from "@quorumkit/schema/internal/kit/count.ts";
import { clockLeewayMilliseconds } from "../cluster/peer-auth/signer.ts";
import { CallError, RegionHttpClient } from "../regions/http-client.ts";
import {
  comparePositions,
  type Outcome,
  type Overview,
  regionsPath,
  unreplicatedWritesSchema,
} from "../regions/schemas.ts";
import { runProcedure } from "../regions/remote-regions.ts";
import {
  CommandError,
  exitCode,
  formatTable,
  type Output,
  stripControlChars,
  printResult,
} from "../common/command-output.ts";

export interface RegionsOptions {
  url: string[];
  caFile?: string;
  to?: string;
  force?: boolean;
  region?: string;
  count?: number;
}

type RegionOverview = Overview["regions"][number];

interface RegionsContext {
  options: RegionsOptions;
  output: Output;
  client: RegionHttpClient;
  token: string | undefined;
  overview: Overview;
  /** The `--url` that responded. */
  url: string;
}

const timeoutMilliseconds = 15_000;

const commands = {
  status,
  bootstrap,
  switch: switchOver,
  "fail-over": failOver,
  "fail-back": failBack,
  drill,
  "set-aside": listUnreplicated,
  "clear-set-aside": clearUnreplicated,
};

export type RegionsCommand = keyof typeof commands;

/** @throws CommandError */
export async function regionsCommand(name: RegionsCommand, options: RegionsOptions, output: Output): Promise<void> {
  const { QUORUMKIT_ADMIN_TOKEN: given, QUORUMKIT_ADMIN_TOKEN_FILE: file } = process.env;
  const token = given ?? (await readOptionalFile("QUORUMKIT_ADMIN_TOKEN_FILE", file))?.trim();
  const client = new RegionHttpClient(await readOptionalFile("--ca-file", options.caFile));
  try {
    await commands[name]({ options, output, client, token, ...(await fetchOverview(client, options.url, token)) });
  } catch (error) {
    throw error instanceof CallError ? failure(stripControlChars(error.message)) : error;
  } finally {
    await client.close();
  }
}

async function readOptionalFile(source: string, file: string | undefined): Promise<string | undefined> {
  if (file === undefined) return undefined;
  return readFile(file, "utf8").catch((error: unknown) => {
    throw new CommandError(`${source}: ${(error as Error).message}`, exitCode.usage);
  });
}

async function fetchOverview(
  client: RegionHttpClient,
  urls: readonly string[],
  token: string | undefined,
): Promise<Pick<RegionsContext, "overview" | "url">> {
  const requests = urls.map(async (url) => ({
    url,
    overview: await client.json({ url, path: regionsPath, token, schema: overviewSchema, timeoutMilliseconds }),
  }));
  return Promise.any(requests).catch((error: unknown) => {
    const errors = (error as AggregateError).errors as CallError[];
    const fix = errors.some(({ status }) => status === 401 || status === 403)
      ? "set QUORUMKIT_ADMIN_TOKEN to the admin token"
      : "pass the --url of another region, or --ca-file if the certificate is not trusted";
    const isWrongCluster = errors.some(({ code }) => code === "no-standbys");
    throw new CallError(errors.map(({ message }) => message).join("; ") + (isWrongCluster ? "" : `. Fix: ${fix}`));
  });
}

function status({ overview, output }: RegionsContext): Promise<void> {
  const rows = overview.regions.map(({ name, status: own, round_trip_ms: trip }) => [
    name,
    own === null ? "no response" : own.role === "primary" && !own.writable ? "primary, not writable" : own.role,
    String(own?.position?.epoch ?? "-"),
    own === null ? "-" : formatSeconds(own.lag_seconds),
    trip === null ? "-" : `${trip} ms`,
  ]);
  const columns = ["REGION", "ROLE", "EPOCH", "LAG", "ROUND TRIP"].map((title, index) => ({ title, right: index > 1 }));
  const problems = findProblems(overview);
  const { drill: last } = overview;
  const latestDrill =
    last === null
      ? "none yet"
      : `${last.at}, ${last.error ?? (last.ok === null ? "in progress" : formatRtoRpo(overview, last.rto_seconds, last.rpo_seconds))}`;
  const failover = overview.failover_armed ? (overview.automated_failover ? "on" : "off") : "not armed";
  const lines = [`automatic failover: ${failover}`, `latest drill: ${latestDrill}`];
  report(
    output,
    overview,
    [formatTable(columns, rows, output), "", ...lines.map(stripControlChars)].join("\n"),
    problems,
  );
  return Promise.resolve();
}

function findProblems({ regions, failover_armed: armed }: Overview): string[] {
  const each = regions.flatMap(({ name, status: own, error, clock_lead_ms: clockOffset }) =>
    [
      error ?? own?.reason,
      Math.abs(clockOffset ?? 0) > clockLeewayMilliseconds &&
        `its clock is off by ${formatSeconds(Math.abs(clockOffset ?? 0) / 1000)}, which also distorts the reported lag. Fix: synchronize the clocks with NTP`,
      (own?.set_aside ?? 0) > 0 &&
        `${count(own?.set_aside ?? 0, "unreplicated write")} after a failover: quorumkit regions set-aside --region ${name}`,
    ].flatMap((problem) => (typeof problem === "string" ? [`${name}: ${problem}`] : [])),
  );
  const primaries = regions.filter(({ status: own }) => own?.writable).map(({ name }) => name);
  return [
    ...(primaries.length === 0 ? ["no reachable region accepts writes"] : []),
    ...(primaries.length > 1 ? [`split brain: ${primaries.join(" and ")} each accept writes as the primary`] : []),
    ...(armed ? [] : ["there is no regional failover until all three regions are deployed and reach each other"]),
    ...each,
  ];
}

/** Uses the given URL, because the region's own endpoint may not have a DNS record yet. */
async function bootstrap(context: RegionsContext): Promise<void> {
  const outcome = await run(context, context, "bootstrap", { force: context.options.force === true });
  const text = `${outcome.primary} is the primary. There is no regional failover until all three regions are deployed.`;
  printResult(context.output, outcome, text);
}

async function switchOver(context: RegionsContext): Promise<void> {
  const { name: to } = getRegion(context, context.options.to);
  const outcome = await run(context, getPrimary(context), "switch", { to });
  printResult(
    context.output,
    outcome,
    `${to} is the primary. No writes were lost; writes were paused for ${formatSeconds(outcome.seconds)}.`,
  );
}

async function failBack(context: RegionsContext): Promise<void> {
  await switchOver({ ...context, options: { ...context.options, to: context.overview.first_primary } });
}

async function failOver(context: RegionsContext): Promise<void> {
  const { options, overview, output } = context;
  const [newest] = overview.regions
    .flatMap(({ name, status: own }) =>
      own?.role === "standby" && own.position !== null ? [{ name, position: own.position }] : [],
    )
    .toSorted((a, b) => comparePositions(b.position, a.position));
  const to = options.to ?? newest?.name;
  if (to === undefined)
    throw failure("no reachable standby has a complete copy of the data. Fix: choose a region with --to and --force");
  const outcome = await run(context, getRegion(context, to), "fail-over", { force: options.force === true });
  const dataLoss =
    outcome.lost_seconds === null
      ? "It may be missing writes"
      : `It is missing about ${formatSeconds(outcome.lost_seconds)} of writes`;
  printResult(
    output,
    outcome,
    `${to} is the primary. ${dataLoss}; you can list them on the old primary when it is back.`,
  );
}

async function drill(context: RegionsContext): Promise<void> {
  const { overview, output } = context;
  const { primary, seconds: rto, lost_seconds: rpo } = await run(context, getPrimary(context), "drill", {});
  const targetsMet = rto <= overview.rto_target_seconds && rpo !== null && rpo <= overview.rpo_target_seconds;
  const document = { taken_by: primary, rto_seconds: rto, rpo_seconds: rpo, kept: targetsMet };
  const text = `${formatRtoRpo(overview, rto, rpo)}. DNS failover adds to the RTO that clients see.`;
  report(output, document, text, targetsMet ? [] : ["the RTO or RPO target was missed"]);
}

/** Always prints JSON lines, because the output is meant for programs that replay the writes. */
async function listUnreplicated(context: RegionsContext): Promise<void> {
  const { client, token, output } = context;
  const { url } = getRegion(context, context.options.region);
  let uncertain = 0;
  for (let cursor: string | null = ""; cursor !== null;) {
    const path: string = `${regionsPath}/set-aside?cursor=${encodeURIComponent(cursor)}`;
    const page = await client.json({ url, path, token, schema: unreplicatedWritesSchema, timeoutMilliseconds });
    for (const { value, ...write } of page.writes) {
      // Prints the value verbatim to preserve number precision. JSON allows line breaks only between tokens.
      const text =
        value === null || parseJson(value) === undefined ? JSON.stringify(value) : value.replaceAll(/[\r\n]/g, " ");
      output.out(`${JSON.stringify({ ...write, deleted: value === null }).slice(0, -1)},"value":${text}}`);
    }
    uncertain += page.writes.filter((write) => write.uncertain).length;
    cursor = page.next_cursor;
  }
  if (uncertain > 0) {
    output.err(`warning: ${count(uncertain, "line")} with "uncertain":true may not be lost writes; do not replay them`);
  }
}

async function clearUnreplicated(context: RegionsContext): Promise<void> {
  const { client, token, output, options } = context;
  const { name, url } = getRegion(context, options.region);
  const call = { url, path: `${regionsPath}/set-aside?count=${options.count ?? 0}`, token, timeoutMilliseconds };
  const response = await client.json({ ...call, method: "DELETE", schema: z.object({ cleared: z.int() }) });
  printResult(output, response, `${name} has discarded ${count(response.cleared, "write")}.`);
}

/** Prints a result, and throws if there are problems. */
function report(output: Output, document: Record<string, unknown>, text: string, problems: readonly string[]): void {
  if (problems.length === 0 || !output.json) printResult(output, { ok: true, ...document }, text);
  if (problems.length > 0)
    throw new CommandError(problems.map(stripControlChars).join("\n"), exitCode.failure, document);
}

function run(
  { client, token, output }: RegionsContext,
  { url }: { url: string },
  procedure: string,
  body: object,
): Promise<Outcome> {
  return runProcedure(client, { url, path: `${regionsPath}/${procedure}`, token, body }, (step) => {
    output.err(stripControlChars(step));
  });
}

function getRegion({ overview: { regions } }: RegionsContext, name: string | undefined): RegionOverview {
  const found = regions.find((region) => region.name === name);
  if (found !== undefined) return found;
  const known = regions.map((region) => region.name).join(", ");
  throw new CommandError(
    `there is no region ${JSON.stringify(name)} with data; known regions: ${known}`,
    exitCode.usage,
  );
}

function getPrimary({ overview }: RegionsContext): RegionOverview {
  const found = overview.regions.find(({ status: own }) => own?.writable);
  if (found !== undefined) return found;
  throw failure("no reachable region accepts writes. Fix: if the primary is lost, run quorumkit regions fail-over");
}

function formatRtoRpo(overview: Overview, rto: number | null, rpo: number | null): string {
  return `RTO ${formatSeconds(rto)} (target ${overview.rto_target_seconds} s), RPO ${formatSeconds(rpo)} (target ${overview.rpo_target_seconds} s)`;
}

function formatSeconds(value: number | null): string {
  return value === null ? "unknown" : `${value.toFixed(1)} s`;
}

function failure(message: string): CommandError {
  return new CommandError(message);
}

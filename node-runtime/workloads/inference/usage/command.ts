/** `usage`: prints the requests and tokens of all API keys, or the daily history of one. */
import { systems } from "@quorumkit/schema";
import { loadNodeConfig, readFromNode } from "../../../cluster/local-node-client.ts";
import {
  type Cell,
  CommandError,
  exitCode,
  formatTable,
  type Output,
  printResult,
} from "../../../common/command-output.ts";
import { retentionDays, type Usage } from "./ledger.ts";
import { type KeyUsage, usageResponse } from "./route.ts";

const summaryDays = 30;

/**
 * @param key the name of one API key
 * @throws ConfigError, CommandError
 */
export async function usageCommand(files: readonly string[], key: string | undefined, output: Output): Promise<void> {
  const config = await loadNodeConfig(files, output);
  if (systems[config.system].workload !== "inference") {
    const message = `${config.node.id} runs the system ${config.system}: only nodes of the system ollamamax count tokens`;
    throw new CommandError(message, exitCode.failure, { system: config.system });
  }
  const query = new URLSearchParams(key === undefined ? { days: `${summaryDays}` } : { key, days: `${retentionDays}` });
  const path = `/api/v1/inference/usage?${query.toString()}`;
  const { keys } = await readFromNode(config, { method: "GET", path }, usageResponse);
  if (!config.security.auth.enabled)
    output.err("security.auth is disabled, so requests are not counted for any API key");
  const [only] = keys;
  const text = key === undefined || only === undefined ? describeKeys(keys, output) : describeHistory(only, output);
  printResult(output, { ok: true, keys }, text);
}

const numberColumns = (...titles: string[]) => titles.map((title) => ({ title, right: true }));
const usageColumns = numberColumns("REQUESTS", "INPUT", "OUTPUT");
const formatNumber = (value: number): string => value.toLocaleString("en-US");

function usageCells({ requests, input_tokens: input, output_tokens: output }: Usage): string[] {
  return [requests, input, output].map(formatNumber);
}

function describeKeys(keys: readonly KeyUsage[], output: Pick<Output, "style">): string {
  if (keys.length === 0) return "the node has no API key; set security.api_keys";
  const columns = [{ title: "KEY" }, ...usageColumns, ...numberColumns("QUOTA", "REMAINING", `${summaryDays} DAYS`)];
  const rows = keys.map(({ name, configured, quota, today, total }): Cell[] => [
    configured ? name : `${name} (removed)`,
    ...usageCells(today),
    quota === null ? "-" : formatNumber(quota.tokens_per_day),
    quota === null ? "-" : quota.remaining === 0 ? { text: "0", colour: "red" } : formatNumber(quota.remaining),
    formatNumber(total.input_tokens + total.output_tokens),
  ]);
  const legend = `requests and tokens of today (UTC); the last column has all tokens of the last ${summaryDays} days`;
  return [formatTable(columns, rows, output), "", legend].join("\n");
}

function describeHistory({ name, quota, total, days }: KeyUsage, output: Pick<Output, "style">): string {
  const remaining =
    quota === null
      ? `${name} has no token quota`
      : `${name} has ${formatNumber(quota.remaining)} of ${formatNumber(quota.tokens_per_day)} tokens left until ${quota.resets_at}`;
  if (days.length === 0) return `no requests in the last ${retentionDays} days; ${remaining}`;
  const rows = [...days.map((day) => [day.date, ...usageCells(day)]), ["total", ...usageCells(total)]];
  return [formatTable([{ title: "DAY (UTC)" }, ...usageColumns], rows, output), "", remaining].join("\n");
}

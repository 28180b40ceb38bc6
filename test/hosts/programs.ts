/**
 * A tool cache with stand-ins for the releases that hosts get, because tests cannot rely on downloads. Alertmanager and the node
 * exporter are Debian's builds. Grafana's stand-in only validates its files (support/stand-ins/grafana.ts).
 */
import { cpSync, mkdirSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { shellQuote } from "@quorumkit/schema";
import { toolsDirectory } from "../../toolchain/installer/cache.mjs";
import { hostTools } from "../../toolchain/installer/host-programs.mjs";
import { releaseDirectory, resolveRelease } from "../../toolchain/installer/provide-tool.mjs";
import { providePackageFiles } from "../support/debian-root.ts";
import { bundleGrafanaStandIn } from "../support/images.ts";
import { ensurePrometheus } from "../support/toolchain.ts";
import type { SystemdHost } from "../systemd/host.ts";

const providePackages = () => providePackageFiles(["prometheus-alertmanager", "prometheus-node-exporter"]);

/** Debian's Alertmanager reads the templates that the official one has built in. */
export async function addAlertmanagerTemplates(host: SystemdHost): Promise<void> {
  const path = "/usr/share/prometheus/alertmanager";
  for (const name of ["default.tmpl", "email.tmpl"]) {
    const text = readFileSync(join(await providePackages(), "prometheus-alertmanager", path, name), "utf8");
    await host.run(`mkdir -p ${path}; printf %s ${shellQuote(text)} > ${path}/${name}`);
  }
}

/** @returns the environment that selects the cache */
export async function createToolCache(folder: string): Promise<NodeJS.ProcessEnv> {
  const env = { XDG_CACHE_HOME: folder };
  const tools = toolsDirectory(env);
  mkdirSync(tools, { recursive: true });
  for (const name of readdirSync(toolsDirectory())) symlinkSync(join(toolsDirectory(), name), join(tools, name));
  const locate = (name: string): string => {
    const tool = hostTools.find((each) => each.name === name);
    const release = tool && resolveRelease(tool);
    if (tool === undefined || release === undefined) throw new Error(`${name} has no release`);
    return join(tools, basename(releaseDirectory(tool, release)), name);
  };
  const packages = await providePackages();
  const sources = {
    prometheus: join(await ensurePrometheus(), "prometheus"),
    alertmanager: join(packages, "prometheus-alertmanager/usr/bin/prometheus-alertmanager"),
    node_exporter: join(packages, "prometheus-node-exporter/usr/bin/prometheus-node-exporter"),
  };
  for (const [name, source] of Object.entries(sources)) cpSync(source, locate(name));
  await bundleGrafanaStandIn(`${locate("grafana")}.mjs`);
  writeFileSync(locate("grafana"), '#!/bin/sh\n[ "$1" = cli ] || exec node "$0.mjs"\n', { mode: 0o755 });
  return env;
}

/**
 * The transient systemd unit that drains and reboots a host. It does not depend on the SSH session, so an interrupted command
 * leaves neither a stopped member nor a half-finished upgrade. Its name allows only one job per host.
 */
import { shellQuote } from "@quorumkit/schema";
import {
  commandFile,
  configFileName,
  unitConfigDirectory,
  unitName,
} from "@quorumkit/components/internal/plan/systemd-unit.ts";
import { runRemoteOrThrow, type SshTarget } from "@quorumkit/components/internal/provider/unit/ssh.ts";

export const jobName = "reboot";

const jobUnit = unitName(jobName);
const scriptFile = "/run/quorumkit-reboot.sh";

/** How long the job waits for the shutdown that it has requested, which inhibitors can delay. */
const shutdownSeconds = 300;

export interface JobStatus {
  bootId: string;
  /** `busy`: the job runs, or the host is shutting down. */
  state: "idle" | "busy" | "failed";
  /** Grows while the job prints output. */
  logLines: number;
}

/** Returns the job's script. If a step fails, it starts the node again. */
export function formatJob(nodeId: string | undefined, command: string | undefined): string {
  const steps = nodeId === undefined ? [] : formatDrain(nodeId);
  if (command !== undefined) steps.push(`sh -c ${shellQuote(command)} || fail "the command exited with code $?"`);
  const restart = nodeId === undefined ? "" : `systemctl start ${shellQuote(unitName(nodeId))}; `;
  return [
    `fail() { echo "$1"; ${restart}exit 1; }`,
    // needrestart would restart this job and the other units.
    "export DEBIAN_FRONTEND=noninteractive NEEDRESTART_SUSPEND=1",
    ...steps,
    // Without a pause, the shutdown could end the SSH session that has started the job.
    "sleep 1",
    'systemctl reboot || fail "the reboot was rejected"',
    `sleep ${shutdownSeconds}`,
    'fail "the host did not shut down"',
  ].join("\n");
}

/** The supporting services keep running until systemd stops them during the shutdown. */
function formatDrain(nodeId: string): string[] {
  const directory = shellQuote(unitConfigDirectory(nodeId));
  return [
    `${directory}/${commandFile} pre-stop --config ${directory}/${configFileName} --timeout 60s || fail "the node could not be drained"`,
    `systemctl stop ${shellQuote(unitName(nodeId))} || fail "the node could not be stopped"`,
  ];
}

/** The script goes to standard input, because the command may contain secrets. */
export async function startJob(ssh: SshTarget, name: string, script: string, signal: AbortSignal): Promise<void> {
  const start = [
    // A job that is running keeps reading its own script.
    `(umask 077; cat > ${scriptFile}.$$)`,
    `mv ${scriptFile}.$$ ${scriptFile}`,
    `systemctl reset-failed ${jobUnit} 2>/dev/null || true`,
    `systemd-run --quiet --unit=${jobUnit} --property=User=root /bin/sh ${scriptFile}`,
  ];
  // The braces make the shell reject a script that has arrived only in part.
  await runRemoteOrThrow(ssh, `starting the reboot of host ${name}`, start.join("\n"), `{\n${script}\n}\n`, signal);
}

/** @returns the status, or why the host did not report it */
export async function readJobStatus(ssh: SshTarget, signal: AbortSignal): Promise<JobStatus | string> {
  // Each line is printed even if its command fails. The job's state is read first, because a shutdown ends the job.
  const script = [
    'echo "$(cat /proc/sys/kernel/random/boot_id)"',
    `echo "$(systemctl is-active ${jobUnit})"`,
    'echo "$(systemctl is-system-running)"',
    `journalctl --quiet --boot --unit ${jobUnit} | wc -l`,
  ].join("\n");
  try {
    return parseJobStatus(await runRemoteOrThrow(ssh, "reading the boot ID", script, undefined, signal));
  } catch (error) {
    signal.throwIfAborted();
    return (error as Error).message;
  }
}

export function parseJobStatus(output: string): JobStatus | string {
  const [bootId = "", job = "", system = "", logLines = ""] = output.split("\n");
  if (!/^[\da-f-]{32,36}$/.test(bootId)) return "it did not report its boot ID";
  const isUp = ["initializing", "starting", "running", "degraded"].includes(system);
  const hasEnded = ["inactive", "unknown", "failed"].includes(job);
  const state = !isUp || !hasEnded ? "busy" : job === "failed" ? "failed" : "idle";
  return { bootId, state, logLines: Number(logLines) };
}

/**
 * Whenever an idle etcd gets work, Go's monitor thread wakes every 20 µs for a while (golang/go#18236). A Linux timer slack
 * of 1 ms avoids most of these wake-ups (measured with 64 clients: saves a fifth of etcd's CPU time per write, and a single
 * client's latency is unchanged).
 */
import { readFileSync, writeFileSync } from "node:fs";

const slackFile = "/proc/self/timerslack_ns";
const slackNanoseconds = 1_000_000;

/**
 * Processes that `start` spawns synchronously inherit the slack. Setting it later would require CAP_SYS_NICE. On systems
 * without this setting, they start without it.
 */
export function withTimerSlack<Started>(start: () => Started): Started {
  let previous: string;
  try {
    previous = readFileSync(slackFile, "utf8");
    if (Number(previous) < slackNanoseconds) writeFileSync(slackFile, String(slackNanoseconds));
  } catch {
    return start();
  }
  try {
    return start();
  } finally {
    writeFileSync(slackFile, previous);
  }
}

/**
 * Each time an idle etcd has something to do, Go's monitor thread wakes every 20 µs for a while (golang/go#18236). Linux lets
 * a process say how late its timers may be: with a millisecond, most of these wake-ups fall away (measured with 64 clients: a fifth
 * of etcd's processor time for a write, and one client waits no longer).
 */
import { readFileSync, writeFileSync } from "node:fs";

const slackFile = "/proc/self/timerslack_ns";
const slackNanoseconds = 1_000_000;

/**
 * Processes that `start` spawns at once inherit the slack; to give it to them later would take CAP_SYS_NICE. Where the
 * system has no such setting, they start without.
 */
export function withTimerSlack<Started>(start: () => Started): Started {
  let own: string;
  try {
    own = readFileSync(slackFile, "utf8");
    if (Number(own) < slackNanoseconds) writeFileSync(slackFile, String(slackNanoseconds));
  } catch {
    return start();
  }
  try {
    return start();
  } finally {
    writeFileSync(slackFile, own);
  }
}

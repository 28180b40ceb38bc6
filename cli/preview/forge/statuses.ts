/** Commit statuses: one for each preview, and a combined one that branch protection rules require. */
import type { Platform, State, Status } from "./forge.ts";
import { shortDigest } from "./marker.ts";

const combinedName = "quorumkit preview";
const prefix = `${combinedName}: `;
/** GitHub and GitLab accept names of 255 characters. */
const maxKeyLength = 200;
const worstFirst: readonly State[] = ["failure", "pending", "success"];

/** Sets the status of the preview with this key, and then the combined status. */
export async function publishStatus(
  { setStatus, listStatuses }: Pick<Platform, "setStatus" | "listStatuses">,
  key: string,
  status: Omit<Status, "name">,
): Promise<void> {
  const own = { ...status, name: statusName(key) };
  await setStatus(own);
  if (listStatuses === undefined) return;
  // There is no compare-and-set. Each job reads again after its write, so the last writer corrects a lost race.
  for (let written: Status | undefined; ;) {
    const others = (await listStatuses()).filter(({ name }) => name.startsWith(prefix) && name !== own.name);
    const combined = combine(own, others);
    if (combined.state === written?.state) return;
    await setStatus(combined);
    written = combined;
  }
}

function statusName(key: string): string {
  // GitHub rejects characters outside the Basic Multilingual Plane.
  const accepted = key.replaceAll(/[\u{10000}-\u{10FFFF}]/gu, "?").slice(0, maxKeyLength);
  return `${prefix}${accepted === key ? key : `${accepted} ${shortDigest(key)}`}`;
}

function combine(own: Status, others: readonly Status[]): Status {
  const rank = ({ state }: Status): number => worstFirst.indexOf(state);
  const worst = others.reduce((one, other) => (rank(other) < rank(one) ? other : one), own);
  if (others.length === 0) return { ...own, name: combinedName };
  const description =
    worst.state === "success"
      ? `all ${others.length + 1} previews passed`
      : `${worst.name.slice(prefix.length)}: ${worst.description}`;
  return { ...worst, name: combinedName, description };
}

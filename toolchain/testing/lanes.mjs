/** Runs two parts at a time, because most system tests spend much of their time waiting. */

/** @typedef {import("./parts.mjs").Part} Part */

/** Assumed for a file that has not run on this host. */
const defaultMilliseconds = 60_000;

/**
 * Only the first lane runs parts that use the host's network, so no two parts compete for a port or an address. The second
 * runs parts that have their own network, and the first helps it when it is done. The longest parts start first, so that the
 * lanes end at about the same time. Parts that need the host to themselves run last.
 * @param {readonly Part[]} parts
 * @param {import("./durations.mjs").Durations} durations
 * @param {(part: Part) => Promise<void>} run
 */
export async function runInLanes(parts, durations, run) {
  const estimate = (/** @type {Part} */ { files }) =>
    files.reduce((sum, file) => sum + (durations[file]?.milliseconds ?? defaultMilliseconds), 0);
  const drain = async (/** @type {Part[]} */ queue) => {
    for (let part = queue.shift(); part; part = queue.shift()) await run(part);
  };
  const longestFirst = parts.filter(({ runsAlone }) => !runsAlone).sort((a, b) => estimate(b) - estimate(a));
  const onHost = longestFirst.filter(({ ownNetwork }) => !ownNetwork);
  const isolated = longestFirst.filter(({ ownNetwork }) => ownNetwork);
  await Promise.all([drain(onHost).then(() => drain(isolated)), drain(isolated)]);
  await drain(parts.filter(({ runsAlone }) => runsAlone));
}

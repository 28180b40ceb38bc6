import assert from "node:assert/strict";
import { test } from "node:test";
import { LoginLimits } from "./login-limits.ts";

const minute = 60_000;

interface AttemptOptions {
  address?: string;
  isUser?: boolean;
  known?: boolean;
  now?: number;
}

/** Whether a failed attempt is allowed. */
async function fails(limits: LoginLimits, username: string, options: AttemptOptions = {}): Promise<boolean> {
  const { address = "10.0.0.1", isUser = true, known = false, now = 0 } = options;
  const isKnownThere = () => Promise.resolve(known);
  return limits.count({ username, address, isUser, isKnownAddress: isKnownThere }, now).then(
    () => true,
    () => false,
  );
}

/** Returns how many of a hundred simultaneous attempts are allowed. */
async function burst(limits: LoginLimits, username: string, options: AttemptOptions = {}): Promise<number> {
  let count = 0;
  for (let round = 0; round < 100; round += 1) count += Number(await fails(limits, username, options));
  return count;
}

test("user-locked-out: guessing from one address locks out neither that user elsewhere nor other users there", async () => {
  const limits = new LoginLimits(() => 1);
  assert.equal(await burst(limits, "ada"), 20);
  assert.equal(await fails(limits, "ada", { address: "10.0.0.2" }), true);
  assert.equal(await fails(limits, "bob"), true);
  assert.equal(await fails(limits, "ada", { now: 3 * minute }), true);
});

test("throttles an address that tries many usernames for a few seconds", async () => {
  const limits = new LoginLimits(() => 1);
  let count = 0;
  for (let name = 0; name < 60; name += 1) count += Number(await fails(limits, `user-${name}`, { isUser: false }));
  assert.equal(count, 50);
  assert.equal(await fails(limits, "ada"), false);
  assert.equal(await fails(limits, "ada", { address: "10.0.0.2" }), true);
  assert.equal(await fails(limits, "ada", { now: 6_000 }), true);
});

test("limits an account to a hundred failures an hour across the cluster and all addresses", async () => {
  for (const nodes of [1, 3, 5, 10]) {
    const cluster = Array.from({ length: nodes }, () => new LoginLimits(() => nodes));
    let count = 0;
    for (let now = 0; now < 60 * minute; now += 5 * minute) {
      for (const [node, limits] of cluster.entries()) {
        for (let client = 0; client < 30; client += 1) {
          const address = `10.${node}.${now / minute}.${client}`;
          count += Number(await fails(limits, "ada", { address, known: client % 2 === 0, now }));
        }
      }
    }
    assert.ok(count <= 100 && count >= 75, `${count} with ${nodes} nodes`);
  }
});

test("reserves attempts for the user's known addresses, and treats unknown usernames the same", async () => {
  const limits = new LoginLimits(() => 1);
  const guessFromManyAddresses = async (username: string, isUser: boolean) => {
    let count = 0;
    for (let client = 0; client < 60; client += 1) {
      count += Number(await fails(limits, username, { address: `10.1.0.${client}`, isUser }));
    }
    return count;
  };
  assert.deepEqual(
    [await guessFromManyAddresses("ada", true), await guessFromManyAddresses("nobody", false)],
    [40, 40],
  );
  assert.equal(await fails(limits, "ada", { address: "10.2.0.1" }), false);
  assert.equal(await burst(limits, "ada", { address: "10.2.0.1", known: true }), 10);
});

/** Fills the store through the API until it refuses writes, and empties it as docs/runbooks/QuotaUsage.md says. */
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import type { JsonResponse } from "../support/json-request.ts";
import { findCommands } from "../support/markdown.ts";
import { until } from "../support/until.ts";
import type { Client, Filled, WorkloadFixture } from "../workloads/fixture.ts";
import { connect, debug, type Member } from "./cluster.ts";
import type { Deployment } from "./deployment.ts";

type Filler = NonNullable<WorkloadFixture["load"]["fill"]>;

/** With this padding, that many writes exceed the quota of 64Mi. */
const maxWrites = 400;
const padding = randomBytes(180_000).toString("base64");

const putKey: Filler = async (client, id, body) => {
  const path = `/api/v1/kv/${id}`;
  return { response: await client(path, { method: "PUT", body }), remove: () => client(path, { method: "DELETE" }) };
};

/** @param whileFull runs before the first deletion */
export async function fillStore({ stack, fixture }: Deployment, whileFull?: () => Promise<unknown>): Promise<Member> {
  const client = connect(stack.first);
  const own = fixture.load.fill === undefined ? [] : await fill(client, fixture.load.fill);
  // Keys take the space that the workload leaves.
  const keys = await fill(client, putKey);
  assert.ok(keys.length < maxWrites, "the store is full");
  await whileFull?.();
  // An earlier release fills etcd up to its NOSPACE alarm, which only a defragmentation clears.
  const timeout = whileFull === undefined ? 60_000 : 360_000;
  for (const { remove } of [...own, ...keys]) {
    await until("a deletion succeeds", timeout, async () => {
      const { status, body } = await remove();
      return status < 300 || status === 404 || assert.fail(`${status} ${JSON.stringify(body)}`);
    });
  }
  await stack.runOnMember(stack.first, findCommands("runbooks/QuotaUsage", "free-space"));
  return stack.findLeader();
}

/** Returns the accepted writes. */
async function fill(client: Client, write: Filler): Promise<Filled[]> {
  const accepted: Filled[] = [];
  while (accepted.length < maxWrites) {
    const { response, remove } = await until("a write is accepted, or the store is full", 180_000, async () => {
      const result = await write(client, `filler${accepted.length}`, padding);
      assert.ok(result.response.status < 300 || isFull(result.response), JSON.stringify(result.response.body));
      return result;
    });
    if (isFull(response)) {
      debug("the store is full after %d writes: %j", accepted.length, response.body);
      break;
    }
    accepted.push({ response, remove });
  }
  return accepted;
}

function isFull({ status, body }: JsonResponse): boolean {
  return status === 507 || (status >= 400 && /quota/.test(JSON.stringify(body)));
}

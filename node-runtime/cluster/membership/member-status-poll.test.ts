import assert from "node:assert/strict";
import { test } from "node:test";
import type { StatusResponse } from "../../store/etcd/generated/messages.ts";
import { MemberStatusPoller } from "./member-status-poll.ts";

const member = (id: string) => ({
  id,
  nodeId: `node-${id}`,
  started: true,
  learner: false,
  peerUrls: [],
  clientUrls: [],
});
const status = { leader: "1", raftTerm: "1", header: { revision: "1" }, version: "3.6.17" };

test("attributes each alarm to the member that it names, even if that member is unreachable", async () => {
  const alarms = ["memberID:2 alarm:CORRUPT ", "memberID:3 alarm:NOSPACE ", "alarm:CORRUPT "];
  const poll = await new MemberStatusPoller({
    directory: { latest: () => Promise.resolve({ clusterId: "1", members: ["1", "2", "3"].map(member) }) } as never,
    clients: {
      use: ({ id }: { id: string }) =>
        id === "2"
          ? Promise.reject(new Error("gone"))
          : Promise.resolve({ ...status, errors: alarms } as unknown as StatusResponse),
    } as never,
  }).poll();
  assert.deepEqual(
    poll.reports.map(({ healthy, errors }) => [healthy, errors]),
    [
      [true, []],
      [false, [alarms[0]]],
      [true, [alarms[1]]],
    ],
  );
  assert.equal(poll.quorum.healthy, 2);
});

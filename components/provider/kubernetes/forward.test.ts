import assert from "node:assert/strict";
import { once } from "node:events";
import { connect, createServer, type AddressInfo, type Socket } from "node:net";
import { test, type TestContext } from "node:test";
import { openForward, type PodPort } from "./connection.ts";
import { withForwards } from "./members.ts";
import { FakeKubernetes } from "./testing/fake-kubernetes.ts";

/** Starts a server that echoes its input twice. */
async function startDoublingServer(t: TestContext): Promise<number> {
  const server = createServer((socket) =>
    socket.on("data", (chunk: Buffer) => socket.write(`${chunk.toString()}${chunk.toString()}`)),
  );
  server.listen(0, "127.0.0.1");
  t.after(() => server.close());
  await once(server, "listening");
  return (server.address() as AddressInfo).port;
}

function connectTo(address: string): Socket {
  const [host, port] = address.split(":");
  return connect(Number(port), host);
}

async function exchange(socket: Socket, text: string): Promise<string> {
  socket.write(text);
  const [chunk] = (await once(socket, "data")) as [Buffer];
  return chunk.toString();
}

test("dials the pod for each connection, and closes all connections with the forward", async (t) => {
  const port = await startDoublingServer(t);
  const targets: PodPort[] = [];
  const { dial } = new FakeKubernetes();
  const counting = (target: PodPort, stream: Socket) => {
    targets.push(target);
    return dial(target, stream);
  };
  const forward = await openForward({ dial: counting as typeof dial }, { namespace: "default", pod: "orders-1", port });
  const first = connectTo(forward.address);
  const second = connectTo(forward.address);
  assert.equal(await exchange(first, "ab"), "abab");
  assert.equal(await exchange(second, "c"), "cc");
  assert.equal(targets.length, 2);
  assert.deepEqual(targets[0], { namespace: "default", pod: "orders-1", port });
  await Promise.all([forward.close(), once(first, "close"), once(second, "close")]);
  await assert.rejects(once(connectTo(forward.address), "connect"), /ECONNREFUSED/);
});

test("closes the connection if the pod is missing, and dials again for the next one", async (t) => {
  const port = await startDoublingServer(t);
  const { dial } = new FakeKubernetes();
  let podExists = false;
  const forward = await openForward(
    { dial: (target, stream) => (podExists ? dial(target, stream) : Promise.reject(new Error("pod not found"))) },
    { namespace: "default", pod: "orders-1", port },
  );
  t.after(forward.close);
  const lost = connectTo(forward.address);
  lost.on("error", () => undefined);
  await once(lost, "close");
  podExists = true;
  const found = connectTo(forward.address);
  assert.equal(await exchange(found, "x"), "xx");
  found.destroy();
});

test("closes the members' forwards when the work completes or fails", async (t) => {
  const port = await startDoublingServer(t);
  const kubernetes = new FakeKubernetes();
  const members = [
    { id: "orders-1", port, secure: false, checksum: "a" },
    { id: "orders-2", port, secure: true, checksum: "b" },
  ];
  let seen: string[] = [];
  const work = withForwards(kubernetes, "default", members, (nodes) => {
    seen = nodes.map(({ address }) => address);
    assert.deepEqual(
      nodes.map(({ id, checksum }) => [id, checksum]),
      [
        ["orders-1", "a"],
        ["orders-2", "b"],
      ],
    );
    return Promise.reject(new Error("it failed"));
  });
  await assert.rejects(work, /it failed/);
  assert.match(seen.join(" "), /^http:\/\/127\.0\.0\.1:\d+ https:\/\/127\.0\.0\.1:\d+$/);
  for (const address of seen) {
    await assert.rejects(once(connectTo(address.replace(/^https?:\/\//, "")), "connect"), /ECONNREFUSED/);
  }
});

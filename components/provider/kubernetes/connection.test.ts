import assert from "node:assert/strict";
import { once } from "node:events";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { createServer, type IncomingMessage } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, describe, test, type TestContext } from "node:test";
import { discoverKubernetes } from "../../targets/kubernetes/discover.ts";
import { connectKubernetes } from "./connection.ts";
import { KubernetesError } from "./requests.ts";

let directory: string;
const variable = process.env["KUBECONFIG"];

before(async () => {
  directory = await mkdtemp(join(tmpdir(), "quorumkit-kubeconfig-"));
});

after(async () => {
  await rm(directory, { recursive: true });
  if (variable === undefined) delete process.env["KUBECONFIG"];
  else process.env["KUBECONFIG"] = variable;
});

function kubeconfig(
  contexts: readonly string[],
  server = "http://127.0.0.1:1",
  current: string | null = contexts[0] ?? null,
) {
  return JSON.stringify({
    clusters: contexts.map((name) => ({ name: `c-${name}`, cluster: { server, "insecure-skip-tls-verify": true } })),
    users: contexts.map((name) => ({ name: `u-${name}`, user: { token: "not-to-be-shown" } })),
    contexts: contexts.map((name) => ({ name, context: { cluster: `c-${name}`, user: `u-${name}` } })),
    ...(current === null ? {} : { "current-context": current }),
  });
}

async function file(name: string, text: string): Promise<string> {
  const path = join(directory, name);
  await writeFile(path, text);
  return path;
}

/** Starts a fake API server. */
async function api(t: TestContext, responses: Record<string, unknown>, status = 200) {
  const requests: Pick<IncomingMessage, "method" | "url" | "headers">[] = [];
  const server = createServer(({ method, url = "", headers }, response) => {
    requests.push({ method, url, headers });
    const reply = responses[url];
    response.writeHead(reply === undefined ? 404 : status).end(JSON.stringify(reply ?? { message: "not found" }));
  }).listen(0, "127.0.0.1");
  t.after(() => server.close());
  await once(server, "listening");
  const text = kubeconfig(["lab"], `http://127.0.0.1:${(server.address() as AddressInfo).port}`);
  return { requests, connection: { kubeconfig: text } };
}

describe("kubeconfig", () => {
  test("reports a missing file and where its path came from", async () => {
    await assert.rejects(
      connectKubernetes({ kubeconfig: join(directory, "none") }),
      /^Error: target\.kubernetes\.kubeconfig: no kubeconfig found: \S+\/none \(from the option\) does not exist\. Fix: set target\.kubernetes\.kubeconfig/,
    );
    process.env["KUBECONFIG"] = join(directory, "elsewhere");
    await assert.rejects(connectKubernetes({}), /elsewhere \(KUBECONFIG\) does not exist/);
  });

  test("reports an invalid file without quoting its contents", async () => {
    const path = await file("bad", "a: [secret-word");
    await assert.rejects(connectKubernetes({ kubeconfig: path }), (error: Error) => {
      assert.match(error.message, /cannot read \S+bad \(from the option\) as a kubeconfig\. Fix: /);
      assert.ok(!error.message.includes("secret-word"));
      return true;
    });
    await assert.rejects(connectKubernetes({ kubeconfig: "{broken\n" }), /is not a valid kubeconfig/);
  });

  test("accepts several files, or inline content", async () => {
    const first = await file("first", kubeconfig(["a", "b"]));
    const second = await file("second", kubeconfig(["b", "c"]));
    process.env["KUBECONFIG"] = `${first}:${join(directory, "none")}:${second}`;
    assert.equal((await connectKubernetes({})).context, "a");
    assert.equal((await connectKubernetes({ context: "c" })).context, "c");
    assert.equal((await connectKubernetes({ kubeconfig: kubeconfig(["d"]) })).context, "d");
  });
});

describe("context", () => {
  test("reports an unknown context and lists the existing ones", async () => {
    await assert.rejects(
      connectKubernetes({ kubeconfig: kubeconfig(["east", "west"]), context: "north" }),
      /^Error: target\.kubernetes\.context: the kubeconfig has no context north\. Available contexts: east, west\. Fix: set target\.kubernetes\.context/,
    );
  });

  test("requires a context if none is current", async () => {
    await assert.rejects(
      connectKubernetes({ kubeconfig: kubeconfig(["east"], undefined, null) }),
      /has no current context\. Available contexts: east\. Fix: /,
    );
    const gone = kubeconfig(["east"], undefined, "gone");
    await assert.rejects(
      connectKubernetes({ kubeconfig: gone }),
      /no context gone, although that is its current-context/,
    );
  });
});

describe("API", () => {
  test("sends the user's credentials", async (t) => {
    const { connection, requests } = await api(t, { "/a": { x: 1 }, "/b": {} });
    const kubernetes = await connectKubernetes(connection);
    assert.deepEqual(await kubernetes.get("/a"), { x: 1 });
    assert.equal(await kubernetes.get("/none"), undefined);
    await kubernetes.patch("/b", { metadata: {} });
    assert.equal(requests[0]?.headers.authorization, "Bearer not-to-be-shown");
    assert.equal(requests[2]?.headers["content-type"], "application/merge-patch+json");
  });

  test("quotes the message of a rejection", async (t) => {
    const { connection } = await api(t, { "/a": { message: "you may not" } }, 403);
    const kubernetes = await connectKubernetes(connection);
    await assert.rejects(kubernetes.get("/a"), (error) => {
      assert.ok(error instanceof KubernetesError);
      assert.deepEqual([error.status, error.message], [403, "GET /a: you may not"]);
      return true;
    });
  });

  test("names the context if authentication fails or there is no response", async (t) => {
    const { connection } = await api(t, { "/version": { message: "Unauthorized" } }, 401);
    await assert.rejects(
      discoverKubernetes(connection),
      /^Error: target\.kubernetes\.context: .* of the context lab \(.*\) rejected the credentials \(Unauthorized\)\. Fix: log in again/,
    );
    await assert.rejects(
      discoverKubernetes({ kubeconfig: kubeconfig(["lab"]) }),
      /of the context lab \(http:\/\/127\.0\.0\.1:1\) is unreachable: .*ECONNREFUSED.*Fix: start it/,
    );
  });

  test("discovers the version and the installed CRDs", async (t) => {
    const resources = (...names: string[]) => ({ resources: names.map((name) => ({ name })) });
    const { connection } = await api(t, {
      "/version": { gitVersion: "v1.33.3-gke.1" },
      "/apis/monitoring.coreos.com/v1": resources("servicemonitors", "podmonitors", "prometheusrules"),
    });
    assert.deepEqual(await discoverKubernetes(connection), { version: "1.33.3", operator: true, certManager: false });
    const { connection: other } = await api(t, { "/version": { nothing: 1 } });
    await assert.rejects(discoverKubernetes(other), /the context's server is not a Kubernetes API server/);
  });
});

import assert from "node:assert/strict";
import { chmod, mkdtemp, readdir, readFile, rm, stat, symlink, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { afterEach, beforeEach, describe, test } from "node:test";
import type { Context, Properties } from "../core/handler.ts";
import { serviceFiles } from "./service-files.ts";

let home: string;
let directory: string;
/** The reloads that the container received. */
let reloads: string[];
let state: "running" | "stopped" | undefined;

const handler = serviceFiles({
  state: () => Promise.resolve(state),
  reload: ({ container }) => {
    reloads.push(container);
    return Promise.resolve();
  },
});

const context: Context = { urn: "urn", log: () => Promise.resolve(), signal: new AbortController().signal };
const isRoot = process.getuid?.() === 0;

beforeEach(async () => {
  home = await mkdtemp(join(tmpdir(), "quorumkit-files-"));
  directory = join(home, "prometheus", "etc-prometheus");
  reloads = [];
  state = "running";
});

afterEach(() => rm(home, { recursive: true, force: true }));

function inputs(more: Properties = {}): Properties {
  return {
    directory,
    files: { "prometheus.yml": "a", "rules/cluster.yaml": "b" },
    secretFiles: { token: "hidden" },
    container: "stack-prometheus",
    dockerHost: "unix:///run/docker.sock",
    reload: { kind: "signal", signal: "SIGHUP" },
    ...more,
  };
}

async function create(more: Properties = {}): Promise<Properties> {
  const { id, state: created } = await handler.create(context, inputs(more));
  assert.equal(id, directory);
  return created;
}

async function contents(): Promise<Record<string, string>> {
  const entries = await readdir(directory, { recursive: true, withFileTypes: true });
  const files = entries.filter((entry) => entry.isFile()).map((entry) => join(entry.parentPath, entry.name));
  const texts = files.map(async (file) => [file.slice(directory.length + 1), await readFile(file, "utf8")] as const);
  return Object.fromEntries((await Promise.all(texts)).toSorted());
}

async function getMode(path: string): Promise<string> {
  return ((await stat(path)).mode & 0o777).toString(8);
}

test("writes files and folders that only the container can read", async () => {
  await create();
  assert.deepEqual(await contents(), { "prometheus.yml": "a", "rules/cluster.yaml": "b", token: "hidden" });
  assert.deepEqual(reloads, []);
  assert.equal(await getMode(dirname(directory)), "700");
  for (const folder of ["", "rules"]) assert.equal(await getMode(join(directory, folder)), "755");
  assert.equal(await getMode(join(directory, "token")), "644");
});

test("as root, changes their owner to the container's account", { skip: isRoot ? false : "not root" }, async () => {
  await create({ owner: { uid: 65534, gid: 65533 } });
  for (const name of ["", "rules", "rules/cluster.yaml", "token"]) {
    const { uid, gid } = await stat(join(directory, name));
    assert.deepEqual([uid, gid], [65534, 65533], name);
  }
  for (const name of ["prometheus.yml", "rules/cluster.yaml", "token"]) {
    assert.equal(await getMode(join(directory, name)), "400", name);
  }
  for (const folder of ["", "rules"]) assert.equal(await getMode(join(directory, folder)), "700");
});

describe("update", () => {
  test("writes changed files, removes obsolete ones, and reloads the container once", async () => {
    const old = await create();
    const before = await stat(join(directory, "token"));
    await handler.update(context, directory, old, inputs({ files: { "prometheus.yml": "A", new: "n" } }));
    assert.deepEqual(await contents(), { new: "n", "prometheus.yml": "A", token: "hidden" });
    assert.deepEqual(await readdir(directory), ["new", "prometheus.yml", "token"]);
    assert.equal((await stat(join(directory, "token"))).ino, before.ino);
    assert.deepEqual(reloads, ["stack-prometheus"]);
  });

  test("replaces a file atomically", async () => {
    const old = await create();
    const before = await stat(join(directory, "prometheus.yml"));
    await handler.update(context, directory, old, inputs({ files: { "prometheus.yml": "A" } }));
    assert.notEqual((await stat(join(directory, "prometheus.yml"))).ino, before.ino);
  });

  test("does not reload if nothing changed", async () => {
    const old = await create();
    await handler.update(context, directory, old, inputs());
    assert.deepEqual(reloads, []);
  });

  test("does not signal a container that watches its files, is replaced or is not running", async () => {
    const files = { "prometheus.yml": "A" };
    for (const reload of [undefined, { kind: "watches" }]) {
      await handler.update(context, directory, await create({ reload }), inputs({ reload, files }));
    }
    state = "stopped";
    await handler.update(context, directory, await create(), inputs({ files }));
    assert.deepEqual(reloads, []);
  });

  test("reverts manual changes", async () => {
    const old = await create();
    await chmod(join(directory, "prometheus.yml"), 0o600);
    await writeFile(join(directory, "prometheus.yml"), "by hand");
    await rm(join(directory, "rules"), { recursive: true });
    await handler.update(context, directory, old, inputs());
    assert.deepEqual(await contents(), { "prometheus.yml": "a", "rules/cluster.yaml": "b", token: "hidden" });
    assert.deepEqual(reloads, ["stack-prometheus"]);
  });
});

describe("a file that the spec references through a certbot-style symlink", () => {
  const copy = () => join(`${directory}.copies`, "key.pem");
  const named = (more: Properties = {}) => inputs({ copies: { "key.pem": join(home, "live.pem") }, ...more });

  const renew = async (text: string) => {
    await writeFile(join(home, `${text}.pem`), text, { mode: 0o600 });
    await rm(join(home, "live.pem"), { force: true });
    await symlink(`${text}.pem`, join(home, "live.pem"));
  };

  beforeEach(() => renew("first"));

  test("is copied for the container's account, outside the mounted directory", async () => {
    await create({ copies: named()["copies"], ...(isRoot ? { owner: { uid: 65534, gid: 65533 } } : {}) });
    assert.equal(await readFile(copy(), "utf8"), "first");
    assert.equal(await getMode(copy()), isRoot ? "400" : "644");
    if (isRoot) assert.equal((await stat(copy())).uid, 65534);
    assert.deepEqual(await readdir(directory), ["prometheus.yml", "rules", "token"]);
  });

  test("is copied in place after renewal, since the container mounts that inode", async () => {
    const old = await create(named());
    const { ino } = await stat(copy());
    assert.deepEqual(await handler.diff(context, directory, old, named()), { changes: [], notes: [] });
    for (const text of ["the second", "3rd"]) {
      await renew(text);
      assert.deepEqual(await handler.diff(context, directory, old, named()), {
        changes: [{ path: "copies", kind: "update", input: false }],
        notes: [`${join(home, "live.pem")}: has changed, reloaded without a restart (SIGHUP)`],
      });
      const state = await handler.update(context, directory, old, named());
      assert.equal(await readFile(copy(), "utf8"), text);
      assert.ok(!JSON.stringify(state).includes(text));
    }
    assert.equal((await stat(copy())).ino, ino);
    assert.deepEqual(reloads, ["stack-prometheus", "stack-prometheus"]);
  });

  test("triggers no reload when first added, since the container is replaced", async () => {
    await handler.update(context, directory, await create(), named());
    assert.equal(await readFile(copy(), "utf8"), "first");
    assert.deepEqual(reloads, []);
  });

  test("leaves no copy after delete", async () => {
    await handler.delete(context, directory, await create(named()));
    assert.deepEqual(await readdir(dirname(directory)), ["etc-prometheus"]);
    assert.equal(await readFile(join(home, "live.pem"), "utf8"), "first");
  });
});

test("deletes the files of an earlier release even if their update failed", async () => {
  const old = { ...(await create()), ownerToken: undefined };
  await rm(`${directory}.owner`, { recursive: true });
  const failing = serviceFiles({
    state: () => Promise.resolve("running"),
    reload: () => Promise.reject(new Error("no")),
  });
  await assert.rejects(failing.update(context, directory, old, inputs({ files: {} })), /no/);
  await handler.delete(context, directory, old);
  assert.deepEqual(await contents(), {});
});

describe("preview", () => {
  const notes = async (old: Properties, news: Properties) => (await handler.diff(context, directory, old, news)).notes;

  test("lists the changed files and their effect", async () => {
    const old = await create();
    const files = { "prometheus.yml": "A", new: "n" };
    assert.deepEqual(await notes(old, inputs({ files, secretFiles: { token: "other" } })), [
      "new: added, reloaded without a restart (SIGHUP)",
      "prometheus.yml: changed, reloaded without a restart (SIGHUP)",
      "rules/cluster.yaml: removed, reloaded without a restart (SIGHUP)",
      "token: changed, reloaded without a restart (SIGHUP)",
    ]);
    assert.deepEqual(
      await notes(old, inputs({ reload: { kind: "watches" }, files: { ...files, "rules/cluster.yaml": "b" } })),
      ["new: added, picked up by the running container", "prometheus.yml: changed, picked up by the running container"],
    );
    const cold = inputs({ reload: undefined, files: { "prometheus.yml": "A", "rules/cluster.yaml": "b" } });
    assert.deepEqual(await notes(old, cold), ["prometheus.yml: changed, replaces the container"]);
  });

  test("reports no diff if nothing changed", async () => {
    const { changes, notes: actualNotes } = await handler.diff(context, directory, await create(), inputs());
    assert.deepEqual([changes, actualNotes], [[], []]);
  });

  test("detects manually changed or removed files", async () => {
    const old = await create();
    await rm(join(directory, "token"));
    await writeFile(join(directory, "prometheus.yml"), "by hand");
    assert.deepEqual(await handler.diff(context, directory, old, inputs()), {
      changes: [{ path: "files", kind: "update", input: false }],
      notes: [
        "prometheus.yml: was changed outside Pulumi and will be rewritten",
        "token: was removed outside Pulumi and will be rewritten",
      ],
    });
  });

  test("replaces the resource if the directory changes", async () => {
    const { changes } = await handler.diff(context, directory, await create(), inputs({ directory: join(home, "b") }));
    assert.deepEqual(changes, [{ path: "directory", kind: "replace", input: true }]);
  });
});

describe("the checksum", () => {
  test("covers all contents, including secret ones, and is predicted in previews", async () => {
    const old = await create();
    assert.deepEqual(handler.predictOutputs?.(old, inputs()), { salt: old["salt"], checksum: old["checksum"] });
    const news = inputs({ secretFiles: { token: "other" } });
    const created = await handler.update(context, directory, old, news);
    assert.notEqual(created["checksum"], old["checksum"]);
    assert.deepEqual(handler.predictOutputs(old, news), { salt: old["salt"], checksum: created["checksum"] });
  });

  test("is salted, so that secrets cannot be guessed from it", async () => {
    assert.notEqual((await create())["checksum"], (await create())["checksum"]);
    assert.deepEqual(handler.secrets, ["secretFiles", "salt"]);
  });
});

test("rejects names that escape the directory, and duplicate files", async () => {
  const check = async (more: Properties) =>
    ((await handler.check?.(context, undefined, inputs(more))) ?? []).map(
      ({ property, reason }) => `${property} ${reason}`,
    );
  for (const name of ["../a", "/a", "a/../b", "a//b", ".a", "a/", ""]) {
    assert.match((await check({ files: { [name]: "" } })).join(), /^files\S* /, name);
  }
  assert.deepEqual(await check({ files: { token: "" } }), ["secretFiles token is in both files and secretFiles"]);
  assert.deepEqual(await check({}), []);
});

test("a refresh keeps the resource unless all its files are gone", async () => {
  const old = await create();
  await rm(join(directory, "token"));
  assert.deepEqual((await handler.read(context, directory, old))?.state, old);
  await rm(directory, { recursive: true });
  assert.equal(await handler.read(context, directory, old), undefined);
});

test("delete removes only its own files", async () => {
  const old = await create();
  await writeFile(join(directory, "rules", "mine"), "");
  await handler.delete(context, directory, old);
  assert.deepEqual(await contents(), { "rules/mine": "" });
  await rm(directory, { recursive: true });
  await handler.delete(context, directory, old);
});

describe("a new resource for existing files", () => {
  test("keeps them if the previous resource is deleted afterwards", async () => {
    const old = await create();
    const next = await create();
    const before = await contents();
    await handler.delete(context, directory, old);
    assert.deepEqual(await contents(), before);
    assert.deepEqual((await handler.diff(context, directory, next, inputs())).changes, []);
    await handler.delete(context, directory, next);
    assert.deepEqual(await readdir(dirname(directory)), ["etc-prometheus"]);
  });

  test("lets the previous resource reclaim them if the replacement never completed", async () => {
    const old = await create();
    await create();
    const { changes } = await handler.diff(context, directory, old, inputs());
    assert.deepEqual(changes, [{ path: "ownerToken", kind: "update", input: false }]);
    const again = await handler.update(context, directory, old, inputs());
    assert.deepEqual(reloads, []);
    await handler.delete(context, directory, again);
    assert.deepEqual(await contents(), {});
  });
});

test("a state that predates owner tokens is deleted as before, and gets a token on update", async () => {
  const { ownerToken: token, ...old } = await create();
  assert.equal(typeof token, "string");
  await rm(`${directory}.owner`, { recursive: true });
  const updated = await handler.update(context, directory, old, inputs());
  assert.equal(typeof updated["ownerToken"], "string");
  await rm(`${directory}.owner`, { recursive: true });
  await handler.delete(context, directory, old);
  assert.deepEqual(await contents(), {});
});

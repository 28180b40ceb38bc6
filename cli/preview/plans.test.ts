import assert from "node:assert/strict";
import { test } from "node:test";
import type { StackSource } from "../stack.ts";
import { compareFiles } from "./plans.ts";
import type { Verdict } from "./report.ts";

function file(...lines: string[]): string {
  const cluster = ["name: shop", "system: coordinator", "members: 3", "target: { kind: local-cluster }", ...lines];
  return ["config:", "  quorumkit:cluster:", ...cluster.map((line) => `    ${line}`), ""].join("\n");
}

/** Later keys replace earlier ones. */
const grown = file().replace("members: 3", "members: 5");
const single = (system: string) => file().replace("coordinator", system).replace("members: 3", "members: 1");
const losing = "{ kind: local-cluster, local_cluster: { keep_data: false } }";
const compose = (image: string) =>
  file().replace("{ kind: local-cluster }", `{ kind: compose, compose: { image: ${image} } }`);
const token = (secure: string) => file(`security: { admin_token: { secure: "${secure}" } }`);
const keys = (...entries: string[]) =>
  file(`security: { api_keys: [${entries.map((entry) => `{ permissions: [read], ${entry} }`).join(", ")}] }`);
const encryptedKey = (name: string) => `name: ${name}, key: { secure: "v1:${name}" }`;
const hosts = (network: number) => {
  const list = [1, 2, 3].map((host) => `{ name: h${host}, address: 10.0.${network}.${host} }`).join(", ");
  return file().replace("{ kind: local-cluster }", `{ kind: hosts, hosts: { list: [${list}] } }`);
};
const since = (before: StackSource | undefined, inputs: string[] = []) => ({ before, inputs });

const cases: [string, string | undefined, string, Verdict, RegExp][] = [
  ["a comment", file(), `# Ours.\n${file()}`, "nothing", /^$/],
  ["a hot option", file(), file("monitoring: { log_level: debug }"), "hot", /reload monitoring\.log_level/],
  ["a rolling option", file(), file("consensus: { snapshot_threshold: 2000 }"), "rolls-nodes", /one at a time/],
  [
    "a shorter retention",
    file(),
    file("tasks: { retention: { finished_tasks: 1d } }"),
    "deletes-data",
    /^tasks\.retention\.finished_tasks is lowered/,
  ],
  ["a longer retention", file(), file("tasks: { retention: { finished_tasks: 9d } }"), "hot", /reload/],
  ["a renamed key", keys("name: ci"), keys("name: ci-runner"), "revokes-access", /^The key `ci` is revoked, which/],
  ["an added key", keys("name: ci"), keys("name: ci", "name: web"), "hot", /^Nodes reload/],
  [
    "an added encrypted key",
    keys(encryptedKey("b")),
    keys(encryptedKey("a"), encryptedKey("b")),
    "unknown",
    /^The effect/,
  ],
  ["a higher quota of a key", keys("name: ci, quotas: { searches_per_day: 1 }"), keys("name: ci"), "hot", /^Nodes/],
  ["the API port", file(), file("api: { port: 8085 }"), "revokes-access", /^api\.port is changed.*one at a time/],
  [
    "the API port behind a load balancer",
    compose("a"),
    `${compose("a")}    api: { port: 8085 }\n`,
    "rolls-nodes",
    /port/,
  ],
  ["new addresses for all hosts", hosts(0), hosts(1), "unknown", /^(?!.*keep serving).*hides all data/],
  ["more members", file(), grown, "hot", /shop-4 and shop-5 join/],
  ["a single coordinator that grows", single("coordinator"), file(), "refused", /consensus\.engine/],
  [
    "a single grape node that grows",
    single("grape"),
    file().replace("coordinator", "grape"),
    "interrupts-writes",
    /shop-1 is the only member/,
  ],
  ["fewer members", grown, file(), "hot", /shop-4 and shop-5 leave/],
  [
    "fewer members, whose data isn't kept",
    grown.replace("{ kind: local-cluster }", losing),
    file().replace("{ kind: local-cluster }", losing),
    "deletes-data",
    /data of shop-4 and shop-5 will be deleted/,
  ],
  [
    "another name",
    file(),
    file().replace("name: shop", "name: store"),
    "refused",
    /node\.id.* cannot be changed in place/,
  ],
  ["another target", file(), file().replace("local-cluster", "compose"), "unknown", /from local-cluster to compose/],
  ["a mistake", file(), file("storag: {}"), "refused", /^Line 7, column 5: .*did you mean storage/],
  ["no YAML", file(), "config: [", "refused", /^Line /],
  ["a new stack", undefined, file(), "unknown", /does not exist in the base commit/],
  ["a program's own stack", "config: { shop:size: 1 }", "config: { shop:size: 2 }", "unknown", /change to shop:size/],
  ["an image", compose("a"), compose("b"), "unknown", /change to target\.compose\.image/],
  [
    "overrides",
    file(),
    `${file()}  quorumkit:overrides: { process: { merge: { keepData: false } } }\n`,
    "unknown",
    /quorumkit:overrides/,
  ],
  ["an ESC environment", file(), `environment: [prod]\n${file()}`, "unknown", /change to environment/],
  ["an encrypted value", token("v1:a"), token("v1:b"), "unknown", /change to security\.admin_token/],
  ["keep_data", file(), file().replace("{ kind: local-cluster }", losing), "unknown", /keep_data/],
];

for (const [name, before, after, verdict, reason] of cases) {
  test(`${name}: ${verdict}`, async () => {
    const preview = await compareFiles("prod", since(before === undefined ? undefined : { text: before }), {
      text: after,
    });
    assert.equal(preview.verdict, verdict, preview.reason);
    assert.match(preview.reason, reason);
    assert.equal(preview.basis, "files");
  });
}

test("a change to the program or the lock file is not known, and options are still listed", async () => {
  const after = { text: file("monitoring: { log_level: debug }") };
  const { verdict, reason, options } = await compareFiles(
    "prod",
    since({ text: file() }, ["package-lock.json"]),
    after,
  );
  assert.deepEqual([verdict, options.length], ["unknown", 1]);
  assert.match(reason, /change to package-lock\.json/);
});

test("a weakened protection is one warning, however many nodes it concerns", async () => {
  const [before, after] = [true, false].map((on) => ({ text: file(`security: { audit: { enabled: ${on} } }`) }));
  const { verdict, warnings } = await compareFiles("prod", since(before), after ?? assert.fail());
  assert.equal(verdict, "hot");
  assert.deepEqual(
    warnings.filter((warning) => warning.includes("weakens")),
    ["security.audit.enabled is disabled, which weakens auditing."],
  );
});

test("names encrypted values but never shows them", async () => {
  const secret = file("security: { admin_token: { secure: v1:abcdefgh } }");
  const preview = await compareFiles("prod", since({ text: file() }), { text: secret });
  assert.deepEqual(preview.unchecked, ["security.admin_token: its value is encrypted"]);
  assert.doesNotMatch(JSON.stringify(preview), /abcdefgh/);
});

test("a change to only the shared spec changes the stacks that use it", async () => {
  const stack = (members: number) => ({
    text: "config:\n  quorumkit:spec: prod.yaml\n",
    shared: {
      path: "prod.yaml",
      text: `{ name: a, system: coordinator, members: ${members}, target: { kind: compose } }`,
    },
  });
  assert.equal((await compareFiles("prod", since(stack(3)), stack(3))).verdict, "nothing");
  assert.notEqual((await compareFiles("prod", since(stack(3)), stack(5))).verdict, "nothing");
  assert.match(
    (await compareFiles("prod", since(stack(3)), stack(9))).reason,
    /^Line 1, column 33 of prod\.yaml: members: /,
  );
});

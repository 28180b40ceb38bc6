import assert from "node:assert/strict";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, test } from "node:test";
import type { ImagesRequest } from "@quorumkit/toolchain/image/images.ts";
import { type ImagesOptions, runImages } from "./images.ts";

const digest = `sha256:${"0".repeat(64)}`;
const node = `ghcr.io/acme/node@${digest}`;
const loadBalancer = `ghcr.io/acme/load-balancer@${digest}`;

let folder: string;
let requests: ImagesRequest[];

const write = (name: string, text: string) => {
  writeFileSync(join(folder, name), text);
};
const read = (name: string) => readFileSync(join(folder, name), "utf8");
const stackWith = (options: string) =>
  `config:\n  quorumkit:cluster:\n    name: orders\n    system: coordinator\n${options.replace(/^(?=.)/gm, "    ")}`;

function images(options: Partial<ImagesOptions>): Promise<string> {
  return runImages({ cache: true, push: "ghcr.io/acme", ...options }, folder, (request) => {
    requests.push(request);
    return Promise.resolve({ summary: "built", references: { node, "load-balancer": loadBalancer } });
  });
}

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), "quorumkit-images-"));
  write("Pulumi.yaml", "name: shop\nruntime: nodejs\n");
  requests = [];
});

afterEach(() => {
  rmSync(folder, { recursive: true });
});

test("prints the options to set, and pushes only amd64 images by default", async () => {
  assert.ok((await images({})).endsWith(`  target.kubernetes.image: ${node}\n  load_balancer.image: ${loadBalancer}`));
  await images({ architecture: "arm64" });
  assert.equal(await images({ push: undefined }), "built");
  assert.deepEqual(
    requests.map(({ architecture }) => architecture),
    ["amd64", "arm64", undefined],
  );
});

test("sets the images in each stack's own file, and keeps its comments and the shared spec", async () => {
  const shared = "name: orders\nsystem: coordinator\nmembers: 3\ntarget: { kind: kubernetes }\n";
  write("shared.yaml", shared);
  write("Pulumi.west.yaml", "# West.\nconfig:\n  quorumkit:spec: shared.yaml # Shared.\nencryptionsalt: v1:a\n");
  write("Pulumi.local.yaml", stackWith("members: 3\ntarget:\n  kind: compose\nload_balancer:\n  enabled: false\n"));
  assert.match(
    await images({ stack: ["west", "local"] }),
    /Set in Pulumi\.west\.yaml:\n {2}target\.kubernetes\.image: /,
  );
  assert.equal(
    read("Pulumi.west.yaml"),
    `# West.
config:
  quorumkit:spec: shared.yaml # Shared.
  quorumkit:cluster:
    target:
      kubernetes:
        image: ${node}
    load_balancer:
      image: ${loadBalancer}
encryptionsalt: v1:a
`,
  );
  const compose = `members: 3\ntarget:\n  kind: compose\n  compose:\n    image: ${node}\nload_balancer:\n  enabled: false\n`;
  assert.equal(read("Pulumi.local.yaml"), stackWith(compose));
  assert.equal(read("shared.yaml"), shared);
});

test("rejects an unusable stack before it builds anything", async () => {
  write("Pulumi.process.yaml", stackWith(""));
  write("Pulumi.broken.yaml", stackWith("members: 2\n"));
  write("Pulumi.program.yaml", "config: {}\n");
  write(
    "Pulumi.anchor.yaml",
    `${stackWith("members: 3\ntarget: &target { kind: kubernetes }\n")}  shop:target: *target\n`,
  );
  const expected = {
    missing: /Pulumi\.missing\.yaml does not exist/,
    process: /deploys no cluster on Kubernetes or Compose/,
    broken: /has errors/,
    program: /has no readable quorumkit:cluster/,
    anchor: /cannot be edited without changing other values/,
  };
  for (const [stack, message] of Object.entries(expected)) await assert.rejects(images({ stack: [stack] }), message);
  await assert.rejects(images({ push: undefined, stack: ["anchor"] }), /--stack requires --push/);
  assert.deepEqual(requests, []);
});
